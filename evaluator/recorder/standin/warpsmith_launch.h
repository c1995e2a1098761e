// The macros that replace kernel bodies and <<<>>> in the host part. As under nvcc, a launch pushes
// its configuration and then calls the kernel's stub, so C++ resolves overloads, deduces template
// arguments and converts the arguments.
#pragma once

#include "driver_types.h"
#include "warpsmith_kernel.h"

extern "C" {
// Pushes the configuration of the next call of a stub, and returns false.
bool warpsmith_push_launch(dim3 grid, dim3 block, size_t shared_bytes = 0,
                           cudaStream_t stream = nullptr);
// Records a launch with the configuration that was pushed last.
void warpsmith_kernel_called(const WarpsmithKernel* kernel, const void* const* arguments);
// Registers the host's copy of a __constant__ or __device__ variable, and returns true.
bool warpsmith_register_variable(const char* name, const volatile void* address, size_t bytes);
}

template <typename T>
void WarpsmithClearPadding(void* bytes) {
  if constexpr (__is_class(T) && __is_trivially_copyable(T)) {
    alignas(T) char copy[sizeof(T)];
    __builtin_memcpy(copy, bytes, sizeof copy);
    __builtin_clear_padding(reinterpret_cast<T*>(copy));
    __builtin_memcpy(bytes, copy, sizeof copy);
  }
}

template <typename... Parameters>
struct WarpsmithParameters {
  static void ClearPadding(uint32_t parameter, void* bytes) {
    uint32_t index = 0;
    ((index++ == parameter ? WarpsmithClearPadding<Parameters>(bytes) : void()), ...);
  }

  static_assert(sizeof...(Parameters) <= WarpsmithKernel::kMaxParameters,
                "a kernel has at most 64 parameters");
  static constexpr WarpsmithKernel kRecord = {
      -1, -1, -1, -1, -1, sizeof...(Parameters), {sizeof(Parameters)...}, ClearPadding};
};

template <typename... Parameters>
WarpsmithParameters<Parameters...> WarpsmithParametersOf(const Parameters&...);

// The runtime also calls a stub without arguments to learn its record, so this function must take
// only their addresses.
template <typename... Parameters>
void WarpsmithKernelCalled(const WarpsmithKernel* kernel, const Parameters&... arguments) {
  const void* const addresses[] = {(const void*)__builtin_addressof(arguments)..., nullptr};
  warpsmith_kernel_called(kernel, addresses);
}

#define WARPSMITH_LAUNCH(...) ::warpsmith_push_launch(__VA_ARGS__) ? (void)0:

#define WARPSMITH_KERNEL_BODY(...)                             \
  static ::WarpsmithKernel warpsmith_kernel_record =           \
      decltype(::WarpsmithParametersOf(__VA_ARGS__))::kRecord; \
  ::WarpsmithKernelCalled(&warpsmith_kernel_record __VA_OPT__(, ) __VA_ARGS__)

#define WARPSMITH_PASTE_INNER(a, b) a##b
#define WARPSMITH_PASTE(a, b) WARPSMITH_PASTE_INNER(a, b)
#define WARPSMITH_VARIABLE(...)                                                     \
  static const bool WARPSMITH_PASTE(warpsmith_variable_, __COUNTER__) =             \
      ::warpsmith_register_variable(#__VA_ARGS__, __builtin_addressof(__VA_ARGS__), \
                                    sizeof(__VA_ARGS__))
