// How a profile is put together, with a CUPTI whose half on the device is the test's.
#include "devices/cuda/plan_profile.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace warpsmith {
namespace {

using testing::Each;
using testing::HasSubstr;
using testing::SizeIs;

// What the fake knows; its functions are C's, and have nothing else to know it by.
struct Device {
  std::vector<CUpti_ActivityKernel10> kernels;  // recorded, and not yet told
  std::vector<std::string> ranges;              // of the pass that runs
  bool recording = false;
  size_t told = 0, passes = 0;
  CUptiResult enabling = CUPTI_SUCCESS;   // what asking for counters comes to
  CUptiResult disabling = CUPTI_SUCCESS;  // and the end of recording
  CUpti_BuffersCallbackRequestFunc give = nullptr;
  CUpti_BuffersCallbackCompleteFunc take = nullptr;

  void Ran(const char* name, uint64_t ns) {
    if (!recording) return;
    CUpti_ActivityKernel10 kernel{};
    kernel.kind = CUPTI_ACTIVITY_KIND_CONCURRENT_KERNEL;
    kernel.name = name;
    kernel.start = 1000 * (kernels.size() + 1);
    kernel.end = kernel.start + ns;
    kernels.push_back(kernel);
  }
} device;

// Everything that needs no GPU is CUPTI's own.
Cupti FakeCupti() {
  Cupti cupti = **LoadCupti();
  cupti.cuptiActivityRegisterCallbacks = [](auto give, auto take) {
    device.give = give;
    device.take = take;
    return CUPTI_SUCCESS;
  };
  cupti.cuptiActivityEnable = [](CUpti_ActivityKind) {
    device.recording = true;
    return CUPTI_SUCCESS;
  };
  cupti.cuptiActivityDisable = [](CUpti_ActivityKind) {
    device.recording = false;
    return device.disabling;
  };
  cupti.cuptiActivityFlushAll = [](uint32_t) {
    uint8_t* buffer = nullptr;
    size_t size = 0, most = 0;
    device.give(&buffer, &size, &most);
    device.take(nullptr, 0, buffer, size, size);
    return CUPTI_SUCCESS;
  };
  cupti.cuptiActivityGetNextRecord = [](uint8_t*, size_t, CUpti_Activity** record) {
    if (device.told == device.kernels.size()) return CUPTI_ERROR_MAX_LIMIT_REACHED;
    *record = reinterpret_cast<CUpti_Activity*>(&device.kernels[device.told++]);
    return CUPTI_SUCCESS;
  };
  cupti.cuptiProfilerInitialize = [](auto*) { return CUPTI_SUCCESS; };
  cupti.cuptiDeviceGetChipName = [](auto* chip) {
    chip->pChipName = "GH100";
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerEnable = [](auto*) { return device.enabling; };
  cupti.cuptiRangeProfilerDisable = [](auto*) { return CUPTI_SUCCESS; };
  cupti.cuptiRangeProfilerGetCounterDataSize = [](auto* size) {
    size->counterDataSize = 64;
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerCounterDataImageInitialize = [](auto*) { return CUPTI_SUCCESS; };
  cupti.cuptiRangeProfilerSetConfig = [](auto*) { return CUPTI_SUCCESS; };
  cupti.cuptiRangeProfilerStart = [](auto*) {
    device.ranges.clear();
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerPushRange = [](auto* range) {
    device.ranges.emplace_back(range->pRangeName);
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerPopRange = [](auto*) { return CUPTI_SUCCESS; };
  cupti.cuptiRangeProfilerStop = [](auto* stop) {
    stop->isAllPassSubmitted = ++device.passes == 2;
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerDecodeData = [](auto*) {
    std::sort(device.ranges.begin(), device.ranges.end());  // "10" before "2"
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerGetCounterDataInfo = [](auto* about) {
    about->numTotalRanges = device.ranges.size();
    return CUPTI_SUCCESS;
  };
  cupti.cuptiRangeProfilerCounterDataGetRangeInfo = [](auto* range) {
    range->rangeName = device.ranges[range->rangeIndex].c_str();
    return CUPTI_SUCCESS;
  };
  cupti.cuptiProfilerHostEvaluateToGpuValues = [](auto* evaluate) {
    for (size_t i = 0; i < evaluate->numMetrics; ++i)
      evaluate->pMetricValues[i] = std::stod(device.ranges[evaluate->rangeIndex]);
    return CUPTI_SUCCESS;
  };
  return cupti;
}

class PlanProfile : public testing::Test {
 protected:
  void SetUp() override {
    device = Device();
    ASSERT_TRUE(LoadCupti().has_value()) << LoadCupti().error().message;
  }
  Profiled Profile(size_t launches) {
    return ProfileOf(FakeCupti(), {.peak_bytes_per_s = 1e9},
                     {.launches = launches,
                      .prepare = [&]() -> CudaStatus {
                        device.Ran("warpsmith_flush_read", 77);
                        story_.emplace_back("|");
                        return {};
                      },
                      .launch = [&](size_t i) -> CudaStatus {
                        if (i == faults_) broken_ = true;
                        device.Ran("k", 1000 * (i + 1));
                        story_.push_back(std::to_string(i));
                        return {};
                      },
                      .wait = [&]() -> CudaStatus {
                        if (broken_)
                          return tl::unexpected<CudaFailure>({CUDA_ERROR_ILLEGAL_ADDRESS, "run"});
                        return {};
                      }});
  }
  std::string Story() const {
    std::string text;
    for (const std::string& word : story_) text += word;
    return text;
  }

  size_t faults_ = 99;
  bool broken_ = false;
  std::vector<std::string> story_;
};

TEST_F(PlanProfile, EachLaunchHasItsOwnFiguresInWhateverOrderCuptiKeepsThem) {
  const Profiled profiled = Profile(12);
  EXPECT_EQ(profiled.unavailable, "");
  ASSERT_THAT(profiled.kernels, SizeIs(12));
  for (size_t i = 0; i < 12; ++i) {
    const KernelProfile& kernel = profiled.kernels[i];
    EXPECT_DOUBLE_EQ(kernel.us, static_cast<double>(i + 1)) << "and not that of our own kernels";
    EXPECT_DOUBLE_EQ(kernel.occupancy, 0.01 * static_cast<double>(i));
    EXPECT_EQ(kernel.read_bytes, static_cast<double>(i));
    EXPECT_NEAR(kernel.memory_share, 2e-3 * static_cast<double>(i) / static_cast<double>(i + 1),
                1e-12);
  }
}

TEST_F(PlanProfile, ThePlanRunsWholeForTheTimesAndForEachPass) {
  Profile(2);
  EXPECT_EQ(Story(), "|01|01|01|01|01|01|01");
}

TEST_F(PlanProfile, WhoMayNotReadCountersHasTheTimesAndHearsWhatAnOperatorCanDo) {
  device.enabling = CUPTI_ERROR_INSUFFICIENT_PRIVILEGES;
  const Profiled profiled = Profile(2);
  EXPECT_THAT(profiled.unavailable, HasSubstr("NVreg_RestrictProfilingToAdminUsers=0"));
  EXPECT_THAT(profiled.unavailable, HasSubstr("CAP_SYS_ADMIN"));
  ASSERT_THAT(profiled.kernels, SizeIs(2));
  EXPECT_EQ(profiled.kernels[1].us, 2);
  EXPECT_THAT(profiled.kernels, Each(testing::Field(&KernelProfile::occupancy, -1)));
}

TEST_F(PlanProfile, CountersThatAnotherToolHoldsAreBusyAndNotZero) {
  for (const CUptiResult held :
       {CUPTI_ERROR_HARDWARE_BUSY, CUPTI_ERROR_MULTIPLE_SUBSCRIBERS_NOT_SUPPORTED}) {
    device.enabling = held;
    const Profiled profiled = Profile(2);
    EXPECT_THAT(profiled.unavailable, HasSubstr("dcgmi profile --pause"));
    ASSERT_THAT(profiled.kernels, SizeIs(2));
    EXPECT_THAT(profiled.kernels, Each(testing::Field(&KernelProfile::occupancy, -1)));
  }
}

TEST_F(PlanProfile, AfterAFaultNothingIsTriedAnyMore) {
  faults_ = 1;
  device.disabling = CUPTI_ERROR_INVALID_CONTEXT;  // which is no news, and not the reason
  const Profiled profiled = Profile(2);
  EXPECT_THAT(profiled.kernels, SizeIs(0));
  EXPECT_THAT(profiled.unavailable, HasSubstr("run: "));
  EXPECT_EQ(Story(), "|01");
  EXPECT_EQ(device.passes, 0u);
}

TEST_F(PlanProfile, APlanWithoutLaunchesSaysSo) {
  EXPECT_THAT(Profile(0).unavailable, HasSubstr("launches nothing"));
}

}  // namespace
}  // namespace warpsmith
