// A task's ATen operations, as the tracer in python/src/warpsmith/graphs writes them. Pure.
//
//   trace    := {"nodes": [node...], "outputs": [TENSOR...]} | {"refusal": REASON}
//   node     := {"operation": NAME, "origin": NAME, "arguments": {NAME: argument...},
//                "results": [null | {"dtype": NAME, "shape": [integer...]}...]}
//   argument := null | BOOL | TEXT | [argument...] | {"tensor": TENSOR} | {"integer": integer}
//               | {"real": real}
//   integer  := NUMBER | DIMENSION | ["size" | "add" | "mul" | "div" | "mod" | "min" | "max",
//               integer...]
//   real     := ["constant", TEXT] | ["scalar", NAME] | ["integer", integer] | [FUNCTION, real...]
//
// Arguments have the names and the order of PyTorch's schema. An unused result is null, and the
// others are numbered from 0 as tensors. "size" marks a non-negative factor of a size. FUNCTION is
// in generator/fusion/operations.cc. `origin` is the reference's operation before decomposition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "generator/fusion/index.h"
#include "schema/device.h"

namespace warpsmith::aten {

struct Argument {
  enum class Kind : uint8_t {
    kNone,
    kTensor,    // `tensor`
    kInteger,   // `integer`, which is 0 or 1 for a bool
    kReal,      // `real`
    kScalar,    // The task's floating-point scalar `text`.
    kFunction,  // The real function `text` of `items`.
    kText,      // `text`
    kList,      // `items`
  };

  Kind kind = Kind::kNone;
  size_t tensor = 0;
  fusion::Index integer;
  double real = 0;
  std::string text;
  std::vector<Argument> items;

  [[nodiscard]] bool is_none() const { return kind == Kind::kNone; }
  // Returns the value of a number that depends on no dimension or scalar.
  [[nodiscard]] std::optional<double> constant() const;
};

struct TensorType {
  Dtype dtype = Dtype::kFloat32;
  fusion::Shape shape;
};

struct TracedNode {
  std::string operation;
  std::string origin;
  std::vector<std::pair<std::string, Argument>> arguments;
  std::vector<std::optional<TensorType>> results;  // At least one is set.
};

struct Trace {
  std::vector<TracedNode> nodes;
  std::vector<size_t> outputs;
};

}  // namespace warpsmith::aten
