#include "evaluator/judgement/nearby_case.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::Each;
using testing::ElementsAre;
using testing::Ge;
using testing::IsEmpty;
using testing::Le;

std::vector<Case> Listed(const std::string& name, std::vector<int64_t> sizes) {
  std::vector<Case> cases;
  for (const int64_t size : sizes) cases.push_back({CaseRole::kEdge, {{name, size}, {"other", 8}}});
  return cases;
}

// All that is ever drawn for one dim.
std::set<int64_t> Drawn(const std::vector<Case>& cases, const std::string& name) {
  std::set<int64_t> drawn;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    if (const auto dims = NearbyDims(cases, random)) drawn.insert(dims->at(name));
  }
  return drawn;
}

TEST(NearbyDims, LieBetweenTheListedSizesAndAreListedNowhere) {
  EXPECT_THAT(Drawn(Listed("n", {1, 90, 92, 65536, 0}), "n"),
              AllOf(testing::Not(IsEmpty()), Each(AllOf(Ge(1), Le(65536)))));
  EXPECT_THAT(Drawn(Listed("n", {87, 90, 91, 0}), "n"), ElementsAre(88, 89));
}

TEST(NearbyDims, CoverTheWholeRangeWithRemaindersThatNoCaseHas) {
  const std::set<int64_t> drawn = Drawn(Listed("n", {1001, 16384}), "n");
  EXPECT_LT(*drawn.begin(), 1200);
  EXPECT_GT(*drawn.rbegin(), 14000);
  for (const int64_t size : drawn) EXPECT_GE(size % 4, 2);
}

TEST(NearbyDims, StaySmallBesideALargeCase) {
  const std::vector<Case> cases = {{CaseRole::kEdge, {{"rows", 3}, {"cols", 101}}},
                                   {CaseRole::kTrain, {{"rows", 8192}, {"cols", 32768}}}};
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const Dims dims = NearbyDims(cases, random).value();
    EXPECT_LT(dims.at("rows") * dims.at("cols"), 1 << 19);
  }
  EXPECT_GT(*Drawn(cases, "cols").rbegin(), 20000);
  EXPECT_GT(*Drawn(cases, "rows").rbegin(), 1500);
}

TEST(NearbyDims, KeepWhatAllListedSizesHaveInCommon) {
  EXPECT_THAT(Drawn(Listed("n", {12, 20, 36}), "n"), ElementsAre(16, 24, 28, 32))
      << "multiples of 4";
  EXPECT_THAT(Drawn(Listed("n", {8, 64, 256}), "n"), ElementsAre(16, 32, 128)) << "powers of two";
  EXPECT_THAT(Drawn(Listed("n", {64, 64}), "n"), IsEmpty()) << "it never varies";
  EXPECT_THAT(Drawn({}, "n"), IsEmpty());
}

TEST(NearbyDims, DimsThatAreAlwaysEqualStayEqual) {
  const std::vector<Case> square = {{CaseRole::kEdge, {{"a", 7}, {"b", 7}}},
                                    {CaseRole::kTrain, {{"a", 300}, {"b", 300}}}};
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    const Dims dims = NearbyDims(square, random).value();
    EXPECT_EQ(dims.at("a"), dims.at("b"));
    EXPECT_NE(dims.at("a"), 7);
  }
}

TEST(EvaluationSeed, HasAFewSecretCasesAndIsFreshOtherwise) {
  std::set<uint64_t> seeds;
  std::set<uint16_t> cases;
  Random random(7);
  for (int i = 0; i < 1000; ++i) {
    seeds.insert(EvaluationSeed(0x1111222233334444, random.Bits64()));
    cases.insert(SecretCaseOf(*seeds.rbegin()));
  }
  EXPECT_EQ(seeds.size(), 1000u);
  EXPECT_THAT(cases, testing::IsSubsetOf({0x1111, 0x2222, 0x3333, 0x4444}));
}

TEST(WithOtherScalars, ChangesFloatingConstantsAlone) {
  Task task;
  task.scalars = {{.name = "a", .dtype = Dtype::kFloat32, .value = 2},
                  {.name = "k", .dtype = Dtype::kInt32, .value = 8},
                  {.name = "e", .dtype = Dtype::kFloat32, .expression = "rows"}};
  const Task other = WithOtherScalars(task);
  EXPECT_EQ(other.scalars[0].value, 1.5);
  EXPECT_EQ(other.scalars[1].value, 8);
  EXPECT_EQ(other.scalars[2].value, task.scalars[2].value);
}

}  // namespace
}  // namespace warpsmith
