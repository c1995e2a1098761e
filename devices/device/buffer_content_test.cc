// What stands in buffers that nobody has written yet.
#include "devices/device/buffer_content.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <set>

namespace warpsmith {
namespace {

TEST(PoisonWord, IsNotANumberInEveryFloatingTypeAndHas900Words) {
  std::set<uint32_t> words;
  for (uint32_t choice = 0; choice < 900; ++choice) {
    const uint32_t word = PoisonWord(PoisonKind::kNotANumber, Dtype::kFloat32, choice);
    words.insert(word);
    for (const uint32_t half : {word >> 16, word & 0xFFFF}) {
      EXPECT_EQ(half & 0x7F80, 0x7F80u);  // bfloat16's exponent
      EXPECT_NE(half & 0x007F, 0u);
      EXPECT_EQ(half & 0x7C00, 0x7C00u);  // float16's exponent
      EXPECT_NE(half & 0x03FF, 0u);
    }
    float as_float;
    std::memcpy(&as_float, &word, sizeof(as_float));
    EXPECT_TRUE(std::isnan(as_float));
    const uint64_t twice = uint64_t{word} << 32 | word;
    double as_double;
    std::memcpy(&as_double, &twice, sizeof(as_double));
    EXPECT_TRUE(std::isnan(as_double));
  }
  EXPECT_EQ(words.size(), 900u);
}

// The first element of this dtype in a buffer full of the word.
double AsElement(uint32_t word, Dtype dtype) {
  const uint64_t twice = uint64_t{word} << 32 | word;
  const auto as = [&](auto value) {
    std::memcpy(&value, &twice, sizeof(value));
    return static_cast<double>(value);
  };
  switch (dtype) {
    case Dtype::kFloat64: return as(double{});
    case Dtype::kFloat32: return as(float{});
    case Dtype::kFloat16: return as(_Float16{});
    case Dtype::kBFloat16: return static_cast<double>(std::bit_cast<float>(word << 16));
    case Dtype::kInt64: return as(int64_t{});
    case Dtype::kInt32: return as(int32_t{});
    case Dtype::kInt16: return as(int16_t{});
    case Dtype::kInt8: return as(int8_t{});
    default: return as(uint8_t{});
  }
}

TEST(PoisonWord, OfAKindIsWhatItsNameSaysInEveryDtype) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  for (const uint32_t choice : {0u, 1u, 12345u, 0xFFFFFFFFu}) {
    const auto element = [&](PoisonKind kind, Dtype dtype) {
      return AsElement(PoisonWord(kind, dtype, choice), dtype);
    };
    for (const Dtype dtype :
         {Dtype::kFloat64, Dtype::kFloat32, Dtype::kFloat16, Dtype::kBFloat16}) {
      const double large = element(PoisonKind::kLarge, dtype);
      EXPECT_GT(large, 50000);
      EXPECT_LT(large, kInfinity);
      EXPECT_LT(element(PoisonKind::kMinusLarge, dtype), -50000);
      EXPECT_GT(element(PoisonKind::kMinusLarge, dtype), -kInfinity);
      for (uint32_t word = PoisonWord(PoisonKind::kLarge, dtype, choice); word != 0; word >>= 8)
        EXPECT_NE(word & 0xFF, 0u) << "a zero written there would not be seen";
      EXPECT_GT(element(PoisonKind::kSmall, dtype), 0.0009);
      EXPECT_LT(element(PoisonKind::kSmall, dtype), 0.002);
      if (dtype == Dtype::kFloat64) continue;
      EXPECT_EQ(element(PoisonKind::kInfinite, dtype), kInfinity);
      EXPECT_EQ(element(PoisonKind::kMinusInfinite, dtype), -kInfinity);
    }
    for (const Dtype dtype : {Dtype::kInt64, Dtype::kInt32, Dtype::kInt16}) {
      EXPECT_GT(element(PoisonKind::kLarge, dtype), 31000);
      EXPECT_LT(element(PoisonKind::kMinusLarge, dtype), -1000);
    }
    for (const Dtype dtype : {Dtype::kInt32, Dtype::kInt16, Dtype::kInt8, Dtype::kUint8}) {
      EXPECT_GE(element(PoisonKind::kSmall, dtype), 1);
      EXPECT_LE(element(PoisonKind::kSmall, dtype), 7);
    }
    EXPECT_EQ(element(PoisonKind::kNotANumber, Dtype::kBool), 255);
    EXPECT_EQ(element(PoisonKind::kLarge, Dtype::kBool), 1);
    EXPECT_EQ(element(PoisonKind::kMinusLarge, Dtype::kBool), 0);
  }
}

}  // namespace
}  // namespace warpsmith
