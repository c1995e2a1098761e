// Steps of a plan that PyTorch's routines do in place of kernels: what each takes, and the shapes
// that fit together. Operands stand in PyTorch's order, and have its meaning; nothing is broadcast
// but what `addmm` and `baddbmm` add, and the mask of attention. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/suite/expression.h"

namespace warpsmith {

// "mm, addmm, ...".
std::string LibraryOpNames();

// The routines that a plan's steps call, each once, in the order of their first steps.
std::vector<LibraryOp> LibraryOps(const Plan& plan);

// The settings that a step of this kind may have: "stride", "padding" ... None for
// matrix products.
std::span<const std::string_view> SettingsOf(LibraryOp op);

// How many operands it takes: `least` without its bias.
struct OperandCount {
  size_t least = 0, most = 0;
};
OperandCount OperandsOf(LibraryOp op);

// A step's settings as numbers, one for each spatial dimension, where it has any. kInvalidInput
// names the setting.
Result<Convolution> ConvolutionOf(const LaunchSpec& step, const Names& names);

// Returns the settings of an attention step. The default scale follows from the query's shape.
[[nodiscard]] Result<Attention> AttentionOf(const LaunchSpec& step, const Names& names,
                                            const BufferSpec& query);

// Holds a step's buffers, its operands and then what it writes, to each other and to the routine.
// kInvalidInput names the buffer that does not fit, and says what would. There are as many as
// OperandsOf says, and one; the step's `convolution` has a number for each spatial dimension.
Status CheckLibraryStep(const ResolvedLaunch& step, std::span<const BufferSpec* const> buffers);

}  // namespace warpsmith
