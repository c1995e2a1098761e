// Host device: CUDA's integer intrinsics that few kernels use, among them the SIMD ones, which work
// on the two halves or the four bytes of a word.
#pragma once

#include "math.h"

inline int __sad(int a, int b, unsigned int c) {
  const long long difference = static_cast<long long>(a) - b;
  return static_cast<int>(c + static_cast<unsigned int>(difference < 0 ? -difference : difference));
}
inline unsigned int __usad(unsigned int a, unsigned int b, unsigned int c) {
  return c + (a > b ? a - b : b - a);
}
// Averages without overflow; the r rounds up.
inline int __hadd(int a, int b) { return static_cast<int>((static_cast<long long>(a) + b) >> 1); }
inline int __rhadd(int a, int b) {
  return static_cast<int>((static_cast<long long>(a) + b + 1) >> 1);
}
inline unsigned int __uhadd(unsigned int a, unsigned int b) {
  return static_cast<unsigned int>((static_cast<unsigned long long>(a) + b) >> 1);
}
inline unsigned int __urhadd(unsigned int a, unsigned int b) {
  return static_cast<unsigned int>((static_cast<unsigned long long>(a) + b + 1) >> 1);
}
inline long long __mul64hi(long long a, long long b) {
  return static_cast<long long>(static_cast<__int128>(a) * b >> 64);
}
inline unsigned long long __brevll(unsigned long long x) {
  return static_cast<unsigned long long>(__brev(static_cast<unsigned int>(x))) << 32 |
         __brev(static_cast<unsigned int>(x >> 32));
}
inline unsigned int __funnelshift_lc(unsigned int low, unsigned int high, unsigned int shift) {
  return shift >= 32 ? low : __funnelshift_l(low, high, shift);
}
inline unsigned int __funnelshift_rc(unsigned int low, unsigned int high, unsigned int shift) {
  return shift >= 32 ? high : __funnelshift_r(low, high, shift);
}
inline unsigned short __nv_bswap16(unsigned short x) { return __builtin_bswap16(x); }
inline unsigned int __nv_bswap32(unsigned int x) { return __builtin_bswap32(x); }
inline unsigned long long __nv_bswap64(unsigned long long x) { return __builtin_bswap64(x); }

// The place of the offset-th set bit of `mask` from `base` on (upwards), or before (downwards).
inline unsigned int __fns(unsigned int mask, unsigned int base, int offset) {
  if (offset == 0) return mask >> (base & 31) & 1 ? base : 0xffffffffu;
  const int step = offset > 0 ? 1 : -1;
  int left = offset * step;
  for (int at = static_cast<int>(base); at >= 0 && at < 32; at += step)
    if (mask >> at & 1 && --left == 0) return static_cast<unsigned int>(at);
  return 0xffffffffu;
}

// Two halves of a with the lower or the upper two bytes of b.
template <typename Half, typename Byte, typename Sum>
inline Sum warpsmith_dp2a(unsigned int a, unsigned int b, Sum sum) {
  for (int i = 0; i < 2; ++i)
    sum += static_cast<Sum>(static_cast<Half>(a >> 16 * i)) *
           static_cast<Sum>(static_cast<Byte>(b >> 8 * i));
  return sum;
}
inline int __dp2a_lo(int a, int b, int c) {
  return warpsmith_dp2a<short, signed char>(static_cast<unsigned int>(a),
                                            static_cast<unsigned int>(b), c);
}
inline int __dp2a_hi(int a, int b, int c) {
  return __dp2a_lo(a, static_cast<int>(static_cast<unsigned int>(b) >> 16), c);
}
inline unsigned int __dp2a_lo(unsigned int a, unsigned int b, unsigned int c) {
  return warpsmith_dp2a<unsigned short, unsigned char>(a, b, c);
}
inline unsigned int __dp2a_hi(unsigned int a, unsigned int b, unsigned int c) {
  return __dp2a_lo(a, b >> 16, c);
}
template <typename Word, typename Lanes>
inline Word warpsmith_word_of(Lanes lanes) {
  Word word;
  static_assert(sizeof(Word) == sizeof(Lanes), "the lanes fill a word");
  __builtin_memcpy(&word, &lanes, sizeof(Word));
  return word;
}
inline int __dp2a_lo(short2 a, char4 b, int c) {
  return __dp2a_lo(warpsmith_word_of<int>(a), warpsmith_word_of<int>(b), c);
}
inline int __dp2a_hi(short2 a, char4 b, int c) {
  return __dp2a_hi(warpsmith_word_of<int>(a), warpsmith_word_of<int>(b), c);
}
inline unsigned int __dp2a_lo(ushort2 a, uchar4 b, unsigned int c) {
  return __dp2a_lo(warpsmith_word_of<unsigned int>(a), warpsmith_word_of<unsigned int>(b), c);
}
inline unsigned int __dp2a_hi(ushort2 a, uchar4 b, unsigned int c) {
  return __dp2a_hi(warpsmith_word_of<unsigned int>(a), warpsmith_word_of<unsigned int>(b), c);
}

// ---- SIMD

// f(x, y, z) of each lane, cut to the lane's width.
template <typename Lane, typename F>
inline unsigned int warpsmith_each_lane(F f, unsigned int a, unsigned int b, unsigned int c = 0) {
  constexpr int bits = 8 * sizeof(Lane);
  unsigned int result = 0;
  for (int at = 0; at < 32; at += bits) {
    const int lane =
        f(static_cast<Lane>(a >> at), static_cast<Lane>(b >> at), static_cast<Lane>(c >> at));
    result |= (static_cast<unsigned int>(lane) & (0xffffffffu >> (32 - bits))) << at;
  }
  return result;
}
template <typename Lane, typename F>
inline unsigned int warpsmith_sum_of_lanes(F f, unsigned int a, unsigned int b) {
  unsigned int sum = 0;
  for (int at = 0; at < 32; at += 8 * static_cast<int>(sizeof(Lane)))
    sum += static_cast<unsigned int>(f(static_cast<Lane>(a >> at), static_cast<Lane>(b >> at)));
  return sum;
}
template <typename Lane>
inline int warpsmith_saturated(int x) {
  constexpr int low = std::numeric_limits<Lane>::min(), high = std::numeric_limits<Lane>::max();
  return x < low ? low : x > high ? high : x;
}

// __v<name>2 and __v<name>4; `lane` is signed or unsigned, x and y its lanes as whole numbers.
#define WARPSMITH_SIMD1(name, ...)                                                              \
  inline unsigned int __v##name##2(unsigned int a) {                                            \
    using Lane = short;                                                                         \
    return warpsmith_each_lane<Lane>([](int x, int, int) -> int { return __VA_ARGS__; }, a, 0); \
  }                                                                                             \
  inline unsigned int __v##name##4(unsigned int a) {                                            \
    using Lane = signed char;                                                                   \
    return warpsmith_each_lane<Lane>([](int x, int, int) -> int { return __VA_ARGS__; }, a, 0); \
  }
#define WARPSMITH_SIMD2(name, lane, ...)                                                          \
  inline unsigned int __v##name##2(unsigned int a, unsigned int b) {                              \
    using Lane = lane short;                                                                      \
    return warpsmith_each_lane<Lane>([](int x, int y, int) -> int { return __VA_ARGS__; }, a, b); \
  }                                                                                               \
  inline unsigned int __v##name##4(unsigned int a, unsigned int b) {                              \
    using Lane = lane char;                                                                       \
    return warpsmith_each_lane<Lane>([](int x, int y, int) -> int { return __VA_ARGS__; }, a, b); \
  }
#define WARPSMITH_SIMD_SUM(name, lane)                                                        \
  inline unsigned int __v##name##2(unsigned int a, unsigned int b) {                          \
    return warpsmith_sum_of_lanes<lane short>([](int x, int y) { return abs(x - y); }, a, b); \
  }                                                                                           \
  inline unsigned int __v##name##4(unsigned int a, unsigned int b) {                          \
    return warpsmith_sum_of_lanes<lane char>([](int x, int y) { return abs(x - y); }, a, b);  \
  }
// A comparison as a mask of the lane (cmp) and as 0 or 1 (set).
#define WARPSMITH_SIMD_COMPARE(name, lane, compare)      \
  WARPSMITH_SIMD2(cmp##name, lane, x compare y ? -1 : 0) \
  WARPSMITH_SIMD2(set##name, lane, x compare y ? 1 : 0)

WARPSMITH_SIMD1(abs, abs(x));
WARPSMITH_SIMD1(absss, warpsmith_saturated<Lane>(abs(x)));
WARPSMITH_SIMD1(neg, -x);
WARPSMITH_SIMD1(negss, warpsmith_saturated<Lane>(-x));
WARPSMITH_SIMD2(add, unsigned, x + y);
WARPSMITH_SIMD2(addss, signed, warpsmith_saturated<Lane>(x + y));
WARPSMITH_SIMD2(addus, unsigned, warpsmith_saturated<Lane>(x + y));
WARPSMITH_SIMD2(sub, unsigned, x - y);
WARPSMITH_SIMD2(subss, signed, warpsmith_saturated<Lane>(x - y));
WARPSMITH_SIMD2(subus, unsigned, warpsmith_saturated<Lane>(x - y));
WARPSMITH_SIMD2(avgs, signed, (x + y + (x + y >= 0)) >> 1);  // halves away from zero
WARPSMITH_SIMD2(avgu, unsigned, (x + y + 1) >> 1);
WARPSMITH_SIMD2(haddu, unsigned, (x + y) >> 1);
WARPSMITH_SIMD2(absdiffs, signed, abs(x - y));
WARPSMITH_SIMD2(absdiffu, unsigned, abs(x - y));
WARPSMITH_SIMD2(maxs, signed, x > y ? x : y);
WARPSMITH_SIMD2(maxu, unsigned, x > y ? x : y);
WARPSMITH_SIMD2(mins, signed, x < y ? x : y);
WARPSMITH_SIMD2(minu, unsigned, x < y ? x : y);
WARPSMITH_SIMD_SUM(sads, signed);
WARPSMITH_SIMD_SUM(sadu, unsigned);
WARPSMITH_SIMD_COMPARE(eq, unsigned, ==);
WARPSMITH_SIMD_COMPARE(ne, unsigned, !=);
WARPSMITH_SIMD_COMPARE(ges, signed, >=);
WARPSMITH_SIMD_COMPARE(geu, unsigned, >=);
WARPSMITH_SIMD_COMPARE(gts, signed, >);
WARPSMITH_SIMD_COMPARE(gtu, unsigned, >);
WARPSMITH_SIMD_COMPARE(les, signed, <=);
WARPSMITH_SIMD_COMPARE(leu, unsigned, <=);
WARPSMITH_SIMD_COMPARE(lts, signed, <);
WARPSMITH_SIMD_COMPARE(ltu, unsigned, <);

// ---- combined minima and maxima, of a word and of its halves; _relu: not below zero

#define WARPSMITH_COMBINED(name, word, suffix, lane, half_suffix, ...)                         \
  inline word name##_##suffix(word x, word y, word z) { return __VA_ARGS__; }                  \
  inline unsigned int name##_##half_suffix(unsigned int a, unsigned int b, unsigned int c) {   \
    return warpsmith_each_lane<lane short>(                                                    \
        [](lane short x, lane short y, lane short z) -> int { return __VA_ARGS__; }, a, b, c); \
  }
#define WARPSMITH_COMBINED_ALL(name, ...)                                   \
  WARPSMITH_COMBINED(name, int, s32, signed, s16x2, __VA_ARGS__)            \
  WARPSMITH_COMBINED(name, unsigned int, u32, unsigned, u16x2, __VA_ARGS__) \
  WARPSMITH_COMBINED(name, int, s32_relu, signed, s16x2_relu, max(__VA_ARGS__, 0))
WARPSMITH_COMBINED_ALL(__vimax3, max(max(x, y), z));
WARPSMITH_COMBINED_ALL(__vimin3, min(min(x, y), z));
WARPSMITH_COMBINED_ALL(__viaddmax, max(static_cast<decltype(x)>(x + y), z));
WARPSMITH_COMBINED_ALL(__viaddmin, min(static_cast<decltype(x)>(x + y), z));

#define WARPSMITH_CHOSEN(name, choose, compare)                                                    \
  inline int __vi##name##_s32_relu(int a, int b) { return max(choose(a, b), 0); }                  \
  inline unsigned int __vi##name##_s16x2_relu(unsigned int a, unsigned int b) {                    \
    return __vi##name##3_s16x2_relu(a, b, b);                                                      \
  }                                                                                                \
  inline int __vib##name##_s32(int a, int b, bool* first) {                                        \
    *first = a compare b;                                                                          \
    return choose(a, b);                                                                           \
  }                                                                                                \
  inline unsigned int __vib##name##_u32(unsigned int a, unsigned int b, bool* first) {             \
    *first = a compare b;                                                                          \
    return choose(a, b);                                                                           \
  }                                                                                                \
  inline unsigned int __vib##name##_s16x2(unsigned int a, unsigned int b, bool* high, bool* low) { \
    *high = static_cast<short>(a >> 16) compare static_cast<short>(b >> 16);                       \
    *low = static_cast<short>(a) compare static_cast<short>(b);                                    \
    return __v##name##s2(a, b);                                                                    \
  }                                                                                                \
  inline unsigned int __vib##name##_u16x2(unsigned int a, unsigned int b, bool* high, bool* low) { \
    *high = a >> 16 compare b >> 16;                                                               \
    *low = (a & 0xffffu) compare(b & 0xffffu);                                                     \
    return __v##name##u2(a, b);                                                                    \
  }
WARPSMITH_CHOSEN(max, max, >=);
WARPSMITH_CHOSEN(min, min, <=);
