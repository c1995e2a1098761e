// Stand-ins for PyTorch's assertion macros. A failed check raises RuntimeError in Python.
#pragma once

#include <sstream>

#include "types.h"

namespace c10 {

template <typename... Parts>
std::string str(const Parts&... parts) {
  std::ostringstream out;
  (void)(out << ... << parts);
  return out.str();
}

}  // namespace c10

namespace warpsmith_torch {

// Throws c10::Error with `message`, or with `condition` if the message is empty.
[[noreturn]] void FailCheck(const char* condition, const std::string& message);

}  // namespace warpsmith_torch

#define TORCH_CHECK(condition, ...)                                    \
  if (!(condition)) {                                                  \
    ::warpsmith_torch::FailCheck(#condition, ::c10::str(__VA_ARGS__)); \
  }
#define TORCH_CHECK_VALUE TORCH_CHECK
#define TORCH_CHECK_TYPE TORCH_CHECK
#define TORCH_CHECK_INDEX TORCH_CHECK
#define TORCH_CHECK_EQ(a, b) TORCH_CHECK((a) == (b))
#define TORCH_CHECK_NE(a, b) TORCH_CHECK((a) != (b))
#define TORCH_CHECK_LT(a, b) TORCH_CHECK((a) < (b))
#define TORCH_CHECK_LE(a, b) TORCH_CHECK((a) <= (b))
#define TORCH_CHECK_GT(a, b) TORCH_CHECK((a) > (b))
#define TORCH_CHECK_GE(a, b) TORCH_CHECK((a) >= (b))
#define TORCH_INTERNAL_ASSERT TORCH_CHECK
#define AT_ASSERT TORCH_CHECK
#define AT_ASSERTM TORCH_CHECK
#define AT_ERROR(...) ::warpsmith_torch::FailCheck("false", ::c10::str(__VA_ARGS__))
#define TORCH_WARN(...) (void)0
#define TORCH_WARN_ONCE TORCH_WARN

#define C10_CUDA_CHECK(call)                                          \
  do {                                                                \
    const cudaError_t warpsmith_status = (call);                      \
    TORCH_CHECK(warpsmith_status == cudaSuccess,                      \
                "CUDA error: ", cudaGetErrorString(warpsmith_status)) \
  } while (0)
#define AT_CUDA_CHECK C10_CUDA_CHECK
#define C10_CUDA_KERNEL_LAUNCH_CHECK() C10_CUDA_CHECK(cudaGetLastError())
