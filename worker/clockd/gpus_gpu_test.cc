// A real NVML, which is only read: nothing here locks or resets a clock.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "devices/cuda/device_facts.h"
#include "tests/support/machine_features.h"
#include "worker/clockd/gpus.h"

namespace warpsmith {
namespace {

using testing::Contains;

TEST(RealGpus, AreFoundByTheNamesThatCudaGivesThemAndSayHowTheyAre) {
  if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
  const auto nvml = LoadNvml();
  ASSERT_TRUE(nvml) << nvml.error().message;
  const CudaDevices cuda = ListCudaDevices();
  ASSERT_FALSE(cuda.devices.empty()) << cuda.why_none;
  const Gpus gpus(**nvml);
  const auto all = gpus.List();
  ASSERT_TRUE(all) << all.error().message;
  for (const DeviceFacts& device : cuda.devices) {
    EXPECT_THAT(*all, Contains(device.uuid));
    const auto seen = gpus.Look(device.uuid);
    ASSERT_TRUE(seen) << seen.error().message;
    const GpuState& state = seen->state;
    EXPECT_EQ(gpus.Find(state.pci_bus_id), device.uuid) << state.pci_bus_id;
    const auto clocks = gpus.SupportedClocks(device.uuid);
    ASSERT_TRUE(clocks) << clocks.error().message;
    EXPECT_GT(state.sm_clock_mhz, 0u);
    EXPECT_GT(state.temperature_c, 0);
    EXPECT_GT(state.power_w, 0);
    fmt::print(
        "{} at {}: {} MHz, {}, slowed by [{}], {} C, {} W, {} ECC errors, {} clocks from {} to "
        "{}\n",
        state.uuid, state.pci_bus_id, state.sm_clock_mhz, seen->idle ? "idle" : "at work",
        fmt::join(state.slowed_by, ", "), state.temperature_c, state.power_w, state.ecc_errors,
        clocks->size(), clocks->empty() ? 0 : clocks->back(),
        clocks->empty() ? 0 : clocks->front());
  }
}

}  // namespace
}  // namespace warpsmith
