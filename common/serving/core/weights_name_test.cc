#include "common/serving/core/weights_name.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(WeightsName, IsReadBackAlsoFromAPath) {
  const std::string name = WeightsName({.run = RunId(7),
                                        .version = {2, 140},
                                        .sha256 = "0123456789abcdef",
                                        .kind = WeightsKind::kModel});
  EXPECT_EQ(name, "warpsmith-model-7-0123456789ab-2.140");
  const NamedWeights read = ParseWeightsName("/a-b/c.d/" + name).value_or(NamedWeights{});
  EXPECT_EQ(read.kind, WeightsKind::kModel);
  EXPECT_EQ(read.run, RunId(7));
  EXPECT_EQ(read.version, (PolicyVersion{2, 140}));
}

TEST(WeightsName, KeepsClustersApart) {
  const WeightsAnnouncement ours{.run = RunId(7), .kind = WeightsKind::kModel, .cluster = "0a1b"};
  const NamedWeights read = ParseWeightsName(WeightsName(ours)).value_or(NamedWeights{});
  EXPECT_TRUE(read.HasSameRun(NamedWeights::Of(ours)));
  EXPECT_FALSE(read.HasSameRun(NamedWeights::Of({.run = RunId(7), .cluster = "0a1c"})));
}

TEST(WeightsName, NeverLeavesItsFolder) {
  const std::string name = WeightsName({.sha256 = "/../../etc", .kind = WeightsKind::kAdapter});
  EXPECT_EQ(name, "warpsmith-adapter-0-ec-0.0");
}

TEST(WeightsName, RejectsOtherNames) {
  for (const char* name :
       {"", "default", "loading", "/runs/checkpoint-500", "warpsmith-model-7-ab-2",
        "warpsmith-other-7-ab-2.1", "warpsmith-model-7-ab-2.1.part"})
    EXPECT_FALSE(ParseWeightsName(name)) << name;
}

}  // namespace
}  // namespace warpsmith
