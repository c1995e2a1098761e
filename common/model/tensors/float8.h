// Conversions of the two 8-bit floating-point formats. The host, the host device's cuda_fp8.h and
// the oracle's CUDA kernels all compile this text, so it includes nothing. It is pure.
#pragma once

#ifdef __CUDACC_RTC__
#define WARPSMITH_FLOAT8 __device__ __forceinline__
#else
#define WARPSMITH_FLOAT8 inline
#endif

namespace warpsmith {

// The code after kLargestCode is NaN in e4m3 and infinity in e5m2.
struct E4m3 {
  static constexpr int kMantissaBits = 3, kBias = 7;
  static constexpr unsigned int kLargestCode = 0x7E;  // 448
};
struct E5m2 {
  static constexpr int kMantissaBits = 2, kBias = 15;
  static constexpr unsigned int kLargestCode = 0x7B;  // 57344
};

// Rounds to the nearest number, ties to even. A value beyond the range, infinity included, becomes
// the largest finite number if `saturate`, and otherwise NaN in e4m3 and infinity in e5m2.
template <typename Format>
WARPSMITH_FLOAT8 unsigned char ToFloat8(double value, bool saturate = true) {
  using Word = unsigned long long;
  const Word bits = __builtin_bit_cast(Word, value), magnitude = bits << 1 >> 1;
  const Word sign = bits >> 63 << 7, implicit = Word{1} << 52;
  if (magnitude > Word{0x7FF} << 52) return static_cast<unsigned char>(sign | 0x7F);
  const int biased = static_cast<int>(magnitude >> 52) - 1023 + Format::kBias;
  const int exponent = biased < 1 ? 1 : biased;  // Subnormal numbers share the lowest exponent.
  const int shift = 52 - Format::kMantissaBits + exponent - biased;
  if (shift > 54) return static_cast<unsigned char>(sign);
  const Word significand = (magnitude & (implicit - 1)) | implicit;
  const Word rounded =
      (significand + (Word{1} << (shift - 1)) - 1 + (significand >> shift & 1)) >> shift;
  // The implicit bit, and a carry out of the mantissa, add to the exponent.
  const Word code = (static_cast<Word>(exponent - 1) << Format::kMantissaBits) + rounded;
  const Word beyond = Format::kLargestCode + (saturate ? 0 : 1);
  return static_cast<unsigned char>(sign | (code > Format::kLargestCode ? beyond : code));
}

template <typename Format>
WARPSMITH_FLOAT8 float FromFloat8(unsigned char bits) {
  const unsigned int code = bits & 0x7FU, sign = (bits & 0x80U) << 24;
  if (code > Format::kLargestCode)
    return __builtin_bit_cast(float, sign | (code == 0x7C ? 0x7F800000U : 0x7FC00000U));
  const unsigned int biased = code >> Format::kMantissaBits, exponent = biased < 1 ? 1 : biased;
  const unsigned int steps = code - ((exponent - 1) << Format::kMantissaBits);
  const unsigned int step = (exponent + 127 - Format::kBias - Format::kMantissaBits) << 23;
  return static_cast<float>(steps) * __builtin_bit_cast(float, sign | step);
}

}  // namespace warpsmith
