// The element-wise functions of a graph, with their CUDA text. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schema/device.h"

namespace warpsmith::fusion {

struct Operation {
  std::string_view name;
  int arity = 1;
  // The texts are format strings over the operands. In `real`, "$" becomes "f" for float32 and
  // nothing for float64. An empty text means that the operation lacks such operands.
  std::string_view real;
  std::string_view integer;
  bool predicate = false;                  // The result is a bool.
  int cost = 1;                            // Roughly the number of instructions.
  std::string_view fast;                   // A faster and less exact float32 form, if there is one.
  std::optional<DeviceKind> fast_only_on;  // It is set if other devices gain nothing by that form.

  [[nodiscard]] bool HasFastForm(DeviceKind device) const {
    return !fast.empty() && fast_only_on.value_or(device) == device;
  }
};

// Storing a value of this cost is usually cheaper than computing it again.
constexpr int64_t kExpensiveCost = 20;

// Returns null for an unknown name.
const Operation* FindOperation(std::string_view name);

// Returns the dtype in which kernels compute values of a dtype.
Dtype ComputeType(Dtype dtype);
// Returns the number that a dtype stores for a value. Integers wrap around, and fp8 saturates.
double RoundTo(double value, Dtype dtype);
// Returns the name of the operation that rounds a float32 to a narrower floating-point dtype.
std::string RoundingOperation(Dtype dtype);
// Returns the CUDA name of a dtype.
std::string TypeName(Dtype dtype);
// Returns a literal of a compute type.
std::string Literal(double value, Dtype dtype);

}  // namespace warpsmith::fusion
