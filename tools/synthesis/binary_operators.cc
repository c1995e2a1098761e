#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

// Returns whether `from` broadcasts to `to` without changing it.
bool BroadcastsTo(const Shape& from, const Shape& to) {
  return from.size() <= to.size() &&
         std::equal(from.rbegin(), from.rend(), to.rbegin(), [](const Extent& a, const Extent& b) {
           return a == b || a == Extent::Fixed(1);
         });
}

// Returns the range of the result, or nothing if one operand would hide the other.
std::optional<ValueRange> BinaryRange(const std::string& name, const ValueRange& a,
                                      const ValueRange& b) {
  if (name == "mul") return ProductRange(a, b);
  if (name == "div") {
    if (!b.positive()) return std::nullopt;
    return ProductRange(a, MappedRange(b, [](double x) { return 1 / x; }));
  }
  if (a.rms > 20 * b.rms || b.rms > 20 * a.rms) return std::nullopt;
  if (name == "add") return SumRange(a, b);
  if (name == "sub") return SumRange(a, MappedRange(b, std::negate<>()));
  if (a.reduced || a.high <= b.low || b.high <= a.low) return std::nullopt;
  ValueRange range = UnionRange(a, b);
  if (name == "maximum") range.low = std::max(a.low, b.low);
  if (name == "minimum") range.high = std::min(a.high, b.high);
  return range;
}

std::string BinaryExpression(const std::string& name, const std::string& a, const std::string& b) {
  if (name == "maximum" || name == "minimum") return fmt::format("torch.{}({}, {})", name, a, b);
  const char symbol = name == "add" ? '+' : name == "sub" ? '-' : name == "mul" ? '*' : '/';
  return fmt::format("{} {} {}", a, symbol, b);
}

std::string PickBinaryName(const GraphBuilder& builder) {
  return builder.Pick(
      {"add", "add", "add", "add", "mul", "mul", "mul", "sub", "sub", "div", "maximum", "minimum"});
}

// Returns an earlier activation whose shape the head broadcasts to, such as a skip connection.
std::optional<size_t> PickEarlierTensor(const GraphBuilder& builder) {
  const TypedGraph& graph = builder.graph();
  const Shape shape = builder.head().shape;
  std::vector<size_t> earlier;
  for (const TypedOperator& applied : graph.operators) {
    const Shape& other = graph.tensors[applied.operands[0]].shape;
    if (other.size() == shape.size() && BroadcastsTo(shape, other))
      earlier.push_back(applied.operands[0]);
  }
  if (earlier.empty()) return std::nullopt;
  return earlier[builder.random().Below(earlier.size())];
}

}  // namespace

bool DrawBroadcast(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const std::string name = PickBinaryName(builder);
  const size_t axis = builder.random().Chance(0.15) ? 0 : builder.PickInnerAxis().value_or(0);
  Shape shape(x.shape.size() - axis, Extent::Fixed(1));
  shape[0] = x.shape[axis];
  if (shape == x.shape) return false;
  const bool scales = name == "mul" || name == "div";
  const size_t vector = scales ? builder.AddUniformInput("scale", shape, 0.5, 1.5)
                               : builder.AddUniformInput("bias", shape, -1, 1);
  auto range = BinaryRange(name, x.range, builder.graph().tensors[vector].range);
  if (!range) return false;
  range->reduced = x.range.reduced;
  builder.Apply({.name = name,
                 .family = "broadcast",
                 .expression = BinaryExpression(name, x.name, builder.Name(vector)),
                 .parameters = {vector}},
                x.shape, *range);
  return true;
}

bool DrawBinary(GraphBuilder& builder) {
  const size_t head = builder.head_index();
  const TypedTensor x = builder.head();
  const std::string name = PickBinaryName(builder);
  std::optional<size_t> second;
  if (builder.random().Chance(0.6)) second = PickEarlierTensor(builder);
  if (!second)
    second = name == "div" ? builder.AddUniformInput("y", x.shape, 0.5, 2)
                           : builder.AddNormalInput("y", x.shape);
  if (builder.missing_operators() >= 2 && builder.random().Chance(0.25)) {
    builder.MoveHead(*second);
    if (!DrawActivation(builder)) return false;
    second = builder.head_index();
  }
  // A statistic goes on the right, as in x - mean(x).
  const bool statistic = builder.graph().tensors[*second].shape != x.shape;
  const size_t left = statistic ? *second : head, right = statistic ? head : *second;
  const TypedTensor a = builder.graph().tensors[left], b = builder.graph().tensors[right];
  const auto range = BinaryRange(name, a.range, b.range);
  if (!range) return false;
  builder.MoveHead(left);
  builder.Apply({.name = name,
                 .family = statistic ? "broadcast" : "elementwise",
                 .expression = BinaryExpression(name, a.name, b.name),
                 .operands = {right}},
                a.shape, *range);
  return true;
}

}  // namespace warpsmith::synthesis
