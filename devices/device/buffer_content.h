// What every oracle's device writes into buffers: poison, and content as content_value.h takes it.
// Pure.
#pragma once

#include <cstdint>

#include "common/model/tensors/dtype.h"
#include "devices/device/content_value.h"
#include "devices/device/oracle_device.h"

namespace warpsmith {

// What stands in a buffer that nobody has written yet. There are several kinds, because each of
// them alone is harmless to somebody: fmaxf drops a NaN, fminf a large value, and where a NaN or
// `true` is expected the poison itself would be right.
enum class PoisonKind { kNotANumber, kLarge, kInfinite, kSmall, kMinusLarge, kMinusInfinite };
constexpr uint32_t kPoisonKinds = 6;

// Returns the poison of an fp8 dtype, as PoisonWord describes it. e4m3 has no infinity.
inline uint32_t Float8Poison(PoisonKind kind, bool e4m3, uint32_t choice) {
  const uint32_t large = (e4m3 ? 0x7Bu : 0x78u) + choice % 4, infinite = e4m3 ? large : 0x7Cu;
  switch (kind) {
    case PoisonKind::kNotANumber: return choice % 2 == 0 ? 0x7Fu : 0xFFu;
    case PoisonKind::kLarge: return large;
    case PoisonKind::kInfinite: return infinite;
    case PoisonKind::kSmall: return e4m3 ? 0x01u : 0x14u + choice % 4;
    case PoisonKind::kMinusLarge: return 0x80u | large;
    case PoisonKind::kMinusInfinite: return 0x80u | infinite;
  }
  return large;
}

// A 32-bit word that, written again and again, gives elements of this dtype that are of the kind:
//   kNotANumber     floats: NaN. Whole numbers: absurd. Bools: 0xFF, which is neither 0 nor 1.
//   kLarge          near the largest that the dtype holds; bools: 1
//   kInfinite       floats of at most 32 bits; else as kLarge
//   kSmall          floats: 0.001 to 0.002. Whole numbers: 1 to 7, where one word or less is one.
// The kinds with Minus are the same below zero; bools: 0. `choice` takes one of many words.
inline uint32_t PoisonWord(PoisonKind kind, Dtype dtype, uint32_t choice) {
  const bool minus = kind == PoisonKind::kMinusLarge || kind == PoisonKind::kMinusInfinite;
  const bool infinite = kind == PoisonKind::kInfinite || kind == PoisonKind::kMinusInfinite;
  if (dtype == Dtype::kBool)
    return kind == PoisonKind::kNotANumber ? 0xFFFFFFFFu : minus ? 0 : 0x01010101u;
  if (IsFloat8(dtype))
    return 0x01010101u * Float8Poison(kind, dtype == Dtype::kFloat8E4m3fn, choice);
  const uint32_t sign = minus ? 0x8000u : 0;
  const auto twice = [](uint32_t half) { return half << 16 | half; };
  if (kind == PoisonKind::kNotANumber) {
    // Each half is a NaN as float16 and bfloat16, so the word is one as float32, and two of them
    // are one as float64: 900 words.
    const auto half = [](uint32_t drawn) {  // 0x7FF1..0x7FFF or 0xFFF1..0xFFFF
      return (drawn % 2 == 0 ? 0x7FF0u : 0xFFF0u) | (1 + drawn / 2 % 15);
    };
    return half(choice % 30) << 16 | half(choice / 30 % 30);
  }
  if (kind == PoisonKind::kSmall) {
    switch (dtype) {
      case Dtype::kFloat64: return twice(0x3F50u | choice % 16);
      case Dtype::kFloat32: return 0x3A800000u | choice % (1u << 23);
      case Dtype::kFloat16: return twice(0x1400u | choice % (1u << 10));
      case Dtype::kBFloat16: return twice(0x3A80u | choice % (1u << 7));
      case Dtype::kInt64:
      case Dtype::kUint64:
      case Dtype::kInt32:
      case Dtype::kUint32: return 1 + choice % 7;
      case Dtype::kInt16:
      case Dtype::kUint16: return twice(1 + choice % 7);
      default: return twice((1 + choice % 7) * 0x0101u);
    }
  }
  if (infinite && dtype == Dtype::kFloat32) return sign << 16 | 0x7F800000u;
  if (infinite && dtype == Dtype::kFloat16) return twice(sign | 0x7C00u);
  if (infinite && dtype == Dtype::kBFloat16) return twice(sign | 0x7F80u);
  // As a float of any width beyond all that a kernel computes, and finite.
  return twice(sign | 0x7B00u | (1 + choice % 255));
}

// What a runner fills shared memory with before its run number `run`: a word for all dtypes.
inline uint32_t SharedDirt(uint32_t run) {
  constexpr PoisonKind kKinds[] = {PoisonKind::kLarge, PoisonKind::kMinusLarge,
                                   PoisonKind::kNotANumber};
  return PoisonWord(kKinds[run % 3], Dtype::kFloat64, run);
}

inline ContentNumbers NumbersOf(const Content& content) {
  return {.seed = content.seed,
          .case_number = content.case_number,
          .tensor_number = content.tensor_number,
          .kind = static_cast<int>(content.init.kind),
          .unused = 0,
          .last_dim = content.last_dim,
          .bound = content.bound,
          .scale = content.init.scale,
          .low = content.init.low,
          .high = content.init.high,
          .value = content.init.value};
}

}  // namespace warpsmith
