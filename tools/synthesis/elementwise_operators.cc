#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

// It names the values that an activation needs.
enum class Domain : uint8_t {
  kSigned,          // The function is linear on each side of zero.
  kModerate,        // The function saturates.
  kModerateSigned,  // The function saturates on one side of zero, or has a kink.
  kSmall,           // The function amplifies large elements.
  kPositive,
};

struct Activation {
  const char* name;
  const char* arguments;  // They follow the tensor in the call.
  Domain domain;
  double weight;
  double (*function)(double);
  double turning_point = 0;
};

double Sigmoid(double x) { return 1 / (1 + std::exp(-x)); }
double Softplus(double x) { return std::log1p(std::exp(x)); }
double Gelu(double x) { return x * std::erfc(-x / std::sqrt(2.0)) / 2; }
double Hardsigmoid(double x) { return std::clamp(x / 6 + 0.5, 0.0, 1.0); }
double Elu(double x, double alpha) { return x > 0 ? x : alpha * std::expm1(x); }

constexpr auto kActivations = std::to_array<Activation>({
    {"relu", "", Domain::kSigned, 3, [](double x) { return std::max(x, 0.0); }},
    {"leaky_relu", ", 0.1", Domain::kSigned, 2, [](double x) { return std::max(x, x / 10); }},
    {"abs", "", Domain::kSigned, 1, [](double x) { return std::abs(x); }},
    {"sigmoid", "", Domain::kModerate, 2, Sigmoid},
    {"tanh", "", Domain::kModerate, 2, [](double x) { return std::tanh(x); }},
    {"erf", "", Domain::kModerate, 0.4, [](double x) { return std::erf(x); }},
    {"softplus", "", Domain::kModerate, 1, Softplus},
    {"gelu", "", Domain::kModerate, 1.5, Gelu, -0.7518},
    {"gelu", ", approximate=\"tanh\"", Domain::kModerate, 0.7, Gelu, -0.7518},
    {"silu", "", Domain::kModerate, 2, [](double x) { return x * Sigmoid(x); }, -1.2785},
    {"mish", "", Domain::kModerate, 1, [](double x) { return x * std::tanh(Softplus(x)); },
     -1.1924},
    {"hardswish", "", Domain::kModerateSigned, 1, [](double x) { return x * Hardsigmoid(x); },
     -1.5},
    {"hardsigmoid", "", Domain::kModerateSigned, 0.6, Hardsigmoid},
    {"elu", "", Domain::kModerateSigned, 1, [](double x) { return Elu(x, 1); }},
    {"selu", "", Domain::kModerateSigned, 0.6, [](double x) { return 1.0507 * Elu(x, 1.6733); }},
    {"exp", "", Domain::kSmall, 1, [](double x) { return std::exp(x); }},
    {"square", "", Domain::kSmall, 1, [](double x) { return x * x; }},
    // Few tensors are positive, so these have large weights.
    {"log", "", Domain::kPositive, 3, [](double x) { return std::log(x); }},
    {"sqrt", "", Domain::kPositive, 3, [](double x) { return std::sqrt(x); }},
    {"rsqrt", "", Domain::kPositive, 2, [](double x) { return 1 / std::sqrt(x); }},
    {"reciprocal", "", Domain::kPositive, 1.5, [](double x) { return 1 / x; }},
});

bool InDomain(const ValueRange& range, Domain domain) {
  switch (domain) {
    case Domain::kSigned: return range.Straddles(0);
    case Domain::kModerate: return range.moderate();
    case Domain::kModerateSigned: return range.moderate() && range.Straddles(0);
    case Domain::kSmall: return range.moderate() && range.rms <= 1.5 && !range.heavy_tail;
    case Domain::kPositive: return range.positive();
  }
  return false;
}

void ApplyElementwise(GraphBuilder& builder, const std::string& name, const std::string& expression,
                      const ValueRange& range) {
  // Float32 libraries compute GELU from 1 + erf(x), and erf itself as a difference from 1.
  const std::string cancelled = name == "gelu" ? builder.head().name : name == "erf" ? "1.0" : "";
  builder.Apply(
      {.name = name, .family = "elementwise", .expression = expression, .cancelled = cancelled},
      builder.head().shape, range);
}

}  // namespace

bool DrawActivation(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  std::array<double, kActivations.size()> weights{};
  for (size_t i = 0; i < weights.size(); ++i)
    weights[i] = InDomain(x.range, kActivations[i].domain) ? kActivations[i].weight : 0;
  if (std::ranges::max(weights) == 0) return false;
  const Activation& drawn = kActivations[builder.random().Weighted(weights)];
  ValueRange range = MappedRange(x.range, drawn.function, drawn.turning_point);
  if (drawn.domain == Domain::kSmall && !range.bounded()) range.heavy_tail = true;
  ApplyElementwise(builder, drawn.name,
                   fmt::format("torch.{}({}{})", drawn.name, x.name, drawn.arguments), range);
  return true;
}

bool DrawClamp(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const double low = builder.Pick({-1.0, -0.5, 0.1, 0.25});
  const double high = builder.Pick({0.5, 0.75, 1.0, 1.5});
  if (!x.range.Straddles(low) || !x.range.Straddles(high)) return false;
  const char* name = builder.Pick({"clamp", "hardtanh"});
  ApplyElementwise(
      builder, name,
      fmt::format("torch.{}({}, {}, {})", name, x.name, FloatLiteral(low), FloatLiteral(high)),
      MappedRange(x.range, [&](double value) { return std::clamp(value, low, high); }));
  return true;
}

bool DrawScalarArithmetic(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const double constant = builder.Pick({0.25, 0.5, 0.75, 1.5, 2.0});
  const auto apply = [&](const char* name, char symbol,
                         const std::function<double(double)>& function) {
    ApplyElementwise(builder, name, fmt::format("{} {} {}", x.name, symbol, FloatLiteral(constant)),
                     MappedRange(x.range, function));
    return true;
  };
  switch (builder.Pick({'*', '*', '/', '+', '+', '-'})) {
    case '*': return apply("mul", '*', [&](double v) { return v * constant; });
    case '/': return apply("div", '/', [&](double v) { return v / constant; });
    case '+':
      return x.range.moderate() && apply("add", '+', [&](double v) { return v + constant; });
    default: return x.range.moderate() && apply("sub", '-', [&](double v) { return v - constant; });
  }
}

}  // namespace warpsmith::synthesis
