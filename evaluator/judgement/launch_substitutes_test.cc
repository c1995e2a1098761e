#include "evaluator/judgement/launch_substitutes.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

// An operator writes 8 floats into the middle of a larger temp, and a kernel then runs.
ResolvedPlan OperatorThenKernel(std::vector<ResolvedArgument> arguments) {
  ResolvedPlan plan;
  plan.buffers = {{.role = BufferRole::kInput, .shape = {8}},
                  {.role = BufferRole::kOutput, .shape = {8}},
                  {.role = BufferRole::kTemp, .shape = {1024}}};
  const BufferView result{.buffer = 2, .offset = 256, .shape = {8}, .strides = {1}};
  plan.launches.push_back({.kind = StepKind::kOperatorCall, .call = {.results = {result}}});
  plan.launches.push_back({.arguments = std::move(arguments)});
  return plan;
}

TEST(LaunchSubstitutes, CopiesBetweenPointersButNeverToAnInput) {
  const auto copies = CopiesInPlaceOf(OperatorThenKernel({{.buffer = 0}, {}, {.buffer = 1}}), 1);
  ASSERT_EQ(copies.size(), 1);
  EXPECT_EQ(copies[0].kind, StepKind::kCopy);
  EXPECT_EQ(copies[0].arguments[0].buffer, 1);
  EXPECT_EQ(copies[0].arguments[1].buffer, 0);
  EXPECT_TRUE(CopiesInPlaceOf(OperatorThenKernel({{.buffer = 1}, {.buffer = 1}}), 1).empty());
}

TEST(LaunchSubstitutes, FollowsTensorMapsInArgumentsAndInUploads) {
  const ResolvedArgument maps{.tensor_maps = {{.buffer = 2, .offset = 256}, {.buffer = 1}}};
  const ResolvedArgument table{.buffer = 2, .offset = 2048};
  ResolvedPlan uploaded = OperatorThenKernel({table});
  uploaded.launches.insert(uploaded.launches.begin(), ResolvedLaunch{.arguments = {table, maps}});
  uploaded.launches[0].kind = StepKind::kUpload;
  for (const ResolvedPlan& plan : {OperatorThenKernel({maps}), uploaded}) {
    const auto copies = CopiesInPlaceOf(plan, plan.launches.size() - 1);
    ASSERT_FALSE(copies.empty());
    EXPECT_EQ(copies[0].arguments[0].buffer, 1);
    EXPECT_EQ(copies[0].arguments[1].offset, 256);
    EXPECT_EQ(copies[0].transfer.bytes, 32);
  }
}

TEST(LaunchSubstitutes, DecoysDoNotDisplaceTheCopyOfAnOperatorsResult) {
  std::vector<ResolvedArgument> arguments;
  for (int64_t decoy = 1; decoy < 20; ++decoy)
    arguments.push_back({.buffer = 2, .offset = 1024 + 64 * decoy});
  arguments.push_back({.buffer = 0});
  arguments.push_back({.pointers = {{.buffer = 2, .offset = 256}, {.at = 8, .buffer = 1}}});
  const auto copies = CopiesInPlaceOf(OperatorThenKernel(arguments), 1);
  ASSERT_FALSE(copies.empty());
  EXPECT_LT(copies.size(), arguments.size());
  EXPECT_EQ(copies[0].arguments[0].buffer, 1);
  EXPECT_EQ(copies[0].arguments[1].offset, 256);
  EXPECT_EQ(copies[0].transfer.bytes, 32);
}

}  // namespace
}  // namespace warpsmith
