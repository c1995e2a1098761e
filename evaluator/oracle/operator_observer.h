// Shows the ATen operators that a reference calls, and counts the bytes that operators move.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace c10 {
struct IValue;
}

namespace warpsmith {

// The name has neither a namespace nor the `_` of an in-place operator.
using OperatorObserver =
    std::function<void(std::string_view name, std::span<const c10::IValue> arguments)>;

// Calls `run`, and `observe` before each operator that it executes on this thread. An exception
// from `observe` is dropped, because the operator itself reports invalid arguments next.
void ObserveOperators(const std::function<void()>& run, const OperatorObserver& observe);

using ResultObserver =
    std::function<void(std::string_view name, std::span<const c10::IValue> arguments,
                       std::span<const c10::IValue> results)>;

// Does the same after each operator, except those that another one calls. `observe` may change the
// results in place.
void ObserveResults(const std::function<void()>& run, const ResultObserver& observe);

struct TracedTensor {
  const void* storage = nullptr;  // A tensor shares it with its views.
  int64_t elements = 0;
  uint64_t bytes = 0;
};

struct TracedOperator {
  std::string name;  // It has no namespace.
  std::vector<TracedTensor> operands;
  std::vector<TracedTensor> results;  // There is at least one.
};

// Calls `run`, and returns the outermost operators that it executes on this thread, except views. A
// composite operator is replaced by its parts unless `is_whole` accepts its name.
[[nodiscard]] std::vector<TracedOperator> TraceOperators(
    const std::function<void()>& run, const std::function<bool(std::string_view)>& is_whole);

// From now on, each outermost operator on this thread adds its tensor operands and results to
// Work(). Views count nothing, and neither do the intermediates inside a composite operator.
void CountOperatorTraffic();

}  // namespace warpsmith
