#include "tools/synthesis/canonical_graph.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "tools/synthesis/testing.h"

namespace warpsmith::synthesis {
namespace {

std::string OperatorNames(const std::string& expression) {
  std::string names;
  for (const CanonicalOperator& applied : GraphOfExpression(expression))
    names += (names.empty() ? "" : " ") + applied.name;
  return names;
}

uint64_t ExpressionHash(const std::string& expression) {
  return GraphHash(GraphOfExpression(expression));
}

TEST(CanonicalGraph, IgnoresNamesConstantsAndTheOrderOfIndependentStatements) {
  const auto other = CanonicalGraphOf(R"(
def reference(gate: Tensor,
              up: Tensor,  # A comment may contain ( or ".
              slope: float) -> Tensor:
    """So may a docstring's text, such as: return."""
    second = up.tanh()
    unused = torch.exp(up)
    first = torch.leaky_relu(gate, negative_slope=slope)
    second *= first
    return second + -1.5e-3
)");
  ASSERT_TRUE(other) << other.error().message;
  EXPECT_EQ(GraphHash(*other), ExpressionHash("2 + torch.leaky_relu(x, 0.1) * torch.tanh(y)"));
}

TEST(CanonicalGraph, GivesEquivalentSpellingsOneName) {
  for (const auto& [expression, names] : std::vector<std::pair<std::string, std::string>>{
           {"torch.linear(x, w, b)", "matmul"},
           {"torch.matmul(x, torch.numpy_T(w))", "matmul"},
           {"x @ w.T", "matmul"},
           {"torch.hardtanh_(x, -1.0, 1.0)", "clamp"},
           {"torch.min(x, torch.scalar_tensor(0.5, dtype=torch.float32, device=x.device))",
            "clamp"},
           {"torch.min(x, y)", "minimum"},
           {"torch.min(x, 1, True)[0]", "min"},
           {"torch.amax(x, [1], False)", "max"},
           {"torch.sigmoid(x) * x", "silu"},
           {"torch.sigmoid(x) * y", "sigmoid mul"},
           {"torch.multiply(torch.tanh(torch.softplus(x)), x)", "mish"},
           {"x / s - 1", "mul add"},
           {"1 - x / y", "div sub"},
           {"x * x", "pow"},
           {"x + x.clone()", "mul"},
           {"torch.squeeze(torch.adaptive_avg_pool2d(x, [1, 1]), -1)", "mean"},
           {"torch.adaptive_avg_pool2d(x, [1, 7])", "adaptive_avg_pool2d"},
           {"torch.reshape(x, [n // 2 * 2 - 2, x.size(1), -1]).contiguous()", ""},
           {"x[:, 1:] * torch.tril(torch.ones([n, n]))", "slice mul"},
           {"torch.cat([torch.relu(x), y], 1), torch.tanh(x)", "relu cat tanh"}})
    EXPECT_EQ(OperatorNames(expression), names) << expression;
}

TEST(CanonicalGraph, DistinguishesOrderAndWiring) {
  EXPECT_NE(ExpressionHash("x.relu().tanh()"), ExpressionHash("x.tanh().relu()"));
  EXPECT_NE(ExpressionHash("x.relu() - y"), ExpressionHash("y - x.relu()"));
  EXPECT_NE(GraphHash(GraphOfBody("t = x.relu()\nreturn t.tanh() + t")),
            ExpressionHash("x.relu().tanh() + y"));
  EXPECT_EQ(ExpressionHash("x.relu() + y * w"), ExpressionHash("(w * y) + x.relu()"));
}

TEST(CanonicalGraph, RejectsControlFlowAndBrokenSource) {
  const std::string head = "def reference(x: Tensor) -> Tensor:\n";
  for (const std::string& source :
       {std::string(), head, head + "for i in range(3):\n x = x + 1\nreturn x",
        head + "if True:\n return x\nreturn -x", head + "return torch.relu(x",
        head + "return x\ndef other():\n return 1", head + "return " + std::string(100000, '(')}) {
    const auto graph = CanonicalGraphOf(source);
    ASSERT_FALSE(graph) << source;
    EXPECT_EQ(graph.error().code, ErrorCode::kInvalidInput);
  }
}

TEST(CanonicalGraph, DamagedSourceGivesAnErrorOrAValidGraph) {
  const std::string source =
      "def reference(x: Tensor, s: float) -> Tensor:\n  a, b = torch.max(x[:, 1], 1)\n"
      "  a += torch.sigmoid(a) * a / s\n  return torch.cat([a.T @ -b, x.view(2, 'q')], dim=1)\n";
  Random random(1);
  size_t valid = 0;
  for (int round = 0; round < 2000; ++round) {
    std::string damaged = source;
    const size_t at = random.Below(source.size());
    const size_t length = random.Below(4);
    damaged.replace(at, length, source.substr(random.Below(source.size()), 2));
    const auto graph = CanonicalGraphOf(damaged);
    valid += graph.has_value();
    for (size_t i = 0; graph && i < graph->size(); ++i)
      for (const CanonicalEdge& edge : (*graph)[i].operands) ASSERT_LT(edge.producer, i) << damaged;
  }
  EXPECT_THAT(valid, testing::AllOf(testing::Gt(100u), testing::Lt(1900u)));
}

}  // namespace
}  // namespace warpsmith::synthesis
