#include "evaluator/judgement/accepted_sizes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

Case ImageCase(CaseRole role, int64_t batch, int64_t height, int64_t width) {
  return {role, {{"batch", batch}, {"height", height}, {"width", width}}};
}

Task ImageProblem() {
  Task task;
  task.problem.emplace();
  task.cuda_cases = {ImageCase(CaseRole::kTrain, 128, 512, 512)};
  task.host_cases = {ImageCase(CaseRole::kTrain, 4, 16, 32), ImageCase(CaseRole::kEdge, 3, 15, 31)};
  return task;
}

std::vector<Case> CasesAccepting(const std::function<bool(const Dims&)>& accepts) {
  return AcceptedCases(ImageProblem(), accepts).value_or(std::vector<Case>{});
}

TEST(AcceptedSizes, OnlyAProblemWithoutItsOwnCaseHasOtherSizes) {
  Task task = ImageProblem();
  EXPECT_TRUE(HasOtherSizes(task, DeviceKind::kHost));
  EXPECT_FALSE(HasOtherSizes(task, DeviceKind::kCuda));
  task.problem.reset();
  EXPECT_FALSE(HasOtherSizes(task, DeviceKind::kHost));
  task = ImageProblem();
  task.host_cases = task.cuda_cases;
  EXPECT_FALSE(HasOtherSizes(task, DeviceKind::kHost));
}

TEST(AcceptedSizes, HalvingKeepsWholeTiles) {
  EXPECT_EQ(HalfInWholeTiles(1536), 768);
  EXPECT_EQ(HalfInWholeTiles(384), 128);
  EXPECT_EQ(HalfInWholeTiles(128), 64);
  EXPECT_EQ(HalfInWholeTiles(101), 51);
}

TEST(AcceptedSizes, DropsARefusedEdgeCase) {
  EXPECT_THAT(CasesAccepting([](const Dims& dims) { return dims.at("height") % 2 == 0; }),
              testing::ElementsAre(ImageCase(CaseRole::kTrain, 4, 16, 32)));
}

TEST(AcceptedSizes, ReplacesARefusedTrainCaseByTheNearestAcceptedOne) {
  EXPECT_THAT(CasesAccepting([](const Dims& dims) { return dims.at("height") % 64 == 0; }),
              testing::ElementsAre(ImageCase(CaseRole::kTrain, 4, 64, 32)));
  EXPECT_THAT(CasesAccepting([](const Dims& dims) { return dims.at("width") == 512; }),
              testing::ElementsAre(ImageCase(CaseRole::kTrain, 4, 16, 512)));
  EXPECT_THAT(
      CasesAccepting([](const Dims& dims) { return dims.at("height") == dims.at("width"); }),
      testing::ElementsAre(ImageCase(CaseRole::kTrain, 4, 32, 32)));
}

TEST(AcceptedSizes, ASolutionThatRefusesItsOwnSizesGetsNoOthers) {
  EXPECT_FALSE(
      AcceptedCases(ImageProblem(), [](const Dims& dims) { return dims.at("batch") == 4; }));
}

}  // namespace
}  // namespace warpsmith
