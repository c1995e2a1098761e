// What an input's elements are: every kind in its range, as often as it should be, in every dtype.
#include "devices/device/content_fill.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <vector>

#include "common/base/random.h"
#include "common/suite/scalar_bits.h"
#include "devices/device/content_value.h"

namespace warpsmith {
namespace {

template <typename T>
std::vector<T> Drawn(Content content, Dtype dtype, int64_t elements) {
  content.dtype = dtype;
  content.elements = elements;
  std::vector<T> data(static_cast<size_t>(elements));
  FillContent(data.data(), content);
  return data;
}

Content Of(InitKind kind) {
  Content content{.last_dim = 5, .bound = 11, .seed = 9, .case_number = 2, .tensor_number = 3};
  content.init = {.kind = kind, .scale = 1, .low = -2, .high = 3, .value = 0.25};
  return content;
}

TEST(Content, IsDrawnFromTheCommonPhilox) {
  const ContentNumbers numbers{.seed = 0x1234567890ABCDEF, .case_number = 3, .tensor_number = 7};
  for (const uint64_t pack : {uint64_t{0}, uint64_t{1}, uint64_t{1} << 40}) {
    const auto words =
        Philox4x32({static_cast<uint32_t>(pack), static_cast<uint32_t>(pack >> 32), 7, 3},
                   {0x90ABCDEF, 0x12345678});
    const PhiloxWords drawn = DrawContent(numbers, pack);
    EXPECT_EQ(drawn.w0, words[0]);
    EXPECT_EQ(drawn.w3, words[3]);
  }
}

// The known answer of Random123's kat_vectors for the digits of pi.
TEST(Content, IsDrawnAsTheKnownAnswerSays) {
  const ContentNumbers numbers{
      .seed = 0x299f31d0a4093822, .case_number = 0x03707344, .tensor_number = 0x13198a2e};
  const PhiloxWords drawn = DrawContent(numbers, 0x85a308d3243f6a88);
  EXPECT_EQ(drawn.w0, 0xd16cfe09u);
  EXPECT_EQ(drawn.w1, 0x94fdccebu);
}

double Cumulative(double x) { return 0.5 * std::erfc(-x * std::sqrt(0.5)); }

// Kolmogorov's distance of a million draws to the normal distribution: at most 0.0022 in all but
// one of 10,000 honest samples.
template <typename T>
void ExpectNormal(std::vector<T> draws, double resolution) {
  std::ranges::sort(draws);
  double distance = 0;
  for (size_t i = 0; i < draws.size(); ++i)
    distance = std::max(
        distance, std::fabs(Cumulative(static_cast<double>(draws[i])) -
                            (static_cast<double>(i) + 0.5) / static_cast<double>(draws.size())));
  EXPECT_LT(distance, 0.0022 + resolution);
  EXPECT_GT(draws.back(), 4.2);
  EXPECT_LT(draws.front(), -4.2);
}

TEST(Content, OfNormalsIsNormal) {
  constexpr int64_t kDraws = 1 << 20;
  ExpectNormal(Drawn<float>(Of(InitKind::kNormal), Dtype::kFloat32, kDraws), 0);
  ExpectNormal(Drawn<double>(Of(InitKind::kNormal), Dtype::kFloat64, kDraws), 0);
  // Neighbours share a word; they have nothing in common.
  const auto halves = Drawn<_Float16>(Of(InitKind::kNormal), Dtype::kFloat16, kDraws);
  ExpectNormal(halves, 0.0002);
  double product = 0;
  for (size_t i = 0; i < halves.size(); i += 2)
    product += static_cast<double>(halves[i]) * static_cast<double>(halves[i + 1]);
  EXPECT_NEAR(product / (kDraws / 2), 0, 0.007);
}

TEST(Content, OfDoublesUsesAllTheirBits) {
  int fuller = 0;
  for (const InitKind kind : {InitKind::kNormal, InitKind::kUniform})
    for (const double x : Drawn<double>(Of(kind), Dtype::kFloat64, 1000))
      fuller += static_cast<double>(static_cast<float>(x)) != x;
  EXPECT_GT(fuller, 1990);
}

TEST(Content, OfEachKindStaysInItsRange) {
  constexpr int64_t kDraws = 20'000;
  const auto draws = [](InitKind kind) { return Drawn<float>(Of(kind), Dtype::kFloat32, kDraws); };
  const auto share = [](const std::vector<float>& of, float value) {
    return static_cast<double>(std::ranges::count(of, value)) / kDraws;
  };
  const auto uniform = draws(InitKind::kUniform);
  EXPECT_GE(std::ranges::min(uniform), -2);
  EXPECT_LT(std::ranges::max(uniform), 3);
  const auto whole = draws(InitKind::kInteger), index = draws(InitKind::kIndex);
  for (const float value : {-2, -1, 0, 1, 2, 3}) EXPECT_NEAR(share(whole, value), 1 / 6., 0.02);
  for (int value = 0; value < 11; ++value)
    EXPECT_NEAR(share(index, static_cast<float>(value)), 1 / 11., 0.02);
  EXPECT_NEAR(share(draws(InitKind::kMask), 1), 0.25, 0.02);
  EXPECT_EQ(share(draws(InitKind::kConstant), 0.25), 1);
  const auto hot = draws(InitKind::kOneHot);
  for (size_t row = 0; row < hot.size(); row += 5)
    EXPECT_EQ(std::count(hot.begin() + static_cast<long>(row),
                         hot.begin() + static_cast<long>(row) + 5, 1.0f),
              1);
}

TEST(Content, OfAnotherDtypeIsTheSameNumberRounded) {
  for (const InitKind kind : {InitKind::kInteger, InitKind::kIndex, InitKind::kMask}) {
    const auto floats = Drawn<float>(Of(kind), Dtype::kFloat32, 1001);
    const auto bytes = Drawn<int8_t>(Of(kind), Dtype::kInt8, 1001);
    const auto halves = Drawn<uint16_t>(Of(kind), Dtype::kFloat16, 1001);
    const auto brains = Drawn<uint16_t>(Of(kind), Dtype::kBFloat16, 1001);
    for (size_t i = 0; i < floats.size(); ++i) {
      ASSERT_EQ(bytes[i], static_cast<int8_t>(floats[i]));
      ASSERT_EQ(halves[i], ToHalfBits(static_cast<double>(floats[i])));
      ASSERT_EQ(brains[i], ToBFloat16Bits(static_cast<double>(floats[i])));
    }
  }
}

TEST(Content, OfHalvesIsRoundedToNearestEven) {
  for (const double scale : {1e-7, 1e-4, 1., 30'000.}) {
    Content content = Of(InitKind::kConstant);
    for (int step = 1; step < 200; ++step) {
      content.init.value = scale * step / 97;
      const auto as_float = static_cast<double>(static_cast<float>(content.init.value));
      EXPECT_EQ(Drawn<uint16_t>(content, Dtype::kFloat16, 1)[0], ToHalfBits(as_float)) << as_float;
      EXPECT_EQ(Drawn<uint16_t>(content, Dtype::kBFloat16, 1)[0], ToBFloat16Bits(as_float));
    }
  }
}

TEST(Content, NeedNotFillItsLastPack) {
  for (const InitKind kind : {InitKind::kNormal, InitKind::kIndex}) {
    const auto all = Drawn<float>(Of(kind), Dtype::kFloat32, 4096);
    for (const int64_t count : {1, 3, 255, 257, 1023}) {
      std::vector<float> data(static_cast<size_t>(count) + 1, -77);
      Content content = Of(kind);
      content.elements = count;
      FillContent(data.data(), content);
      EXPECT_TRUE(std::equal(data.begin(), data.end() - 1, all.begin()));
      EXPECT_EQ(data.back(), -77);
    }
  }
}

}  // namespace
}  // namespace warpsmith
