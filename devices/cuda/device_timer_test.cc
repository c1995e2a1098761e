#include "devices/cuda/device_timer.h"

#include <gtest/gtest.h>

#include <array>

namespace warpsmith {
namespace {

template <CUresult kResult, typename... Arguments>
CUresult AlwaysReturns(Arguments...) {
  return kResult;
}

// Returns a driver whose calls succeed and do nothing, except that it provides mapped host memory.
Driver IdleDriver() {
  Driver driver;
#define WARPSMITH_SUCCEED(function) driver.function = AlwaysReturns<CUDA_SUCCESS>;
  WARPSMITH_DRIVER_FUNCTIONS(WARPSMITH_SUCCEED)
#undef WARPSMITH_SUCCEED
  driver.cuMemHostAlloc = [](void** memory, size_t bytes, unsigned) {
    static std::array<uint64_t, 512> page;
    *memory = page.data();
    return bytes <= sizeof(page) ? CUDA_SUCCESS : CUDA_ERROR_OUT_OF_MEMORY;
  };
  return driver;
}

TEST(DeviceTimer, TimesOnAGpuWithoutAPersistingL2Cache) {
  Driver driver = IdleDriver();
  const auto timer = DeviceTimer::Create(driver, {.name = "Tesla T4", .architecture = "sm_75"});
  ASSERT_TRUE(timer) << timer.error().message;
  const auto times = [&] {
    return (*timer)->Time(3, 1, [](size_t) { return CudaStatus(); }).has_value();
  };
  driver.cuCtxResetPersistingL2Cache = AlwaysReturns<CUDA_ERROR_NOT_SUPPORTED>;
  EXPECT_TRUE(times());
  driver.cuCtxResetPersistingL2Cache = AlwaysReturns<CUDA_ERROR_UNSUPPORTED_LIMIT>;
  EXPECT_TRUE(times());
  driver.cuCtxResetPersistingL2Cache = AlwaysReturns<CUDA_ERROR_INVALID_CONTEXT>;
  EXPECT_FALSE(times());
}

}  // namespace
}  // namespace warpsmith
