// Extends a typed graph by one operator at a time. The operator families in operators.h use it.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tools/synthesis/typed_graph.h"

namespace warpsmith::synthesis {

// Copies share the random stream, which must outlive them. C++ leaves the evaluation order of
// function arguments open, so callers make at most one draw per call expression.
class GraphBuilder {
 public:
  GraphBuilder(Random& random, size_t operators) : random_(&random), operators_(operators) {}

  [[nodiscard]] const TypedGraph& graph() const { return graph_; }
  [[nodiscard]] Random& random() const { return *random_; }
  [[nodiscard]] size_t missing_operators() const { return operators_ - graph_.operators.size(); }

  // The head is the tensor that the next operator consumes. It is returned by value, because adding
  // a tensor moves the others.
  [[nodiscard]] TypedTensor head() const { return graph_.tensors[head_]; }
  [[nodiscard]] size_t head_index() const { return head_; }
  void MoveHead(size_t tensor) { head_ = tensor; }

  template <typename T>
  [[nodiscard]] T Pick(std::initializer_list<T> choices) const {
    return choices.begin()[random_->Below(choices.size())];
  }
  // Returns an inner axis of the head, most often the last one, or nothing if it has none.
  [[nodiscard]] std::optional<size_t> PickInnerAxis() const;

  // Returns whether the head is [batch, channels, one to three inner axes].
  [[nodiscard]] bool HeadIsChannelsFirst() const;
  // Returns the length of an inner axis in the GPU's training case.
  [[nodiscard]] int64_t GpuLength(const Extent& extent) const;
  // Returns TorchScript for a length, and makes its dimension a parameter of the reference.
  [[nodiscard]] std::string LengthArgument(const Extent& extent);
  [[nodiscard]] Dimension& DimensionOf(const Extent& extent);
  [[nodiscard]] const std::string& Name(size_t tensor) const { return graph_.tensors[tensor].name; }

  // These three functions append a number to a name that is taken.
  [[nodiscard]] Extent AddDimension(Dimension dimension);
  [[nodiscard]] size_t AddNormalInput(const std::string& name, Shape shape);
  // The values are divided by the square root of the number of elements of `fan`.
  [[nodiscard]] size_t AddUniformInput(const std::string& name, Shape shape, double low,
                                       double high, const Shape& fan = {});

  // The head becomes the first operand, and the result becomes the head.
  void Apply(TypedOperator applied, Shape shape, const ValueRange& range);

 private:
  [[nodiscard]] std::string UnusedName(const std::string& name) const;

  Random* random_;
  size_t operators_;
  TypedGraph graph_;
  size_t head_ = 0;
};

// Returns a TorchScript float literal, such as "2.0".
[[nodiscard]] std::string FloatLiteral(double value);
// Returns a TorchScript list that repeats a value, such as "[2, 2]".
[[nodiscard]] std::string RepeatedList(int64_t value, size_t count);

}  // namespace warpsmith::synthesis
