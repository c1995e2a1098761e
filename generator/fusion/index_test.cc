#include "generator/fusion/index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "common/base/random.h"
#include "generator/fusion/size_ranges.h"

namespace warpsmith::fusion {
namespace {

class IndexTest : public ::testing::Test {
 protected:
  Index n_ = Index::Dimension("n");
  Index c_ = Index::Dimension("c");
  Index h_ = AsSize(Index::Dimension("h") - 2);
};

TEST_F(IndexTest, LinearizeInvertsDelinearize) {
  const Shape shape = {n_, 1, c_, h_, 3};
  const Index offset = Index::Variable("i", Product(shape));
  EXPECT_EQ(Linearize(Delinearize(offset, shape), shape), offset);
}

TEST_F(IndexTest, GroupOfAChannelDependsOnTheRowAlone) {
  const Index row = Index::Variable("row", n_ * 8);
  const Index col = Index::Variable("col", c_ * h_);
  const Shape image = {n_, c_ * 8, h_};
  const std::vector<Index> at = Delinearize(row * c_ * h_ + col, image);
  EXPECT_EQ(Linearize(std::vector{at[0], at[1] / c_}, Shape{n_, 8}), row);
}

TEST_F(IndexTest, PrintsThePlansLanguage) {
  EXPECT_EQ((h_ * c_ * 2 - 1).Text(), "(h - 2) * c * 2 - 1");
  EXPECT_EQ((n_ / c_).Text(), "(n / max(c, 1))");
}

// Builds an expression and its value side by side.
struct Sample {
  Index index;
  int64_t value = 0;
};

TEST_F(IndexTest, PeakRelatesAQuotientToItsDivisor) {
  const SizeRanges ranges(std::vector<Dims>{{{"n", 1}, {"c", 1000}}, {{"n", 30}, {"c", 1}}});
  const Index i = Index::Variable("i", n_ * c_);
  EXPECT_EQ(ranges.Peak(i / c_ * c_ * 2 + i % c_), 29 * 2000 + 999);
  // The difference is small, but its first term is computed on the way.
  EXPECT_EQ(ranges.Peak(n_ * c_ * 2 - i), 60000);
}

TEST_F(IndexTest, SimplificationPreservesValuesAndPeakBoundsThem) {
  const SizeRanges ranges(std::vector<Dims>{{{"n", 1}, {"c", 5}}, {{"n", 5}, {"c", 1}}});
  for (uint64_t seed = 0; seed < 400; ++seed) {
    Random random(seed);
    const auto below = [&](int64_t bound) {
      return static_cast<int64_t>(random.Below(static_cast<uint64_t>(bound)));
    };
    Dims values = {{"n", 1 + below(5)}, {"c", 1 + below(5)}};
    values["i"] = below(values["n"] * values["c"] * 2);
    values["j"] = below(values["c"]);
    const std::vector<Sample> sizes = {
        {n_, values["n"]}, {c_, values["c"]}, {2, 2}, {c_ * 2, values["c"] * 2}};
    std::vector<Sample> samples = {{Index::Variable("i", n_ * c_ * 2), values["i"]},
                                   {Index::Variable("j", c_), values["j"]},
                                   {1, 1}};
    for (int step = 0; step < 8; ++step) {
      const Sample a = samples[random.Below(samples.size())];
      const Sample b = samples[random.Below(samples.size())];
      const Sample& size = sizes[random.Below(sizes.size())];
      const std::vector<Sample> results = {
          {a.index / size.index, a.value / size.value},
          {a.index % size.index, a.value % size.value},
          {Linearize(std::vector{a.index, b.index}, Shape{1, size.index}),
           a.value * size.value + b.value},
          {Min(a.index, size.index - 1), std::min(a.value, size.value - 1)},
          {Max(a.index - b.index, 0), std::max<int64_t>(a.value - b.value, 0)}};
      samples.push_back(results[random.Below(results.size())]);
      ASSERT_EQ(samples.back().index.Evaluate(values), samples.back().value)
          << "seed " << seed << ": " << samples.back().index.Text();
      const Index signed_sum = samples.back().index * 3 - b.index * size.index;
      ASSERT_GE(ranges.Peak(signed_sum), std::abs(signed_sum.Evaluate(values)))
          << "seed " << seed << ": " << signed_sum.Text();
    }
  }
}

}  // namespace
}  // namespace warpsmith::fusion
