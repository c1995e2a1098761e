// Checks the ATen operators that a ModelNew keeps against the allow-list in aten_operators.txt.
// These checks need no operator schema. The runner also checks each argument against PyTorch's
// schema. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/plan.h"
#include "schema/task.h"

namespace warpsmith {

enum class OperatorClass : uint8_t { kMovement, kPointwise, kGeneral };

struct AllowedOperator {
  std::string_view name;
  OperatorClass of;
};

[[nodiscard]] std::span<const AllowedOperator> AllowedOperators();
// Returns nothing for an operator that is not allowed.
[[nodiscard]] std::optional<OperatorClass> ClassOfOperator(std::string_view name);

// Checks the operator's name and the form and range of its arguments. An operator writes only its
// results, and an in-place operator's result must be its first argument.
[[nodiscard]] Status CheckOperatorCall(const OperatorCall& call);
// Checks that every view of the call lies inside its buffer, and that no result is an input.
[[nodiscard]] Status CheckOperatorViews(const OperatorCall& call,
                                        std::span<const BufferSpec> buffers);

// Returns whether the view has a valid rank, sizes, strides and offset.
[[nodiscard]] bool IsWellFormed(const BufferView& view);
// Returns the bytes from a checked view's first element to the end of its last.
[[nodiscard]] uint64_t SpanBytesOf(const BufferView& view);

// Returns whether the step is an operator that does more than fill or copy memory.
[[nodiscard]] bool IsComputingOperator(const ResolvedLaunch& step);

// Returns whether a timed step calls cuBLAS or cuDNN in a task with `ops: libraries`, where that
// counts as the solution's own work.
[[nodiscard]] bool CallsAllowedLibrary(const Task& task, const ResolvedPlan& plan);

// Returns the plan's timed operators in the order of their first use, each once.
[[nodiscard]] std::vector<std::string> OperatorNames(const ResolvedPlan& plan);

// Returns the reason for rejection if the task has `ops: none` and the plan has a computing
// operator, or if it has `ops: libraries` and PyTorch computes on more than weights and constants.
// Each of the plan's temps must still be one allocation.
[[nodiscard]] std::optional<std::string> OperatorsRefusal(const Task& task,
                                                          const ResolvedPlan& plan);

}  // namespace warpsmith
