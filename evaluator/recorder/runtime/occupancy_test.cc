#include "evaluator/recorder/runtime/occupancy.h"

#include <cuda_occupancy.h>
#include <gtest/gtest.h>

namespace warpsmith::recorder {
namespace {

// Returns the result of NVIDIA's own calculator, which needs no GPU.
int ReferenceBlocks(const DeviceFacts& device, const BlockDemand& block) {
  const SmLimits limits = LimitsOf(device);
  cudaOccDeviceProp properties;
  properties.computeMajor = limits.major;
  properties.computeMinor = limits.minor;
  properties.maxThreadsPerBlock = 1024;
  properties.maxThreadsPerMultiprocessor = limits.max_threads;
  properties.regsPerBlock = properties.regsPerMultiprocessor = kRegistersPerSm;
  properties.warpSize = 32;
  properties.sharedMemPerBlock = kDefaultSharedBytes;
  properties.sharedMemPerMultiprocessor = limits.shared_bytes;
  properties.numSms = 1;
  properties.sharedMemPerBlockOptin = device.max_shared_bytes;
  properties.reservedSharedMemPerBlock = device.reserved_shared_bytes;
  cudaOccFuncAttributes attributes;
  attributes.maxThreadsPerBlock = 1024;
  attributes.numRegs = block.registers;
  attributes.shmemLimitConfig = FUNC_SHMEM_LIMIT_OPTIN;
  attributes.maxDynamicSharedSizeBytes = device.max_shared_bytes;
  cudaOccDeviceState state;
  state.carveoutConfig = block.carveout_percent;
  cudaOccResult result;
  EXPECT_EQ(cudaOccMaxActiveBlocksPerMultiprocessor(&result, &properties, &attributes, &state,
                                                    block.threads, block.shared_bytes),
            CUDA_OCC_SUCCESS);
  return result.activeBlocksPerMultiprocessor;
}

TEST(Occupancy, AgreesWithTheCalculatorOfNvidia) {
  const std::pair<const char*, int> devices[] = {{"sm_75", 64}, {"sm_80", 163},  {"sm_86", 99},
                                                 {"sm_89", 99}, {"sm_90a", 227}, {"sm_100a", 227},
                                                 {"sm_120", 99}};
  for (const auto& [architecture, shared_kib] : devices) {
    DeviceFacts device{.architecture = architecture, .max_shared_bytes = shared_kib * 1024};
    device.reserved_shared_bytes = device.architecture == "sm_75" ? 0 : 1024;
    for (const int threads : {1, 32, 96, 200, 256, 1024})
      for (const int registers : {16, 33, 72, 168, 255})
        for (const int shared_bytes : {0, 100, 9000, 49152, 65536}) {
          BlockDemand block{threads, registers, shared_bytes};
          SCOPED_TRACE(testing::Message() << architecture << " " << threads << " " << registers
                                          << " " << shared_bytes);
          ASSERT_EQ(ResidentBlocks(device, block), ReferenceBlocks(device, block));
          block.carveout_percent = 25;
          ASSERT_LE(ResidentBlocks(device, block), ReferenceBlocks(device, block));
          ASSERT_EQ(ResidentBlocks(device, block) > 0, ReferenceBlocks(device, block) > 0);
        }
  }
}

}  // namespace
}  // namespace warpsmith::recorder
