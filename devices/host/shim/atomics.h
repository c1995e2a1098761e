// Host device: atomics. Those of a block or of the whole system are as strong as those of the
// device.
#pragma once

#include "half.h"

// The value before `next` was applied to it, which repeats until no other thread came between.
template <typename T, typename F>
__forceinline__ T warpsmith_update(T* p, F next) {
  using Word = std::conditional_t<sizeof(T) == 8, unsigned long,
                                  std::conditional_t<sizeof(T) == 4, unsigned int, unsigned short>>;
  Word* word = reinterpret_cast<Word*>(p);
  Word old = __atomic_load_n(word, __ATOMIC_RELAXED);
  for (;;) {
    T value;
    __builtin_memcpy(&value, &old, sizeof(T));
    const T wanted = next(value);
    Word bits;
    __builtin_memcpy(&bits, &wanted, sizeof(T));
    if (__atomic_compare_exchange_n(word, &old, bits, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
      return value;
  }
}

#define WARPSMITH_ATOMIC(name, type, ...)                                          \
  inline type atomic##name(type* p, type v) {                                      \
    warpsmith_check_alignment(p, sizeof(type), warpsmith_atomic);                  \
    return __VA_ARGS__;                                                            \
  }                                                                                \
  inline type atomic##name##_block(type* p, type v) { return atomic##name(p, v); } \
  inline type atomic##name##_system(type* p, type v) { return atomic##name(p, v); }
#define WARPSMITH_ATOMIC_EXCHANGES(type)                                                     \
  WARPSMITH_ATOMIC(Exch, type, __atomic_exchange_n(p, v, __ATOMIC_RELAXED))                  \
  inline type atomicCAS(type* p, type expected, type v) {                                    \
    warpsmith_check_alignment(p, sizeof(type), warpsmith_atomic);                            \
    __atomic_compare_exchange_n(p, &expected, v, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED); \
    return expected;                                                                         \
  }                                                                                          \
  inline type atomicCAS_block(type* p, type expected, type v) {                              \
    return atomicCAS(p, expected, v);                                                        \
  }                                                                                          \
  inline type atomicCAS_system(type* p, type expected, type v) { return atomicCAS(p, expected, v); }
#define WARPSMITH_ATOMIC_LIMITS_AND_BITS(type)                                                  \
  WARPSMITH_ATOMIC(Min, type, warpsmith_update(p, [v](type old) { return old < v ? old : v; })) \
  WARPSMITH_ATOMIC(Max, type, warpsmith_update(p, [v](type old) { return old > v ? old : v; })) \
  WARPSMITH_ATOMIC(And, type, __atomic_fetch_and(p, v, __ATOMIC_RELAXED))                       \
  WARPSMITH_ATOMIC(Or, type, __atomic_fetch_or(p, v, __ATOMIC_RELAXED))                         \
  WARPSMITH_ATOMIC(Xor, type, __atomic_fetch_xor(p, v, __ATOMIC_RELAXED))
#define WARPSMITH_ATOMIC_SUM(type) \
  WARPSMITH_ATOMIC(Add, type, warpsmith_update(p, [v](type old) { return type(old + v); }))

WARPSMITH_ATOMIC(Add, int, __atomic_fetch_add(p, v, __ATOMIC_RELAXED));
WARPSMITH_ATOMIC(Add, unsigned int, __atomic_fetch_add(p, v, __ATOMIC_RELAXED));
WARPSMITH_ATOMIC(Add, unsigned long long, __atomic_fetch_add(p, v, __ATOMIC_RELAXED));
WARPSMITH_ATOMIC(Sub, int, __atomic_fetch_sub(p, v, __ATOMIC_RELAXED));
WARPSMITH_ATOMIC(Sub, unsigned int, __atomic_fetch_sub(p, v, __ATOMIC_RELAXED));
WARPSMITH_ATOMIC_EXCHANGES(int);
WARPSMITH_ATOMIC_EXCHANGES(unsigned int);
WARPSMITH_ATOMIC_EXCHANGES(unsigned long long);
WARPSMITH_ATOMIC(Exch, float, warpsmith_update(p, [v](float) { return v; }));
WARPSMITH_ATOMIC_LIMITS_AND_BITS(int);
WARPSMITH_ATOMIC_LIMITS_AND_BITS(unsigned int);
WARPSMITH_ATOMIC_LIMITS_AND_BITS(long long);
WARPSMITH_ATOMIC_LIMITS_AND_BITS(unsigned long long);
WARPSMITH_ATOMIC_SUM(float);
WARPSMITH_ATOMIC_SUM(double);
WARPSMITH_ATOMIC_SUM(__half);
WARPSMITH_ATOMIC_SUM(__nv_bfloat16);
WARPSMITH_ATOMIC_SUM(__half2);
WARPSMITH_ATOMIC_SUM(__nv_bfloat162);
WARPSMITH_ATOMIC(Inc, unsigned int,
                 warpsmith_update(p, [v](unsigned int old) { return old >= v ? 0 : old + 1; }));
WARPSMITH_ATOMIC(Dec, unsigned int, warpsmith_update(p, [v](unsigned int old) {
                   return old == 0 || old > v ? v : old - 1;
                 }));
inline unsigned short atomicCAS(unsigned short* p, unsigned short expected, unsigned short v) {
  warpsmith_check_alignment(p, sizeof(v), warpsmith_atomic);
  __atomic_compare_exchange_n(p, &expected, v, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
  return expected;
}

// Of vectors each number for itself, as on a GPU.
#define WARPSMITH_ATOMIC_VECTOR(name, ...) WARPSMITH_ATOMIC(Add, name, name{__VA_ARGS__})
WARPSMITH_ATOMIC_VECTOR(float2, atomicAdd(&p->x, v.x), atomicAdd(&p->y, v.y));
WARPSMITH_ATOMIC_VECTOR(float4, atomicAdd(&p->x, v.x), atomicAdd(&p->y, v.y), atomicAdd(&p->z, v.z),
                        atomicAdd(&p->w, v.w));
