#include "devices/cuda/loaded_modules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <string>

namespace warpsmith {
namespace {

// A fake module is its image, which is also the symbol of its only kernel.
std::list<std::string> fake_modules;

const std::string& ImageOf(const void* handle) { return *static_cast<const std::string*>(handle); }

Driver FakeModuleDriver() {
  Driver driver;
  driver.cuModuleLoadData = [](CUmodule* module, const void* image) {
    *module =
        reinterpret_cast<CUmodule>(&fake_modules.emplace_back(static_cast<const char*>(image)));
    return CUDA_SUCCESS;
  };
  driver.cuModuleUnload = [](CUmodule module) {
    EXPECT_EQ(fake_modules.remove_if([&](const auto& image) { return &image == &ImageOf(module); }),
              1U);
    return CUDA_SUCCESS;
  };
  driver.cuModuleGetFunction = [](CUfunction* function, CUmodule module, const char* symbol) {
    *function = reinterpret_cast<CUfunction>(module);
    return ImageOf(module) == symbol ? CUDA_SUCCESS : CUDA_ERROR_NOT_FOUND;
  };
  driver.cuFuncLoad = [](CUfunction) { return CUDA_SUCCESS; };
  return driver;
}

LoadModule MixedModules() {
  return {.binary = "cuda",
          .kernels = {{.symbol = "cuda"},
                      {.symbol = "slow", .triton = TritonLayout{.module = 0}},
                      {.symbol = "fast", .triton = TritonLayout{.module = 1}}},
          .plan = {.launches = {{.kernel = 2}, {.kernel = 0}, {.kernel = 2}}},
          .modules = {"slow", "fast"}};
}

TEST(LoadedModules, LoadsEachLaunchedKernelFromItsOwnModule) {
  const Driver driver = FakeModuleDriver();
  {
    LoadedModules modules(driver);
    ASSERT_TRUE(modules.Load(MixedModules()));
    const auto symbols = modules.Load(MixedModules());
    ASSERT_TRUE(symbols);
    EXPECT_THAT(fake_modules, testing::ElementsAre("cuda", "fast"));
    EXPECT_EQ(ImageOf(symbols->kernels[0]), "cuda");
    EXPECT_EQ(symbols->kernels[1], nullptr);
    EXPECT_EQ(ImageOf(symbols->kernels[2]), "fast");
  }
  EXPECT_TRUE(fake_modules.empty());
}

TEST(LoadedModules, SkipsABinaryWithoutKernels) {
  const Driver driver = FakeModuleDriver();
  LoadedModules modules(driver);
  LoadModule request = MixedModules();
  request.kernels.erase(request.kernels.begin());
  request.plan.launches = {{.kernel = 0}, {.kernel = 1}};
  ASSERT_TRUE(modules.Load(request));
  EXPECT_THAT(fake_modules, testing::ElementsAre("slow", "fast"));
}

TEST(LoadedModules, ReportsAMissingModuleOrSymbol) {
  const Driver driver = FakeModuleDriver();
  LoadedModules modules(driver);
  LoadModule request = MixedModules();
  request.modules[1] = "other";
  EXPECT_EQ(modules.Load(request).error().code, CUDA_ERROR_NOT_FOUND);
  request.modules.pop_back();
  EXPECT_EQ(modules.Load(request).error().code, CUDA_ERROR_INVALID_VALUE);
}

}  // namespace
}  // namespace warpsmith
