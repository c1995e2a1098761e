// What every candidate finds without an include, on every device: plain CUDA C++20 that NVRTC
// compiles for a GPU and g++ for the host device (which defines WARPSMITH_HOST_DEVICE). It comes
// before the candidate's text.
//
// Every function yields to the author's own of the same name and arguments: its trailing, always
// empty parameter pack makes it the worse match. `vec`, the one type, may not be defined again.
#pragma once

#include <cuda_bf16.h>
#include <cuda_fp16.h>

// ---- where a thread is

// ceil_div(7, 4) == 2. Not for negative numbers.
template <typename A, typename B, typename... Yield>
__host__ __device__ constexpr auto ceil_div(A a, B b, Yield...) -> decltype(a / b) {
  return (a + b - 1) / b;
}

// The thread's place in its block, x fastest.
template <typename... Yield>
__device__ __forceinline__ unsigned thread_rank(Yield...) {
  return threadIdx.x + blockDim.x * (threadIdx.y + blockDim.y * threadIdx.z);
}

// Threads in a block.
template <typename... Yield>
__device__ __forceinline__ unsigned thread_count(Yield...) {
  return blockDim.x * blockDim.y * blockDim.z;
}

template <typename... Yield>
__device__ __forceinline__ unsigned lane_id(Yield...) { return thread_rank() % 32u; }

template <typename... Yield>
__device__ __forceinline__ unsigned warp_id(Yield...) { return thread_rank() / 32u; }

// ---- numbers

// Any element type as a float: to_float(__nv_bfloat16), to_float(__half), to_float(int) ...
template <typename T, typename... Yield>
__device__ __forceinline__ float to_float(T value, Yield...) { return static_cast<float>(value); }
template <typename... Yield>
__device__ __forceinline__ float to_float(__half value, Yield...) { return __half2float(value); }
template <typename... Yield>
__device__ __forceinline__ float to_float(__nv_bfloat16 value, Yield...) {
  return __bfloat162float(value);
}

// A half or bfloat16 with a number of another type is a float, or a double beside one: CUDA itself
// leaves open which is meant, and refuses x * 2.0f.
template <typename T>
inline constexpr bool warpsmith_narrow = false;
#ifndef __CUDA_NO_HALF_OPERATORS__
template <>
inline constexpr bool warpsmith_narrow<__half> = true;
#endif
#ifndef __CUDA_NO_BFLOAT16_CONVERSIONS__
template <>
inline constexpr bool warpsmith_narrow<__nv_bfloat16> = true;
#endif
template <typename T>
__device__ __forceinline__ T warpsmith_widened(T x) { return x; }
__device__ __forceinline__ float warpsmith_widened(__half x) { return __half2float(x); }
__device__ __forceinline__ float warpsmith_widened(__nv_bfloat16 x) { return __bfloat162float(x); }
#define WARPSMITH_MIXED(op)                                                                     \
  template <typename A, typename B,                                                             \
            typename = std::enable_if_t<(warpsmith_narrow<A> && std::is_arithmetic_v<B>) ||     \
                                        (std::is_arithmetic_v<A> && warpsmith_narrow<B>)>>      \
  __device__ __forceinline__ auto operator op(A a, B b) {                                       \
    return warpsmith_widened(a) op warpsmith_widened(b);                                        \
  }
WARPSMITH_MIXED(+)
WARPSMITH_MIXED(-)
WARPSMITH_MIXED(*)
WARPSMITH_MIXED(/)
WARPSMITH_MIXED(<)
WARPSMITH_MIXED(>)
WARPSMITH_MIXED(<=)
WARPSMITH_MIXED(>=)
WARPSMITH_MIXED(==)
WARPSMITH_MIXED(!=)
#undef WARPSMITH_MIXED

template <typename T>
struct warpsmith_from_float {
  static __device__ __forceinline__ T convert(float value) { return static_cast<T>(value); }
};
template <>
struct warpsmith_from_float<__half> {
  static __device__ __forceinline__ __half convert(float value) { return __float2half_rn(value); }
};
template <>
struct warpsmith_from_float<__nv_bfloat16> {
  static __device__ __forceinline__ __nv_bfloat16 convert(float value) {
    return __float2bfloat16_rn(value);
  }
};

// A float as an element type, rounded to nearest even: from_float<__nv_bfloat16>(x).
template <typename T, typename... Yield>
__device__ __forceinline__ T from_float(float value, Yield...) {
  return warpsmith_from_float<T>::convert(value);
}

// Quicker and less exact than tanhf and expf: about 2^-11 relative on a GPU. On the host device,
// they equal tanhf and expf.
template <typename... Yield>
__device__ __forceinline__ float fast_tanh(float x, Yield...) {
#ifdef WARPSMITH_HOST_DEVICE
  return __tanhf(x);
#else
  float y;
  asm("tanh.approx.f32 %0, %1;" : "=f"(y) : "f"(x));
  return y;
#endif
}
// fast_exp<true> flushes a subnormal result to zero, which saves a GPU three of five instructions.
template <bool FlushToZero = false, typename... Yield>
__device__ __forceinline__ float fast_exp(float x, Yield...) {
  if constexpr (FlushToZero) {
#ifdef WARPSMITH_HOST_DEVICE
    const float y = __expf(x);
    return y < 0x1p-126f ? 0.0f : y;
#else
    float y;
    asm("ex2.approx.ftz.f32 %0, %1;" : "=f"(y) : "f"(x * 1.44269504f));
    return y;
#endif
  } else {
    return __expf(x);
  }
}

// Neither device has faster forms of these functions.
template <typename... Yield>
__device__ __forceinline__ float fast_expm1(float x, Yield...) { return expm1f(x); }
template <typename... Yield>
__device__ __forceinline__ float fast_log1p(float x, Yield...) { return log1pf(x); }
template <typename... Yield>
__device__ __forceinline__ float fast_erf(float x, Yield...) { return erff(x); }

// std::numeric_limits of the half types, beside those of all others. By a template, of which only
// what a text uses costs time to compile.
template <typename T, unsigned short Min, unsigned short Max, unsigned short Epsilon,
          unsigned short Infinity>
struct warpsmith_half_limits {
  static constexpr bool is_specialized = true, is_integer = false;
  static constexpr bool has_infinity = true, has_quiet_NaN = true;
  template <unsigned short Bits>
  static __device__ constexpr T of() { return __builtin_bit_cast(T, Bits); }
  static __device__ constexpr T min() { return of<Min>(); }
  static __device__ constexpr T lowest() { return of<Max | 0x8000>(); }
  static __device__ constexpr T max() { return of<Max>(); }
  static __device__ constexpr T epsilon() { return of<Epsilon>(); }
  static __device__ constexpr T infinity() { return of<Infinity>(); }
  static __device__ constexpr T quiet_NaN() { return of<0x7fff>(); }
};
template <>
struct std::numeric_limits<__half>
    : warpsmith_half_limits<__half, 0x0400, 0x7bff, 0x1400, 0x7c00> {};
template <>
struct std::numeric_limits<__nv_bfloat16>
    : warpsmith_half_limits<__nv_bfloat16, 0x0080, 0x7f7f, 0x3c00, 0x7f80> {};

// ---- reductions over a warp and over a block

struct warpsmith_sum {
  template <typename T>
  __device__ __forceinline__ T operator()(T a, T b) const { return a + b; }
};
struct warpsmith_max {
  template <typename T>
  __device__ __forceinline__ T operator()(T a, T b) const { return a > b ? a : b; }
};
struct warpsmith_min {
  template <typename T>
  __device__ __forceinline__ T operator()(T a, T b) const { return a < b ? a : b; }
};

// Combines the values of `Width` neighbouring lanes (a power of two, at most 32); every lane gets
// the result. All 32 lanes of the warp must call it. `op` is associative and commutative.
template <int Width = 32, typename T, typename Op, typename... Yield>
__device__ __forceinline__ T warp_reduce(T value, Op op, Yield...) {
#pragma unroll
  for (int offset = Width / 2; offset > 0; offset /= 2)
    value = op(value, __shfl_xor_sync(0xffffffffu, value, offset));
  return value;
}
template <int Width = 32, typename T, typename... Yield>
__device__ __forceinline__ T warp_reduce_sum(T value, Yield...) {
  return warp_reduce<Width>(value, warpsmith_sum());
}
template <int Width = 32, typename T, typename... Yield>
__device__ __forceinline__ T warp_reduce_max(T value, Yield...) {
  return warp_reduce<Width>(value, warpsmith_max());
}
template <int Width = 32, typename T, typename... Yield>
__device__ __forceinline__ T warp_reduce_min(T value, Yield...) {
  return warp_reduce<Width>(value, warpsmith_min());
}

// Combines the values of all threads of a block of any shape and size; every thread gets the
// result. All threads must call it; it ends with a barrier, so that calls may follow one another.
// `Threads`, when given, must be the block's size and spares the general case:
// block_reduce_sum<256>(x).
template <int Threads = 0, typename T, typename Op, typename... Yield>
__device__ __forceinline__ T block_reduce(T value, Op op, Yield...) {
  __shared__ T partial[32];
  const unsigned threads = Threads > 0 ? Threads : thread_count();
  const unsigned warps = (threads + 31) / 32;
  const unsigned lane = lane_id(), warp = warp_id();
  const unsigned lanes = warp + 1 < warps ? 32u : threads - 32 * (warps - 1);
  const unsigned mask = lanes == 32 ? 0xffffffffu : (1u << lanes) - 1;
#pragma unroll
  for (unsigned offset = 16; offset > 0; offset /= 2) {
    const T other = __shfl_down_sync(mask, value, offset);
    if (lane + offset < lanes) value = op(value, other);
  }
  if (lane == 0) partial[warp] = value;
  __syncthreads();
  value = partial[0];
  for (unsigned i = 1; i < warps; ++i) value = op(value, partial[i]);
  __syncthreads();
  return value;
}
template <int Threads = 0, typename T, typename... Yield>
__device__ __forceinline__ T block_reduce_sum(T value, Yield...) {
  return block_reduce<Threads>(value, warpsmith_sum());
}
template <int Threads = 0, typename T, typename... Yield>
__device__ __forceinline__ T block_reduce_max(T value, Yield...) {
  return block_reduce<Threads>(value, warpsmith_max());
}
template <int Threads = 0, typename T, typename... Yield>
__device__ __forceinline__ T block_reduce_min(T value, Yield...) {
  return block_reduce<Threads>(value, warpsmith_min());
}

// ---- N elements at a time

// N elements of type T (N a power of two) in registers; as aligned as one load of them needs, at
// most 16 bytes. Index it with constants, in unrolled loops.
template <typename T, int N>
struct alignas(sizeof(T) * N < 16 ? sizeof(T) * N : 16) vec {
  T data[N];
  __device__ __forceinline__ T& operator[](int i) { return data[i]; }
  __device__ __forceinline__ const T& operator[](int i) const { return data[i]; }
};

// The widest word that moves `Bytes` bytes in one go.
template <int Bytes>
struct warpsmith_word { using type = uint4; };
template <>
struct warpsmith_word<8> { using type = uint2; };
template <>
struct warpsmith_word<4> { using type = unsigned int; };
template <>
struct warpsmith_word<2> { using type = unsigned short; };
template <>
struct warpsmith_word<1> { using type = unsigned char; };

// load_vec<N>(p): N elements from p, which must be aligned to min(N * sizeof(T), 16) bytes, in
// loads as wide as possible; load_cs(p): one element. The suffix says how it is cached:
//   load_vec  as usual (ld.global)         load_cg  in L2 only
//   load_nc   through the read-only path   load_cs  evict first: likely used once
//   store_vec as usual (write back)        store_cs evict first     store_cg  in L2 only
// The host device copies all of it at once: words stored one by one and then read back as one
// vector would stall the CPU.
#ifdef WARPSMITH_HOST_DEVICE
#define WARPSMITH_MOVE(to, from, kind, one_word)                     \
  warpsmith_check_alignment(p, sizeof(word), kind);                  \
  __builtin_memcpy(__builtin_assume_aligned((to), sizeof(word)),     \
                   __builtin_assume_aligned((from), sizeof(word)),   \
                   static_cast<unsigned long>(bytes))
#else
#define WARPSMITH_MOVE(to, from, kind, one_word)                                       \
  _Pragma("unroll") for (int i = 0; i < bytes / static_cast<int>(sizeof(word)); ++i) { \
    one_word;                                                                          \
  }
#endif
#define WARPSMITH_LOAD(name, load)                                                   \
  template <int N, typename T, typename... Yield>                                    \
  __device__ __forceinline__ vec<T, N> name(const T* p, Yield...) {                  \
    constexpr int bytes = static_cast<int>(sizeof(vec<T, N>));                       \
    using word = typename warpsmith_word<(bytes < 16 ? bytes : 16)>::type;           \
    vec<T, N> result;                                                                \
    WARPSMITH_MOVE(&result, p, warpsmith_read,                                       \
                   reinterpret_cast<word*>(&result)[i] =                             \
                       load(reinterpret_cast<const word*>(p) + i));                  \
    return result;                                                                   \
  }                                                                                  \
  template <typename T, typename... Yield>                                           \
  __device__ __forceinline__ T name(const T* p, Yield...) {                          \
    return name<1>(p).data[0];                                                       \
  }
#define WARPSMITH_STORE(name, store)                                                 \
  template <int N, typename T, typename... Yield>                                    \
  __device__ __forceinline__ void name(T* p, const vec<T, N>& value, Yield...) {     \
    constexpr int bytes = static_cast<int>(sizeof(vec<T, N>));                       \
    using word = typename warpsmith_word<(bytes < 16 ? bytes : 16)>::type;           \
    WARPSMITH_MOVE(p, &value, warpsmith_write,                                       \
                   store(reinterpret_cast<word*>(p) + i,                             \
                         reinterpret_cast<const word*>(&value)[i]));                 \
  }                                                                                  \
  template <typename T, typename... Yield>                                           \
  __device__ __forceinline__ void name(T* p, T value, Yield...) {                    \
    vec<T, 1> one;                                                                   \
    one.data[0] = value;                                                             \
    name(p, one);                                                                    \
  }

template <typename W>
__device__ __forceinline__ W warpsmith_load_plain(const W* p) { return *p; }
template <typename W>
__device__ __forceinline__ void warpsmith_store_plain(W* p, W value) { *p = value; }

WARPSMITH_LOAD(load_vec, warpsmith_load_plain)
WARPSMITH_LOAD(load_nc, __ldg)
WARPSMITH_LOAD(load_cg, __ldcg)
WARPSMITH_LOAD(load_cs, __ldcs)
WARPSMITH_STORE(store_vec, warpsmith_store_plain)
WARPSMITH_STORE(store_cg, __stcg)
WARPSMITH_STORE(store_cs, __stcs)

#undef WARPSMITH_MOVE
#undef WARPSMITH_LOAD
#undef WARPSMITH_STORE

// ---- copies to shared memory that nobody waits for (cp.async)

// Begins to copy N elements, together 4, 8 or 16 bytes and aligned to as many, from global to
// shared memory; zeros instead where `valid` is false, and then `from` is not read. The thread's
// copies up to a copy_async_commit() are a group; copy_async_wait<Pending>() waits until all but
// the newest `Pending` groups are there, and __syncthreads() shows them to the other threads.
template <int N = 1, typename T, typename... Yield>
__device__ __forceinline__ void copy_async(T* shared, const T* from, bool valid = true, Yield...) {
  constexpr int bytes = static_cast<int>(sizeof(T)) * N;
  static_assert(bytes == 4 || bytes == 8 || bytes == 16, "copy_async takes 4, 8 or 16 bytes");
#ifdef WARPSMITH_HOST_DEVICE
  warpsmith_check_alignment(shared, bytes, warpsmith_write);
  if (valid) warpsmith_check_alignment(from, bytes, warpsmith_read);
  warpsmith_copy copy{shared, bytes, {}};
  if (valid) __builtin_memcpy(copy.data, from, bytes);
  if (warpsmith_begin_copy(&copy)) __builtin_memset(copy.data, 0xff, bytes);  // NaN until the wait
  __builtin_memcpy(shared, copy.data, bytes);
#else
  const unsigned to = static_cast<unsigned>(__cvta_generic_to_shared(shared));
  const int read = valid ? bytes : 0;
  if constexpr (bytes == 16)
    asm volatile("cp.async.cg.shared.global [%0], [%1], 16, %2;"
                 :: "r"(to), "l"(from), "r"(read) : "memory");
  else
    asm volatile("cp.async.ca.shared.global [%0], [%1], %2, %3;"
                 :: "r"(to), "l"(from), "n"(bytes), "r"(read) : "memory");
#endif
}
template <typename... Yield>
__device__ __forceinline__ void copy_async_commit(Yield...) {
#ifdef WARPSMITH_HOST_DEVICE
  warpsmith_commit_copies();
#else
  asm volatile("cp.async.commit_group;" ::: "memory");
#endif
}
template <int Pending = 0, typename... Yield>
__device__ __forceinline__ void copy_async_wait(Yield...) {
#ifdef WARPSMITH_HOST_DEVICE
  while (const warpsmith_copy* copy = warpsmith_finish_copy(Pending))
    for (unsigned at = 0; at < copy->bytes; at += 4)
      __builtin_memcpy(static_cast<char*>(copy->to) + at, copy->data + at, 4);
#else
  asm volatile("cp.async.wait_group %0;" :: "n"(Pending) : "memory");
#endif
}
