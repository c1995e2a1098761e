// A graph of operators whose tensors have symbolic shapes and value ranges. All tensors are
// float32.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/synthesis/value_range.h"

namespace warpsmith::synthesis {

// The first dimension of a graph counts its independent samples. It absorbs most of the difference
// between host and GPU cases. No reduction or product contracts it, so a small batch predicts the
// values of a large one.
constexpr size_t kBatchDimension = 0;

struct Dimension {
  std::string name;
  int64_t gpu = 1;  // These are the sizes from which the timed cases start.
  int64_t host = 1;
  int64_t minimum = 1;
  int64_t multiple = 1;
  bool channels = false;      // A convolution may take it as its channels.
  bool in_reference = false;  // The reference needs it as a parameter.
};

// It holds one size per dimension of a graph.
using Sizes = std::vector<int64_t>;

// The length of an axis is (scale * dimension + offset) / divisor, rounded down.
struct Extent {
  size_t dimension = 0;
  int64_t scale = 1;
  int64_t offset = 0;
  int64_t divisor = 1;

  [[nodiscard]] static Extent Fixed(int64_t length) { return {0, 0, length, 1}; }
  [[nodiscard]] bool fixed() const { return scale == 0; }
  [[nodiscard]] bool batch() const { return !fixed() && dimension == kBatchDimension; }
  // Returns whether operators may reduce the axis or change its length.
  [[nodiscard]] bool inner() const { return !fixed() && !batch(); }
  // Returns whether the length is the dimension's size itself.
  [[nodiscard]] bool plain() const { return *this == Extent{dimension}; }
  [[nodiscard]] int64_t At(const Sizes& sizes) const;
  // Returns the number of positions of a sliding window.
  [[nodiscard]] Extent Windows(int64_t kernel, int64_t stride, int64_t padding) const;

  bool operator==(const Extent&) const = default;
};

using Shape = std::vector<Extent>;

[[nodiscard]] int64_t ElementCount(const Shape& shape, const Sizes& sizes);

struct TypedTensor {
  std::string name;
  Shape shape;
  ValueRange range;
  std::string init;  // This is an input's distribution as YAML. It is empty for a result.
};

constexpr auto kOperatorFamilies =
    std::to_array<std::string_view>({"elementwise", "broadcast", "matmul", "convolution",
                                     "reduction", "scan", "softmax", "norm", "layout", "pooling"});

struct TypedOperator {
  std::string name;
  std::string family;              // This is one of kOperatorFamilies.
  std::string expression;          // This is TorchScript over the names of tensors.
  std::vector<size_t> operands;    // Removing the operator passes one of these tensors through.
  std::vector<size_t> parameters;  // These are the other tensors that it reads.
  Shape contracted;                // Each result takes one multiply-add per element of this shape.
  Shape reduced;                   // The result's distribution depends on these axes' lengths.
  std::string cancelled;           // In float32, the result has this expression's absolute error.
  bool triangular = false;         // It zeroes a triangle of the last two axes.
  bool view = false;               // Eager PyTorch copies nothing.
  bool skips_elements = false;     // The result does not depend on a large part of the operand.
  size_t result = 0;
};

// Operators are in execution order. The last one computes the output, and all contribute to it.
struct TypedGraph {
  std::vector<Dimension> dimensions;
  std::vector<TypedTensor> tensors;
  std::vector<TypedOperator> operators;

  // Returns an expression over the names of the dimensions. TorchScript divides with "//".
  [[nodiscard]] std::string Text(const Extent& extent, std::string_view divide = "/") const;
};

}  // namespace warpsmith::synthesis
