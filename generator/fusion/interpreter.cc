#include "generator/fusion/interpreter.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <numeric>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/model/tensors/dtype.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

using Sizes = std::vector<int64_t>;
// An element is empty if it depends on an out-of-bounds read. Only a branch can discard it.
using Element = std::optional<double>;

int64_t Count(std::span<const int64_t> sizes) {
  return std::accumulate(sizes.begin(), sizes.end(), int64_t{1}, std::multiplies());
}

Sizes SizesOf(const Shape& shape, const Dims& dims) {
  Sizes sizes;
  for (const Index& size : shape) sizes.push_back(size.Evaluate(dims));
  return sizes;
}

Sizes Coordinates(int64_t offset, std::span<const int64_t> sizes) {
  Sizes coordinates(sizes.size());
  for (size_t i = sizes.size(); i-- > 0; offset /= sizes[i]) coordinates[i] = offset % sizes[i];
  return coordinates;
}

struct Array {
  Sizes sizes;
  std::vector<Element> elements;

  [[nodiscard]] Element At(const Sizes& coordinates) const {
    int64_t offset = 0;
    for (size_t i = 0; i < sizes.size(); ++i) {
      if (coordinates[i] < 0 || coordinates[i] >= sizes[i]) return std::nullopt;
      offset = offset * sizes[i] + coordinates[i];
    }
    return elements[static_cast<size_t>(offset)];
  }
};

double Convert(double value, Dtype dtype) {
  return IsFloating(dtype) ? value : RoundTo(value, dtype);
}

double Apply(std::string_view name, double a, double b = 0, double c = 0) {
  const auto bits = [](double value) { return static_cast<int64_t>(value); };
  if (name == "cast") return a;
  if (name == "add" || name == "sum") return a + b;
  if (name == "sub") return a - b;
  if (name == "mul" || name == "prod") return a * b;
  if (name == "neg") return -a;
  if (name == "where") return a != 0 ? b : c;
  if (name == "div" || name == "exact_div") return a / b;
  if (name == "fmax") return std::fmax(a, b);
  if (name == "fmin") return std::fmin(a, b);
  if (name == "fmod") return std::fmod(a, b);
  if (name == "abs") return std::abs(a);
  if (name == "max") return a > b || std::isnan(a) ? a : b;
  if (name == "min") return a < b || std::isnan(a) ? a : b;
  if (name == "and") return static_cast<double>(bits(a) & bits(b));
  if (name == "or") return static_cast<double>(bits(a) | bits(b));
  if (name == "xor") return static_cast<double>(bits(a) ^ bits(b));
  if (name == "not") return static_cast<double>(a == 0);
  if (name == "eq") return static_cast<double>(a == b);
  if (name == "ne") return static_cast<double>(a != b);
  if (name == "lt") return static_cast<double>(a < b);
  if (name == "le") return static_cast<double>(a <= b);
  if (name == "gt") return static_cast<double>(a > b);
  if (name == "ge") return static_cast<double>(a >= b);
  if (name == "floor") return std::floor(a);
  if (name == "ceil") return std::ceil(a);
  if (name == "trunc") return std::trunc(a);
  if (name == "round") return std::nearbyint(a);
  if (name.starts_with("round_"))
    return RoundTo(a, ParseWord<Dtype>(name.substr(name.find('_') + 1)).value_or(Dtype::kFloat64));
  if (name == "sqrt") return std::sqrt(a);
  if (name == "rsqrt") return 1 / std::sqrt(a);
  if (name == "exp") return std::exp(a);
  if (name == "expm1") return std::expm1(a);
  if (name == "log") return std::log(a);
  if (name == "log1p") return std::log1p(a);
  if (name == "pow") return std::pow(a, b);
  if (name == "tanh") return std::tanh(a);
  if (name == "sigmoid") return 1 / (1 + std::exp(-a));
  if (name == "erf") return std::erf(a);
  if (name == "sin") return std::sin(a);
  if (name == "cos") return std::cos(a);
  if (name == "exp2") return std::exp2(a);
  if (name == "log2") return std::log2(a);
  if (name == "log10") return std::log10(a);
  if (name == "tan") return std::tan(a);
  if (name == "asin") return std::asin(a);
  if (name == "acos") return std::acos(a);
  if (name == "atan") return std::atan(a);
  if (name == "sinh") return std::sinh(a);
  if (name == "cosh") return std::cosh(a);
  if (name == "asinh") return std::asinh(a);
  if (name == "acosh") return std::acosh(a);
  if (name == "atanh") return std::atanh(a);
  if (name == "erfc") return std::erfc(a);
  if (name == "lgamma") return std::lgamma(a);
  if (name == "atan2") return std::atan2(a, b);
  if (name == "hypot") return std::hypot(a, b);
  if (name == "copysign") return std::copysign(a, b);
  if (name == "shift_left") return static_cast<double>(bits(a) << bits(b));
  if (name == "shift_right") return static_cast<double>(bits(a) >> bits(b));
  CHECK(false, "the interpreter has every operation of operations.cc");
}

// PyTorch sorts NaN above every number.
bool IsGreater(double a, double b) { return a > b || (std::isnan(a) && !std::isnan(b)); }

double Fold(std::string_view name, const std::vector<double>& values) {
  if (name.starts_with("arg")) {
    size_t best = 0;
    for (size_t i = 1; i < values.size(); ++i) {
      const double sign = name == "argmax" ? 1 : -1;
      if (IsGreater(sign * values[i], sign * values[best])) best = i;
    }
    return static_cast<double>(best);
  }
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  double total = name == "prod" ? 1 : 0;
  if (name == "max" || name == "min") total = name == "max" ? -kInfinity : kInfinity;
  for (const double value : values) total = Apply(name, total, value);
  return total;
}

// Computes one node from the arrays of the earlier nodes.
class NodeInterpreter {
 public:
  NodeInterpreter(const Node& node, const std::vector<Array>& arrays, const Dims& dims,
                  const Tensors& inputs)
      : node_(node),
        arrays_(arrays),
        inputs_(inputs),
        variables_(dims),
        sizes_(SizesOf(node.shape, dims)) {}

  Result<Array> Run() {
    if (std::ranges::any_of(sizes_, [](int64_t size) { return size < 0; }) || !OperandsFit())
      return Fail(ErrorCode::kInvalidInput, "its operands or input do not fit its shape");
    Array array{sizes_, {}};
    for (int64_t offset = 0; offset < Count(sizes_); ++offset) {
      const Sizes at = Coordinates(offset, sizes_);
      if (!node_.indices.empty())
        for (size_t i = 0; i < at.size(); ++i) variables_[fmt::format("axis{}", i)] = at[i];
      const Element element = Compute(at, static_cast<size_t>(offset));
      array.elements.push_back(element ? Element(Convert(*element, node_.dtype)) : element);
    }
    return array;
  }

 private:
  [[nodiscard]] const Array& Operand(size_t i) const { return arrays_[node_.operands[i]]; }
  [[nodiscard]] bool IsTransposed() const { return node_.op >= LibraryOp::kConvTranspose1d; }
  [[nodiscard]] int64_t Groups() const {
    return node_.indices.empty() ? node_.convolution.groups : node_.indices[0].Evaluate(variables_);
  }

  [[nodiscard]] bool OperandsFit() const {
    const auto same_sizes_from = [&](size_t first) {
      for (size_t i = first; i < node_.operands.size(); ++i)
        if (Operand(i).sizes != sizes_) return false;
      return true;
    };
    const auto given = inputs_.find(node_.name);
    switch (node_.kind) {
      case Node::Kind::kInput:
        return given != inputs_.end() && std::ssize(given->second) == Count(sizes_);
      case Node::Kind::kScalar: return given != inputs_.end() && given->second.size() == 1;
      case Node::Kind::kPointwise:
      case Node::Kind::kBranch: return same_sizes_from(0);
      case Node::Kind::kView: return same_sizes_from(1);
      case Node::Kind::kMatmul: return MatmulFits();
      case Node::Kind::kConvolution: return ConvolutionFits();
      default: return true;
    }
  }

  [[nodiscard]] bool MatmulFits() const {
    Sizes b = sizes_;
    b[b.size() - 2] = Operand(0).sizes.back();
    return Operand(1).sizes == b &&
           (node_.operands.size() < 3 || Operand(2).sizes == Sizes{sizes_.back()});
  }

  [[nodiscard]] bool ConvolutionFits() const {
    const Sizes& input = Operand(0).sizes;
    const Sizes& weight = Operand(1).sizes;
    const Convolution& by = node_.convolution;
    Sizes expected = {input[0], IsTransposed() ? weight[1] * Groups() : weight[0]};
    for (size_t d = 0; d + 2 < input.size(); ++d) {
      const int64_t span = by.dilation[d] * (weight[d + 2] - 1) + 1;
      const int64_t extra = d < by.output_padding.size() ? by.output_padding[d] : 0;
      expected.push_back(IsTransposed()
                             ? (input[d + 2] - 1) * by.stride[d] - 2 * by.padding[d] + span + extra
                             : (input[d + 2] + 2 * by.padding[d] - span) / by.stride[d] + 1);
    }
    return expected == sizes_ && input[1] == (IsTransposed() ? weight[0] : weight[1] * Groups()) &&
           (node_.operands.size() < 3 || Operand(2).sizes == Sizes{sizes_[1]});
  }

  Element Compute(const Sizes& at, size_t offset) {
    switch (node_.kind) {
      case Node::Kind::kInput: return inputs_.at(node_.name)[offset];
      case Node::Kind::kScalar: return inputs_.at(node_.name)[0];
      case Node::Kind::kConstant: return node_.value;
      case Node::Kind::kIndex: return static_cast<double>(node_.indices[0].Evaluate(variables_));
      case Node::Kind::kPointwise: return Pointwise(offset);
      case Node::Kind::kView: return View(offset);
      case Node::Kind::kBranch: {
        const bool inside = std::ranges::all_of(
            node_.indices, [&](const Index& index) { return index.Evaluate(variables_) >= 0; });
        return Operand(inside ? 0 : 1).elements[offset];
      }
      case Node::Kind::kReduce: return Reduce(at);
      case Node::Kind::kScan: return Scan(at);
      case Node::Kind::kTopK: return TopK(at);
      case Node::Kind::kMatmul: return Matmul(at);
      case Node::Kind::kConvolution: return Convolve(at);
      case Node::Kind::kAttention: return Operand(node_.operands.size() - 1).elements[offset];
      case Node::Kind::kColumnSums: break;
    }
    CHECK(false, "the interpreter runs before reductions are split");
  }

  [[nodiscard]] Element Pointwise(size_t offset) const {
    std::vector<double> values(3);
    for (size_t i = 0; i < node_.operands.size(); ++i) {
      const Element element = Operand(i).elements[offset];
      if (!element) return std::nullopt;
      values[i] = *element;
    }
    return Apply(node_.name, values[0], values[1], values[2]);
  }

  Element View(size_t offset) {
    for (size_t i = 1; i < node_.operands.size(); ++i) {
      const Element element = Operand(i).elements[offset];
      if (!element) return std::nullopt;
      variables_[fmt::format("gathered{}", i - 1)] = static_cast<int64_t>(*element);
    }
    return Operand(0).At(SizesOf(node_.indices, variables_));
  }

  // Returns the first operand's elements along the node's axes, in row-major order. `at` gives the
  // other coordinates.
  [[nodiscard]] std::optional<std::vector<double>> Along(Sizes at, const Sizes& extents) const {
    std::vector<double> values;
    for (int64_t offset = 0; offset < Count(extents); ++offset) {
      const Sizes inner = Coordinates(offset, extents);
      for (size_t i = 0; i < inner.size(); ++i) at[node_.axes[i]] = inner[i];
      const Element element = Operand(0).At(at);
      if (!element) return std::nullopt;
      values.push_back(*element);
    }
    return values;
  }

  [[nodiscard]] Element Reduce(Sizes at) const {
    Sizes extents;
    for (const size_t axis : node_.axes) {
      at.insert(at.begin() + static_cast<ptrdiff_t>(axis), 0);
      extents.push_back(Operand(0).sizes[axis]);
    }
    const auto values = Along(at, extents);
    return values ? Element(Fold(node_.name, *values)) : std::nullopt;
  }

  [[nodiscard]] Element Scan(const Sizes& at) const {
    const auto values = Along(at, {at[node_.axes[0]] + 1});
    return values ? Element(Fold(node_.name, *values)) : std::nullopt;
  }

  [[nodiscard]] Element TopK(const Sizes& at) const {
    const size_t axis = node_.axes[0];
    const auto found = Along(at, {Operand(0).sizes[axis]});
    if (!found || at[axis] >= std::ssize(*found)) return std::nullopt;
    const std::vector<double>& values = *found;
    std::vector<size_t> order(values.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::stable_sort(order, [&](size_t a, size_t b) {
      return node_.name == "largest" ? IsGreater(values[a], values[b])
                                     : IsGreater(values[b], values[a]);
    });
    return static_cast<double>(order[static_cast<size_t>(at[axis])]);
  }

  [[nodiscard]] Element Bias(int64_t channel) const {
    return node_.operands.size() > 2 ? Operand(2).At({channel}) : 0;
  }

  [[nodiscard]] Element AddProduct(Element total, const Sizes& first, const Sizes& second) const {
    const Element a = Operand(0).At(first);
    const Element b = Operand(1).At(second);
    return total && a && b ? Element(*total + *a * *b) : std::nullopt;
  }

  [[nodiscard]] Element Matmul(const Sizes& at) const {
    Element total = Bias(at.back());
    Sizes a = at;
    Sizes b = at;
    for (int64_t k = 0; k < Operand(0).sizes.back(); ++k) {
      a.back() = b[b.size() - 2] = k;
      total = AddProduct(total, a, b);
    }
    return total;
  }

  // Returns the input position that a tap contributes to an output position, if there is one.
  [[nodiscard]] std::optional<Sizes> TapPosition(const Sizes& at, const Sizes& tap) const {
    const Convolution& by = node_.convolution;
    Sizes position = at;
    for (size_t d = 0; d < tap.size(); ++d) {
      const int64_t shift = tap[d] * by.dilation[d] - by.padding[d];
      if (IsTransposed() && (at[d + 2] - shift) % by.stride[d] != 0) return std::nullopt;
      position[d + 2] =
          IsTransposed() ? (at[d + 2] - shift) / by.stride[d] : at[d + 2] * by.stride[d] + shift;
      if (position[d + 2] < 0 || position[d + 2] >= Operand(0).sizes[d + 2]) return std::nullopt;
    }
    return position;
  }

  [[nodiscard]] Element Convolve(const Sizes& at) const {
    const auto kernel = std::span(Operand(1).sizes).subspan(2);
    const int64_t inputs = Operand(0).sizes[1] / Groups();
    const int64_t outputs = sizes_[1] / Groups();
    Element total = Bias(at[1]);
    for (int64_t offset = 0; offset < Count(kernel); ++offset) {
      const Sizes tap = Coordinates(offset, kernel);
      std::optional<Sizes> position = TapPosition(at, tap);
      for (int64_t i = 0; position && i < inputs; ++i) {
        (*position)[1] = at[1] / outputs * inputs + i;
        Sizes weight = IsTransposed() ? Sizes{(*position)[1], at[1] % outputs} : Sizes{at[1], i};
        weight.insert(weight.end(), tap.begin(), tap.end());
        total = AddProduct(total, *position, weight);
      }
    }
    return total;
  }

  const Node& node_;
  const std::vector<Array>& arrays_;
  const Tensors& inputs_;
  Dims variables_;  // The dimensions and the current coordinates.
  Sizes sizes_;
};

}  // namespace

Result<Tensors> Interpret(const Graph& graph, const Dims& dims, const Tensors& inputs) {
  std::vector<Array> arrays;
  for (NodeId id = 0; id < graph.size(); ++id) {
    Result<Array> array = NodeInterpreter(graph[id], arrays, dims, inputs).Run();
    if (!array) return Wrap(array.error(), fmt::format("node %{} {}", id, graph[id].name));
    arrays.push_back(*std::move(array));
  }
  Tensors outputs;
  for (const Graph::Output& output : graph.outputs()) {
    std::vector<double>& values = outputs[output.name];
    for (const Element& element : arrays[output.node].elements) {
      if (!element)
        return Fail(ErrorCode::kInvalidInput,
                    fmt::format("output {} depends on an out-of-bounds element", output.name));
      values.push_back(*element);
    }
  }
  return outputs;
}

Tensors RandomInputs(const Graph& graph, const Dims& dims, uint64_t seed) {
  Random random(seed);
  Tensors inputs;
  for (NodeId id = 0; id < graph.size(); ++id) {
    const Node& node = graph[id];
    if (node.kind != Node::Kind::kInput && node.kind != Node::Kind::kScalar) continue;
    const int64_t count = node.kind == Node::Kind::kInput ? Count(SizesOf(node.shape, dims)) : 1;
    std::vector<double> values(static_cast<size_t>(count));
    for (double& value : values)
      value =
          IsFloating(node.dtype) ? 2 * random.Uniform() - 1 : static_cast<double>(random.Below(2));
    inputs.try_emplace(node.name, std::move(values));
  }
  return inputs;
}

}  // namespace warpsmith::fusion
