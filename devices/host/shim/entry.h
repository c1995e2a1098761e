// Host device: how the runtime enters a candidate. It comes before the candidate's text, which
// could change it; after the text stand only tables of WARPSMITH_KERNEL and WARPSMITH_SIGNATURE.
#pragma once

#include "threads.h"

extern "C" {
void warpsmith_set_launch(const unsigned int* grid, const unsigned int* block) {
  gridDim = dim3(grid[0], grid[1], grid[2]);
  blockDim = dim3(block[0], block[1], block[2]);
}
void warpsmith_set_block(unsigned int x, unsigned int y, unsigned int z) {
  blockIdx = uint3{x, y, z};
}
void warpsmith_set_thread(unsigned int x, unsigned int y, unsigned int z) {
  threadIdx = uint3{x, y, z};
}
// Block and thread that run now, for the report of a fault.
void warpsmith_where(unsigned int* where) {
  where[0] = blockIdx.x;
  where[1] = blockIdx.y;
  where[2] = blockIdx.z;
  where[3] = threadIdx.x;
  where[4] = threadIdx.y;
  where[5] = threadIdx.z;
}
}

// In step with devices/device/parameter_code.h.
template <typename T>
struct warpsmith_parameter {
  static constexpr unsigned char code = __is_class(T) || __is_union(T) || __is_enum(T) ? 17 : 14;
};
template <typename T>
struct warpsmith_pointee {
  static constexpr unsigned char code = 14;
};
template <typename T>
struct warpsmith_parameter<T*> {
  static constexpr unsigned char code = 64 + warpsmith_pointee<std::remove_cv_t<T>>::code;
};
#define WARPSMITH_PARAMETER(type, number)         \
  template <>                                     \
  struct warpsmith_pointee<type> {                \
    static constexpr unsigned char code = number; \
  };                                              \
  template <>                                     \
  struct warpsmith_parameter<type> {              \
    static constexpr unsigned char code = number; \
  };
WARPSMITH_PARAMETER(char, 1);
WARPSMITH_PARAMETER(signed char, 1);
WARPSMITH_PARAMETER(unsigned char, 2);
WARPSMITH_PARAMETER(short, 3);
WARPSMITH_PARAMETER(unsigned short, 4);
WARPSMITH_PARAMETER(int, 5);
WARPSMITH_PARAMETER(unsigned int, 6);
WARPSMITH_PARAMETER(long, 7);
WARPSMITH_PARAMETER(long long, 7);
WARPSMITH_PARAMETER(unsigned long, 8);
WARPSMITH_PARAMETER(unsigned long long, 8);
WARPSMITH_PARAMETER(float, 9);
WARPSMITH_PARAMETER(double, 10);
WARPSMITH_PARAMETER(__half, 11);
WARPSMITH_PARAMETER(__nv_bfloat16, 12);
WARPSMITH_PARAMETER(bool, 13);
WARPSMITH_PARAMETER(struct __nv_fp8_e4m3, 15);  // fp8.h defines both.
WARPSMITH_PARAMETER(struct __nv_fp8_e5m2, 16);

// A kernel's parameters as the compiler reads them from the object: their number, a code for
// each, and the low and high byte of each size.
struct warpsmith_parameters {
  unsigned char count;
  unsigned char codes[64];
  unsigned char size_low[64];
  unsigned char size_high[64];
};

// Host code can fill this __constant__ or __device__ variable.
struct warpsmith_variable {
  void* address;
  unsigned long bytes;
};

struct warpsmith_kernel {
  void (*thread)(void* const* arguments);               // one thread, indices set
  void (*loop)(void* const* arguments, bool reversed);  // all threads of a block, one after another
  // Runs the first threads of the row at threadIdx.y and threadIdx.z, and returns their number.
  unsigned int (*vector)(void* const* arguments, unsigned int threads);
};

template <auto Kernel>
struct warpsmith_entry;
template <typename... P, void (*Kernel)(P...)>
struct warpsmith_entry<Kernel> {
  static_assert(sizeof...(P) <= 64, "a kernel has at most 64 parameters");
  template <size_t... I>
  struct places {};
  template <size_t N, size_t... I>
  struct count : count<N - 1, N - 1, I...> {};
  template <size_t... I>
  struct count<0, I...> {
    using type = places<I...>;
  };

  template <size_t... I>
  __forceinline__ static void call(void* const* arguments, places<I...>) {
    Kernel(*static_cast<std::remove_cv_t<P>*>(arguments[I])...);
  }
  __noinline__ static void warpsmith_thread(void* const* arguments) {
    call(arguments, typename count<sizeof...(P)>::type());
  }
  static void loop_with(bool reversed, P... values) {
    const dim3 block = blockDim;
    for (unsigned int k = 0; k < block.z; ++k)
      for (unsigned int j = 0; j < block.y; ++j)
        for (unsigned int i = 0; i < block.x; ++i) {
          threadIdx =
              reversed ? uint3{block.x - 1 - i, block.y - 1 - j, block.z - 1 - k} : uint3{i, j, k};
          // Keeps the store in place, so that a fault's report names the right thread.
          WARPSMITH_FENCE();
          Kernel(values...);
        }
  }
  template <size_t... I>
  static void unpack_and_loop(void* const* arguments, bool reversed, places<I...>) {
    loop_with(reversed, *static_cast<std::remove_cv_t<P>*>(arguments[I])...);
  }
  static void warpsmith_loop(void* const* arguments, bool reversed) {
    unpack_and_loop(arguments, reversed, typename count<sizeof...(P)>::type());
  }
#if __has_attribute(warpsmith_vectorize) && defined(__AVX2__)
  // The plugin replaces this body with a vector loop, or removes the call.
  __attribute__((warpsmith_vectorize, noipa)) static unsigned int warpsmith_vector(
      void* const* arguments, unsigned int) {
    call(arguments, typename count<sizeof...(P)>::type());
    return 0;
  }
#else
  static unsigned int warpsmith_vector(void* const*, unsigned int) { return 0; }
#endif
  static_assert((0 + ... + sizeof(P)) <= 4096, "a kernel's parameters take at most 4096 bytes");
  static constexpr warpsmith_parameters warpsmith_codes{sizeof...(P),
                                                        {warpsmith_parameter<P>::code...},
                                                        {sizeof(P) % 256 ...},
                                                        {sizeof(P) / 256 ...}};
};
template <typename... P, void (*Kernel)(P...) noexcept>
struct warpsmith_entry<Kernel> : warpsmith_entry<static_cast<void (*)(P...)>(Kernel)> {};

// warpsmith_kernels is the runtime's, warpsmith_signatures the compiler's.
#define WARPSMITH_KERNEL(...)                            \
  {                                                      \
    warpsmith_entry<(__VA_ARGS__)>::warpsmith_thread,    \
        warpsmith_entry<(__VA_ARGS__)>::warpsmith_loop,  \
        warpsmith_entry<(__VA_ARGS__)>::warpsmith_vector \
  }
#define WARPSMITH_VARIABLE(...) \
  { (void*)__builtin_addressof(__VA_ARGS__), sizeof(__VA_ARGS__) }
#define WARPSMITH_SIGNATURE(...) warpsmith_entry<(__VA_ARGS__)>::warpsmith_codes
// Where the compiler's plugin finds the kernel's __launch_bounds__.
#define WARPSMITH_BOUND(index, ...)                                    \
  extern "C" void warpsmith_bound_##index(void* const* arguments) {    \
    warpsmith_entry<(__VA_ARGS__)>::warpsmith_thread(arguments);       \
  }
