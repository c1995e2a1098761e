#include "evaluator/oracle/torch_cache.h"

#include <gtest/gtest.h>

#include "evaluator/oracle/torch_values.h"
#include "tests/support/fake_oracle_device.h"

namespace warpsmith {
namespace {

// It takes the place of libtorch's CUDA allocator, and shares the memory of a fake device.
class TorchCache : public testing::Test, public c10::DeviceAllocator {
 protected:
  TorchCache() {
    device_.facts_.kind = DeviceKind::kCuda;
    device_.facts_.memory_bytes = 32'000;
    device_.memory_left = 32'000;
    c10::SetAllocator(c10::kCUDA, this);
  }
  ~TorchCache() override { c10::SetAllocator(c10::kCUDA, nullptr); }

  void Cache(int64_t bytes) {
    cached_ += bytes;
    device_.memory_left -= static_cast<uint64_t>(bytes);
  }
  Result<OracleBuffer> Allocate(uint64_t bytes) {
    return AllocateBuffer(device_, bytes, Access::kReadOnly, Placement::kAligned256);
  }

  void emptyCache(c10::MempoolId_t) override { Cache(-cached_); }
  c10::CachingDeviceAllocator::DeviceStats getDeviceStats(c10::DeviceIndex) override {
    constexpr int64_t kLive = 5000;
    c10::CachingDeviceAllocator::DeviceStats stats;
    stats.allocated_bytes[0].current = kLive;
    stats.reserved_bytes[0].current = kLive + cached_;
    return stats;
  }
  bool initialized() override { return true; }
  c10::DataPtr allocate(size_t) override { return {}; }
  void copy_data(void*, const void*, size_t) const override {}
  void recordStream(const c10::DataPtr&, c10::Stream) override {}
  void resetAccumulatedStats(c10::DeviceIndex) override {}
  void resetPeakStats(c10::DeviceIndex) override {}

  FakeOracleDevice device_;
  int64_t cached_ = 0;
};

TEST_F(TorchCache, IsEmptiedOnlyForABufferThatDoesNotFit) {
  Cache(30'000);
  EXPECT_TRUE(Allocate(1000));
  EXPECT_EQ(cached_, 30'000);
  EXPECT_TRUE(Allocate(20'000));
  EXPECT_EQ(cached_, 0);
  Cache(1000);
  EXPECT_EQ(Allocate(20'000).error().code, ErrorCode::kExhausted);
}

TEST_F(TorchCache, IsTrimmedOnlyBeyondItsShareOfTheMemory) {
  Cache(1000);
  TrimTorchCache(device_.facts());
  EXPECT_EQ(cached_, 1000);
  Cache(1);
  TrimTorchCache(device_.facts());
  EXPECT_EQ(cached_, 0);
}

}  // namespace
}  // namespace warpsmith
