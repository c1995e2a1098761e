#include "tools/synthesis/decontamination.h"

#include "tools/synthesis/testing.h"

namespace warpsmith::synthesis {
namespace {

ExcludedGraphs Excluding(const std::string& expression) {
  ExcludedGraphs excluded;
  excluded.Add(GraphOfExpression(expression));
  return excluded;
}

TEST(Decontamination, DropsGraphsThatEqualOrContainAProblemOfThreeOperators) {
  const ExcludedGraphs excluded = Excluding("torch.gelu(x + b) * 0.5");
  for (const char* expression :
       {"3.0 * torch.gelu(w + y)", "torch.gelu(x.tanh() + b) * s", "(torch.gelu(x + b) / 2).sum(1)",
        "torch.gelu(x.relu() + y.exp()) * w"})
    EXPECT_TRUE(excluded.Contaminate(GraphOfExpression(expression))) << expression;
  EXPECT_TRUE(excluded.Contaminate(GraphOfBody("t = x + b\nreturn torch.gelu(t) * s - t")));
  for (const char* expression :
       {"torch.gelu(x + b)", "torch.gelu(x * s) + b", "torch.gelu((x + b).tanh()) * s"})
    EXPECT_FALSE(excluded.Contaminate(GraphOfExpression(expression))) << expression;
}

TEST(Decontamination, DropsOnlyExactMatchesOfAShorterProblem) {
  const ExcludedGraphs excluded = Excluding("torch.tril(x @ w)");
  EXPECT_TRUE(excluded.Contaminate(GraphOfExpression("torch.tril(torch.bmm(y, w))")));
  EXPECT_FALSE(excluded.Contaminate(GraphOfExpression("torch.tril(x @ w).relu()")));
}

// This test fails if the canonical form changes and the committed hashes do not.
TEST(Decontamination, CommittedHashesMatchKernelBenchInTheSynthesizersSpelling) {
  const ExcludedGraphs excluded = ExcludedGraphs::KernelBench();
  EXPECT_GT(excluded.size(), 150u);
  for (const char* expression : {
           "torch.softmax(x, 1)",                                              // 1/23
           "torch.silu(x)",                                                    // 1/25
           "torch.mish(torch.mish(torch.conv2d(x, w, None, [1, 1])))",         // 2/4
           "torch.hardtanh(torch.group_norm(torch.linear(x, w, b), 4))",       // 2/30
           "torch.amin(torch.conv2d(x, w, b) * y, [1], False)",                // 2/32
           "torch.gelu(torch.clamp(torch.matmul(x, w) * 2.0, -1.0, 1.0))",     // 2/53
           "torch.silu(torch.linear(x, w, None)) / 2.0",                       // 2/59
           "torch.mean(torch.gelu(torch.conv2d(x, w, b)), [2, 3], True)",      // 2/67
           "torch.tanh(torch.relu(torch.linear(torch.abs(x), w, None) + b))",  // It contains 2/76.
       })
    EXPECT_TRUE(excluded.Contaminate(GraphOfExpression(expression))) << expression;
  EXPECT_FALSE(excluded.Contaminate(GraphOfExpression("torch.softmax(x, 1) * y")));
}

}  // namespace
}  // namespace warpsmith::synthesis
