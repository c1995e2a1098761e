#include "devices/device/content_fill.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <type_traits>

#include "common/base/check.h"
#include "common/model/tensors/dtype.h"
#include "common/model/tensors/float8.h"
#include "devices/device/buffer_content.h"
#include "devices/device/normal_table.h"

namespace warpsmith {
namespace {

constexpr int kPacks = 64;  // at a time

// The shared text cannot include the schema.
static_assert(kNormalKind == static_cast<int>(InitKind::kNormal) &&
              kUniformKind == static_cast<int>(InitKind::kUniform) &&
              kIntegerKind == static_cast<int>(InitKind::kInteger) &&
              kIndexKind == static_cast<int>(InitKind::kIndex) &&
              kOneHotKind == static_cast<int>(InitKind::kOneHot) &&
              kMaskKind == static_cast<int>(InitKind::kMask) &&
              kBitsKind == static_cast<int>(InitKind::kBits) &&
              kConstantKind == static_cast<int>(InitKind::kConstant));

// ---- what a number becomes in an element; kPack: how many elements a Philox block gives

template <typename T>
struct Plain {
  using Type = T;
  static constexpr int kPack = std::is_same_v<T, double> ? 2 : 4;
  template <typename Value>
  static T From(Value value) {
    return static_cast<T>(value);
  }
};

// To nearest even, of numbers only; without branches, so that loops of it vectorise.
struct Half {
  using Type = uint16_t;
  static constexpr int kPack = 8;
  template <typename Value>
  static uint16_t From(Value value) {
    const auto word = std::bit_cast<uint32_t>(static_cast<float>(value));
    const uint32_t magnitude = word & 0x7fffffffu;
    // A subnormal: adding 0.5 aligns and rounds the bits.
    const uint32_t small =
        std::bit_cast<uint32_t>(std::bit_cast<float>(magnitude) + 0.5f) - 0x3f000000u;
    const uint32_t usual = (magnitude + 0xfffu + (magnitude >> 13 & 1u) - 0x38000000u) >> 13;
    const uint32_t past_least = magnitude < 0x38800000u ? small : usual;
    const uint32_t half = magnitude >= 0x477ff000u ? 0x7c00u : past_least;  // past 65504
    return static_cast<uint16_t>((word >> 16 & 0x8000u) | half);
  }
};
struct BFloat16 {
  using Type = uint16_t;
  static constexpr int kPack = 8;
  template <typename Value>
  static uint16_t From(Value value) {
    const auto word = std::bit_cast<uint32_t>(static_cast<float>(value));
    return static_cast<uint16_t>((word + 0x7fffu + (word >> 16 & 1u)) >> 16);
  }
};

template <typename Format>
struct Float8 {
  enum class Type : uint8_t {};  // It is no integer type, so that Fill draws real numbers for it.
  static constexpr int kPack = 4;
  template <typename Value>
  static Type From(Value value) {
    return Type{ToFloat8<Format>(static_cast<double>(value))};
  }
};

// ---- normal and uniform numbers, kPacks packs from `first` on

template <bool kNormal, typename To>
inline __attribute__((always_inline)) void DrawBatch(const ContentNumbers& c,
                                                     const float* __restrict__ table,
                                                     uint64_t first,
                                                     typename To::Type* __restrict__ out) {
  uint32_t words[kPacks * 4];
  for (int pack = 0; pack < kPacks; ++pack) {
    const PhiloxWords drawn = DrawContent(c, first + static_cast<uint64_t>(pack));
    words[4 * pack] = drawn.w0;
    words[4 * pack + 1] = drawn.w1;
    words[4 * pack + 2] = drawn.w2;
    words[4 * pack + 3] = drawn.w3;
  }
  if constexpr (To::kPack == 8) {
    for (int i = 0; i < kPacks * 4; ++i) {
      out[2 * i] = To::From(RealValue<kNormal>(c, table, FirstHalf(words[i])));
      out[2 * i + 1] = To::From(RealValue<kNormal>(c, table, SecondHalf(words[i])));
    }
  } else {
    for (int i = 0; i < kPacks * To::kPack; ++i) {
      if constexpr (To::kPack == 2)
        out[i] = To::From(RealValue<kNormal>(c, table, words[2 * i], words[2 * i + 1]));
      else
        out[i] = To::From(RealValue<kNormal>(c, table, words[i]));
    }
  }
}

template <bool kNormal, typename To>
void DrawPlain(const ContentNumbers& c, const float* table, uint64_t first,
               typename To::Type* out) {
  DrawBatch<kNormal, To>(c, table, first, out);
}
// The same arithmetic, more at a time; never contracted to FMA, so the same bits.
template <bool kNormal, typename To>
__attribute__((target("avx2"))) void DrawAvx2(const ContentNumbers& c, const float* table,
                                              uint64_t first, typename To::Type* out) {
  DrawBatch<kNormal, To>(c, table, first, out);
}
template <bool kNormal, typename To>
__attribute__((target("avx512f,avx512dq,avx512vl,avx512bw,prefer-vector-width=512"))) void
DrawAvx512(const ContentNumbers& c, const float* table, uint64_t first, typename To::Type* out) {
  DrawBatch<kNormal, To>(c, table, first, out);
}

template <bool kNormal, typename To>
void FillReals(const ContentNumbers& c, typename To::Type* out, int64_t elements) {
  const bool wide = __builtin_cpu_supports("avx512dq") && __builtin_cpu_supports("avx512vl") &&
                    __builtin_cpu_supports("avx512bw");
  const auto draw = wide                             ? DrawAvx512<kNormal, To>
                    : __builtin_cpu_supports("avx2") ? DrawAvx2<kNormal, To>
                                                     : DrawPlain<kNormal, To>;
  const float* table = NormalTable().data();
  constexpr int64_t kBatch = kPacks * To::kPack;
  for (int64_t first = 0; first < elements; first += kBatch) {
    const auto pack = static_cast<uint64_t>(first / To::kPack);
    if (elements - first >= kBatch) {
      draw(c, table, pack, out + first);
      continue;
    }
    typename To::Type last[kBatch];
    draw(c, table, pack, last);
    std::memcpy(out + first, last, static_cast<size_t>(elements - first) * sizeof(*out));
  }
}

template <typename To>
void Fill(void* data, const Content& content) {
  const ContentNumbers c = NumbersOf(content);
  auto* out = static_cast<typename To::Type*>(data);
  if (c.kind == kNormalKind || c.kind == kUniformKind) {
    CHECK(IsFloating(content.dtype), "whole numbers are neither normal nor uniform");
    if constexpr (!std::is_integral_v<typename To::Type> || To::kPack == 8) {
      if (c.kind == kNormalKind) return FillReals<true, To>(c, out, content.elements);
      return FillReals<false, To>(c, out, content.elements);
    }
  }
  if (c.kind == kConstantKind) {
    std::fill_n(out, content.elements, To::From(c.value));
    return;
  }
  for (int64_t first = 0; first < content.elements; first += 4) {
    long long numbers[4];
    DrawWholes(c, static_cast<uint64_t>(first / 4), numbers);
    for (int64_t i = first; i < std::min(first + 4, content.elements); ++i)
      out[i] = To::From(numbers[i - first]);
  }
}

}  // namespace

void FillContent(void* data, const Content& content) {
  switch (content.dtype) {
    case Dtype::kFloat64: return Fill<Plain<double>>(data, content);
    case Dtype::kFloat32: return Fill<Plain<float>>(data, content);
    case Dtype::kFloat16: return Fill<Half>(data, content);
    case Dtype::kBFloat16: return Fill<BFloat16>(data, content);
    case Dtype::kInt64: return Fill<Plain<int64_t>>(data, content);
    case Dtype::kInt32: return Fill<Plain<int32_t>>(data, content);
    case Dtype::kInt16: return Fill<Plain<int16_t>>(data, content);
    case Dtype::kInt8: return Fill<Plain<int8_t>>(data, content);
    case Dtype::kUint8: return Fill<Plain<uint8_t>>(data, content);
    case Dtype::kBool: return Fill<Plain<bool>>(data, content);
    case Dtype::kFloat8E4m3fn: return Fill<Float8<E4m3>>(data, content);
    case Dtype::kFloat8E5m2: return Fill<Float8<E5m2>>(data, content);
    case Dtype::kUint16: return Fill<Plain<uint16_t>>(data, content);
    case Dtype::kUint32: return Fill<Plain<uint32_t>>(data, content);
    case Dtype::kUint64: return Fill<Plain<uint64_t>>(data, content);
  }
}

}  // namespace warpsmith
