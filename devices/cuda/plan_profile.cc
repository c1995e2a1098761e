#include "devices/cuda/plan_profile.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "devices/cuda/counters.h"
#include "devices/cuda/kernel_times.h"

namespace warpsmith {
namespace {

constexpr size_t kTimedRuns = 5;
constexpr size_t kMostPasses = 16;  // of a schedule that says two
// No candidate's kernel has such a name (devices/device/device_code.h).
constexpr std::string_view kOurs = "warpsmith_";

double Median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

class Profiler {
 public:
  Profiler(const Cupti& cupti, const CountedDevice& device, const CountedPlan& plan)
      : cupti_(cupti), device_(device), plan_(plan) {
    for (size_t i = 0; i < plan.launches; ++i) names_.push_back(std::to_string(i));
  }
  ~Profiler();
  Profiler(const Profiler&) = delete;
  Profiler& operator=(const Profiler&) = delete;

  // Microseconds, one a launch.
  Result<std::vector<double>> Times();
  // One a launch, without times.
  Result<std::vector<KernelProfile>> Count();

 private:
  Status Run(const std::function<CudaStatus()>& part) const;
  Status Prepare();
  Status Collect();
  Result<std::vector<KernelProfile>> Read() const;

  const Cupti& cupti_;
  const CountedDevice& device_;
  const CountedPlan& plan_;
  std::unique_ptr<Counters> counters_;
  CUpti_RangeProfiler_Object* ranges_ = nullptr;
  std::vector<std::string> names_;  // of the ranges, one a launch
  std::vector<uint8_t> image_;      // what is counted in them
};

Profiler::~Profiler() {
  if (ranges_ == nullptr) return;
  CUPTI_PARAMS(CUpti_RangeProfiler_Disable, disable);
  disable.pRangeProfilerObject = ranges_;
  cupti_.cuptiRangeProfilerDisable(&disable);
}

// Does a part of the plan, and waits until the device has done it.
Status Profiler::Run(const std::function<CudaStatus()>& part) const {
  CudaStatus ran = part();
  if (ran) ran = plan_.wait();
  if (!ran) return tl::unexpected<Error>(ToError(ran.error()));
  return {};
}

Result<std::vector<double>> Profiler::Times() {
  ASSIGN_OR_RETURN(std::vector<KernelTime> kernels, TimeKernels(cupti_, [&]() -> Status {
                     for (size_t run = 0; run < kTimedRuns; ++run) {
                       RETURN_IF_ERROR(Run(plan_.prepare));
                       RETURN_IF_ERROR(Run([&]() -> CudaStatus {
                         for (size_t launch = 0; launch < plan_.launches; ++launch) {
                           CUDA_RETURN_IF_FAILED(plan_.before(launch));
                           CUDA_RETURN_IF_FAILED(plan_.launch(launch));
                         }
                         return {};
                       }));
                     }
                     return {};
                   }));
  std::erase_if(kernels, [](const KernelTime& time) { return time.symbol.starts_with(kOurs); });
  if (kernels.size() != kTimedRuns * plan_.launches)
    return Fail(ErrorCode::kInternal,
                fmt::format("CUPTI recorded {} kernels in {} runs of a plan of {} launches",
                            kernels.size(), kTimedRuns, plan_.launches));
  std::vector<double> times;
  for (size_t launch = 0; launch < plan_.launches; ++launch) {
    std::vector<double> runs;
    for (size_t run = 0; run < kTimedRuns; ++run)
      runs.push_back(kernels[run * plan_.launches + launch].us);
    times.push_back(Median(std::move(runs)));
  }
  return times;
}

Status Profiler::Prepare() {
  const char* doing = "preparing the counters";
  CUPTI_PARAMS(CUpti_RangeProfiler_Enable, enable);
  enable.ctx = device_.context;
  CUPTI_TRY(cupti_, cuptiRangeProfilerEnable(&enable), doing);
  ranges_ = enable.pRangeProfilerObject;

  std::vector<const char*> names = counters_->names();
  CUPTI_PARAMS(CUpti_RangeProfiler_GetCounterDataSize, size);
  size.pRangeProfilerObject = ranges_;
  size.pMetricNames = names.data();
  size.numMetrics = names.size();
  size.maxNumOfRanges = plan_.launches;
  size.maxNumRangeTreeNodes = static_cast<uint32_t>(plan_.launches);
  CUPTI_TRY(cupti_, cuptiRangeProfilerGetCounterDataSize(&size), doing);
  image_.resize(size.counterDataSize);
  CUPTI_PARAMS(CUpti_RangeProfiler_CounterDataImage_Initialize, clear);
  clear.pRangeProfilerObject = ranges_;
  clear.counterDataSize = image_.size();
  clear.pCounterData = image_.data();
  CUPTI_TRY(cupti_, cuptiRangeProfilerCounterDataImageInitialize(&clear), doing);

  CUPTI_PARAMS(CUpti_RangeProfiler_SetConfig, config);
  config.pRangeProfilerObject = ranges_;
  config.pConfig = counters_->schedule().data();
  config.configSize = counters_->schedule().size();
  config.pCounterDataImage = image_.data();
  config.counterDataImageSize = image_.size();
  config.range = CUPTI_UserRange;
  // CUPTI's own replay saves and restores memory around each kernel, also what is read-only here.
  config.replayMode = CUPTI_UserReplay;
  config.maxRangesPerPass = plan_.launches;
  config.numNestingLevels = 1;
  config.minNestingLevel = 1;
  CUPTI_TRY(cupti_, cuptiRangeProfilerSetConfig(&config), doing);
  return {};
}

Status Profiler::Collect() {
  const char* doing = "counting";
  bool all = false;
  for (size_t pass = 0; !all; ++pass) {
    if (pass == kMostPasses)
      return Fail(ErrorCode::kInternal,
                  fmt::format("CUPTI is not done after {} passes, although it planned {}", pass,
                              counters_->passes()));
    RETURN_IF_ERROR(Run(plan_.prepare));
    CUPTI_PARAMS(CUpti_RangeProfiler_Start, start);
    start.pRangeProfilerObject = ranges_;
    CUPTI_TRY(cupti_, cuptiRangeProfilerStart(&start), doing);
    for (size_t launch = 0; launch < plan_.launches; ++launch) {
      RETURN_IF_ERROR(Run([&] { return plan_.before(launch); }));
      CUPTI_PARAMS(CUpti_RangeProfiler_PushRange, push);
      push.pRangeProfilerObject = ranges_;
      push.pRangeName = names_[launch].c_str();
      CUPTI_TRY(cupti_, cuptiRangeProfilerPushRange(&push), doing);
      RETURN_IF_ERROR(Run([&] { return plan_.launch(launch); }));
      CUPTI_PARAMS(CUpti_RangeProfiler_PopRange, pop);
      pop.pRangeProfilerObject = ranges_;
      CUPTI_TRY(cupti_, cuptiRangeProfilerPopRange(&pop), doing);
    }
    CUPTI_PARAMS(CUpti_RangeProfiler_Stop, stop);
    stop.pRangeProfilerObject = ranges_;
    CUPTI_TRY(cupti_, cuptiRangeProfilerStop(&stop), doing);
    all = stop.isAllPassSubmitted != 0;
  }
  CUPTI_PARAMS(CUpti_RangeProfiler_DecodeData, decode);
  decode.pRangeProfilerObject = ranges_;
  CUPTI_TRY(cupti_, cuptiRangeProfilerDecodeData(&decode), doing);
  return {};
}

Result<std::vector<KernelProfile>> Profiler::Read() const {
  const char* doing = "reading the counters";
  CUPTI_PARAMS(CUpti_RangeProfiler_GetCounterDataInfo, about);
  about.pCounterDataImage = image_.data();
  about.counterDataImageSize = image_.size();
  CUPTI_TRY(cupti_, cuptiRangeProfilerGetCounterDataInfo(&about), doing);
  if (about.numTotalRanges != plan_.launches)
    return Fail(ErrorCode::kInternal, fmt::format("CUPTI counted {} kernels of {}",
                                                  about.numTotalRanges, plan_.launches));
  // Ranges lie in an order of CUPTI's; by length and then letters their names are in ours.
  std::multimap<std::pair<size_t, std::string>, KernelProfile> by_name;
  for (size_t range = 0; range < plan_.launches; ++range) {
    CUPTI_PARAMS(CUpti_RangeProfiler_CounterData_GetRangeInfo, named);
    named.pCounterDataImage = image_.data();
    named.counterDataImageSize = image_.size();
    named.rangeIndex = range;
    named.rangeDelimiter = "/";
    CUPTI_TRY(cupti_, cuptiRangeProfilerCounterDataGetRangeInfo(&named), doing);
    const std::string name = named.rangeName == nullptr ? "" : named.rangeName;
    ASSIGN_OR_RETURN(KernelProfile kernel, counters_->Evaluate(image_, range));
    by_name.emplace(std::pair(name.size(), name), std::move(kernel));
  }
  std::vector<KernelProfile> kernels;
  for (auto& [name, kernel] : by_name) kernels.push_back(std::move(kernel));
  return kernels;
}

Result<std::vector<KernelProfile>> Profiler::Count() {
  CUPTI_PARAMS(CUpti_Profiler_Initialize, begin);
  CUPTI_TRY(cupti_, cuptiProfilerInitialize(&begin), "starting the profiler");
  CUPTI_PARAMS(CUpti_Device_GetChipName, chip);
  chip.deviceIndex = static_cast<size_t>(device_.index);
  CUPTI_TRY(cupti_, cuptiDeviceGetChipName(&chip), "asking for the chip");
  ASSIGN_OR_RETURN(counters_, Counters::ForChip(cupti_, chip.pChipName));
  RETURN_IF_ERROR(Prepare());
  RETURN_IF_ERROR(Collect());
  return Read();
}

}  // namespace

Profiled ProfileOf(const Cupti& cupti, const CountedDevice& device, const CountedPlan& plan) {
  if (plan.launches == 0) return {.unavailable = "the plan launches nothing for this case"};
  Profiler profiler(cupti, device, plan);
  const auto times = profiler.Times();
  // Nothing more comes of a context in which a kernel has faulted.
  if (!times && !plan.wait()) return {.unavailable = times.error().message};
  auto counted = profiler.Count();
  if (!times && !counted) return {.unavailable = times.error().message};
  Profiled profiled{.kernels = std::vector<KernelProfile>(plan.launches)};
  if (counted) profiled.kernels = std::move(*counted);
  if (!counted) profiled.unavailable = counted.error().message;
  if (!times) {
    profiled.unavailable = times.error().message;
    return profiled;
  }
  for (size_t i = 0; i < plan.launches; ++i) {
    KernelProfile& kernel = profiled.kernels[i];
    kernel.us = (*times)[i];
    // CUPTI's own share is of the whole range, in which the host takes its time to launch.
    if (kernel.read_bytes >= 0 && kernel.written_bytes >= 0 && kernel.us > 0 &&
        device.peak_bytes_per_s > 0)
      kernel.memory_share =
          (kernel.read_bytes + kernel.written_bytes) / (1e-6 * kernel.us) / device.peak_bytes_per_s;
  }
  return profiled;
}

}  // namespace warpsmith
