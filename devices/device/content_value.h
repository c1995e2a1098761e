// What an input's elements are, drawn at random: the same text for a CPU (g++) and for CUDA
// (NVRTC), so that a seed gives the same bits everywhere. It is made to be written as fast as
// memory takes it: a block of Philox4x32-10 (common/base/philox.h) gives a *pack* of elements, and
// a normal costs a look into a table and one multiplication and addition. Pure.
//
// Pack p of a tensor takes the block with counter = {p low, p high, tensor number, case number} and
// key = {seed low, seed high}. Normal and uniform numbers take as many of its bits as their type
// can show: two words in float64, half a word in float16 and bfloat16. Everything else takes a word
// w:
//   normal    scale * a standard normal (normal_table.h)
//   uniform   low + (high - low) * w / 2^32
//   integer   low + floor(w * (high - low + 1) / 2^32)
//   index     floor(w * bound / 2^32)
//   one_hot   1 where the column is floor(w * last_dim / 2^32), w = word (row) of the tensor
//   mask      1 where w / 2^32 < value
//   constant  value
//   bits      w, below the same word of the block whose pack number has its top bit set
// Compile without contraction of multiply-adds (-ffp-contract=off; NVRTC: --fmad=false).
#pragma once

#ifdef __CUDACC_RTC__
#define WARPSMITH_CONTENT __device__ __forceinline__
#else
#define WARPSMITH_CONTENT inline __attribute__((always_inline))
#endif

#include "common/base/philox.h"

namespace warpsmith {

// Content of devices/device/oracle_device.h, as plain numbers.
struct ContentNumbers {
  unsigned long long seed;
  unsigned int case_number;
  unsigned int tensor_number;
  int kind;  // static_cast<int>(InitKind)
  int unused;
  long long last_dim;
  long long bound;
  double scale, low, high, value;
};

constexpr int kNormalKind = 0, kUniformKind = 1, kIntegerKind = 2, kIndexKind = 3, kOneHotKind = 4,
              kMaskKind = 5, kConstantKind = 6, kBitsKind = 9;

// The standard normal as a function of its tail, in pieces that are straight lines
// (normal_table.h): `place` in [0.5, 2^31] is 2^32 times the tail's probability; a piece is what a
// float's exponent and the first five bits of its fraction tell apart. kNormalPieces values at 0,
// then as many slopes.
constexpr int kNormalPieces = 32 * 32 + 1;
WARPSMITH_CONTENT int NormalPiece(float place) {
  return (__builtin_bit_cast(int, place) >> 18) - (126 << 5);
}

WARPSMITH_CONTENT PhiloxWords DrawContent(const ContentNumbers& c, unsigned long long pack) {
  return Philox({static_cast<unsigned int>(pack), static_cast<unsigned int>(pack >> 32),
                 c.tensor_number, c.case_number},
                static_cast<unsigned int>(c.seed), static_cast<unsigned int>(c.seed >> 32));
}

WARPSMITH_CONTENT float StandardNormal(const float* table, unsigned int word) {
  const float place = static_cast<float>(static_cast<int>(word & 0x7FFFFFFFu)) + 0.5f;
  const int piece = NormalPiece(place);
  const float size = table[piece] + table[kNormalPieces + piece] * place;
  return word >> 31 != 0 ? -size : size;
}

WARPSMITH_CONTENT double StandardNormal(const float* table, unsigned int word, unsigned int more) {
  const double place = static_cast<int>(word & 0x7FFFFFFFu) + 0.5 + more * 0x1p-33;
  const int piece = NormalPiece(static_cast<float>(place));
  const double size = table[piece] + static_cast<double>(table[kNormalPieces + piece]) * place;
  return word >> 31 != 0 ? -size : size;
}

// A normal (kNormal) or uniform number from one word, or from two.
template <bool kNormal>
WARPSMITH_CONTENT float RealValue(const ContentNumbers& c, const float* table, unsigned int word) {
  if constexpr (kNormal) return static_cast<float>(c.scale) * StandardNormal(table, word);
  return static_cast<float>(c.low) +
         static_cast<float>(c.high - c.low) *
             (static_cast<float>(static_cast<int>(word >> 8)) * 0x1p-24f);
}
template <bool kNormal>
WARPSMITH_CONTENT double RealValue(const ContentNumbers& c, const float* table, unsigned int word,
                                   unsigned int more) {
  if constexpr (kNormal) return c.scale * StandardNormal(table, word, more);
  return c.low + (c.high - c.low) * (word * 0x1p-32 + (more >> 12) * 0x1p-52);
}

// The two numbers of 16 bits that one word gives: each half counts as the middle of the words that
// begin with it.
WARPSMITH_CONTENT unsigned int FirstHalf(unsigned int word) {
  return (word & 0xFFFF0000u) | 0x8000u;
}
WARPSMITH_CONTENT unsigned int SecondHalf(unsigned int word) { return word << 16 | 0x8000u; }

// A whole number in [0, range) from 32 random bits; up to range / 2^32 of bias. range <= 2^32.
WARPSMITH_CONTENT long long ScaleWord(unsigned int word, long long range) {
  return range <= 0 ? 0
                    : static_cast<long long>((static_cast<unsigned long long>(word) *
                                              static_cast<unsigned long long>(range)) >>
                                             32);
}

// The four numbers of pack `pack` of the kinds that draw whole numbers.
WARPSMITH_CONTENT void DrawWholes(const ContentNumbers& c, unsigned long long pack,
                                  long long* numbers) {
  if (c.kind == kOneHotKind) {
    const auto last_dim = static_cast<unsigned long long>(c.last_dim > 0 ? c.last_dim : 1);
#ifdef __CUDACC_RTC__
#pragma unroll 1
#endif
    for (int i = 0; i < 4; ++i) {
      const unsigned long long index = 4 * pack + static_cast<unsigned long long>(i);
      const unsigned long long row = index / last_dim;
      const PhiloxWords words = DrawContent(c, row / 4);
      const unsigned int w[4] = {words.w0, words.w1, words.w2, words.w3};
      numbers[i] = static_cast<long long>(index % last_dim) ==
                   ScaleWord(w[row % 4], static_cast<long long>(last_dim));
    }
    return;
  }
  const PhiloxWords words = DrawContent(c, pack);
  const unsigned int w[4] = {words.w0, words.w1, words.w2, words.w3};
  if (c.kind == kBitsKind) {
    const PhiloxWords more = DrawContent(c, pack | 1ull << 63);
    const unsigned long long high[4] = {more.w0, more.w1, more.w2, more.w3};
    for (int i = 0; i < 4; ++i) numbers[i] = static_cast<long long>(high[i] << 32 | w[i]);
    return;
  }
  const auto low = static_cast<long long>(c.low),
             range = static_cast<long long>(c.high - c.low) + 1;
  for (int i = 0; i < 4; ++i)
    numbers[i] = c.kind == kIntegerKind ? low + ScaleWord(w[i], range)
                 : c.kind == kIndexKind ? ScaleWord(w[i], c.bound)
                                        : w[i] * 0x1p-32 < c.value;
}

}  // namespace warpsmith
