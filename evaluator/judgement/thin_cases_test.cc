#include "evaluator/judgement/thin_cases.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/random.h"

namespace warpsmith {
namespace {

Task ThinProductTask(int64_t m, int64_t k, int64_t n) {
  return {.inputs = {{.name = "a", .shape = {"m", "k"}}, {.name = "b", .shape = {"k", "n"}}},
          .outputs = {{.name = "c", .shape = {"m", "n"}}},
          .reference = "return torch.mm(a, b)",
          .cuda_cases = {{CaseRole::kTrain, {{"m", m}, {"k", k}, {"n", n}}}},
          .host_cases = {{CaseRole::kTrain, {{"m", 64}, {"k", 64}, {"n", 64}}},
                         {CaseRole::kEdge, {{"m", 63}, {"k", 63}, {"n", 63}}}},
          .problem = KernelBenchProblem{}};
}

Task ThinConvolutionTask() {
  return {.inputs = {{.name = "x", .shape = {"batch", "ins", "side", "side"}},
                     {.name = "w", .shape = {"outs", "ins", "5", "5"}}},
          .outputs = {{.name = "y", .shape = {"batch", "outs", "side - 4", "side - 4"}}},
          .cuda_cases = {{CaseRole::kTrain,
                          {{"batch", 128}, {"ins", 64}, {"outs", 96}, {"side", 256}}}},
          .host_cases = {{CaseRole::kTrain, {{"batch", 3}, {"ins", 5}, {"outs", 24}, {"side", 9}}}},
          .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
}

TEST(LoadOf, CountsTheMultiplicationsOfAProductAndOfAConvolution) {
  const CaseLoad product = LoadOf(ThinProductTask(1, 1, 1), {{"m", 10}, {"k", 20}, {"n", 30}});
  EXPECT_EQ(product.elements, 600);
  EXPECT_EQ(product.operations, 6000);
  const Dims dims{{"batch", 2}, {"ins", 3}, {"outs", 7}, {"side", 10}};
  EXPECT_EQ(LoadOf(ThinConvolutionTask(), dims).operations, 2 * 3 * 100 * 7 * 25);
}

TEST(UncheckedAxes, EachOwnSizeIsWholeInOneThinCaseThatKeepsTheRemainders) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    const auto size = [&] { return static_cast<int64_t>(65 + random.Below(20000)); };
    const Task task = ThinProductTask(size(), size(), size());
    std::multiset<std::string> whole;
    for (const DimNames& group : UncheckedAxes(task)) {
      whole.insert(group.begin(), group.end());
      const Dims thin = ReducedSizes(task, {OwnSizesOf(task, group), kThinCase});
      EXPECT_TRUE(LoadOf(task, thin).Fits(kThinCase));
      const Dims aligned = ReducedSizes(task, {OwnSizesOf(task, group), kAlignedCase});
      for (const auto& [name, own] : OwnSizes(task)) {
        EXPECT_TRUE(!group.contains(name) || thin.at(name) == own);
        EXPECT_EQ((own - aligned.at(name)) % 32, 0) << name << " is " << own;
      }
    }
    EXPECT_THAT(whole, testing::ElementsAre("k", "m", "n"));
  }
}

TEST(UncheckedAxes, LeaveOutASizeThatAHostCaseHas) {
  EXPECT_THAT(UncheckedAxes(ThinProductTask(64, 4096, 63)), testing::ElementsAre(DimNames{"k"}));
}

TEST(ReducedSizes, ShrinkTheBatchAndTheImageBeforeTheChannels) {
  const Task task = ThinConvolutionTask();
  EXPECT_EQ(ReducedSizes(task, {.budget = kAlignedCase}),
            (Dims{{"batch", 2}, {"ins", 64}, {"outs", 96}, {"side", 16}}));
  const Dims least = ReducedSizes(task, {.budget = {1e4, 2e5}});
  EXPECT_GT(least.at("side"), 4) << "the window must fit";
  EXPECT_EQ(least.at("outs") % 24, 0) << "the groups must divide the channels";
  const Dims listed = ReducedSizes(task, {.budget = {1, 1}, .below_host_cases = false});
  EXPECT_EQ(listed, task.host_cases.front().dims);
}

TEST(GrowingSizes, EndAtTheOwnSizesIfTheHostDeviceCanRunThem) {
  const Task small = ThinProductTask(1024, 256, 2048), large = ThinProductTask(8192, 8192, 8192);
  EXPECT_EQ(GrowingSizes(small).back(), OwnSizes(small));
  for (const Dims& dims : GrowingSizes(large))
    EXPECT_TRUE(LoadOf(large, dims).Fits(kLargestFullRun));
}

}  // namespace
}  // namespace warpsmith
