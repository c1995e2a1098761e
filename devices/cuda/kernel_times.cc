#include "devices/cuda/kernel_times.h"

#include <cstdlib>
#include <map>
#include <mutex>
#include <utility>

namespace warpsmith {
namespace {

// CUPTI calls back without a word on whom it calls, and from threads of its own.
struct Records {
  std::mutex mutex;
  const Cupti* cupti = nullptr;
  std::multimap<uint64_t, KernelTime> by_start;
};
Records& TheRecords() {
  static Records records;
  return records;
}

void CUPTIAPI GiveBuffer(uint8_t** buffer, size_t* size, size_t* most_records) {
  constexpr size_t kBytes = 1 << 20, kAlignment = 8;
  *buffer = static_cast<uint8_t*>(std::aligned_alloc(kAlignment, kBytes));
  *size = *buffer == nullptr ? 0 : kBytes;
  *most_records = 0;  // as many as there is room for
}

void CUPTIAPI TakeBuffer(CUcontext, uint32_t, uint8_t* buffer, size_t, size_t filled) {
  Records& records = TheRecords();
  const std::scoped_lock lock(records.mutex);
  CUpti_Activity* activity = nullptr;
  while (records.cupti->cuptiActivityGetNextRecord(buffer, filled, &activity) == CUPTI_SUCCESS) {
    if (activity->kind != CUPTI_ACTIVITY_KIND_CONCURRENT_KERNEL) continue;
    const auto& kernel = *reinterpret_cast<const CUpti_ActivityKernel10*>(activity);
    if (kernel.end < kernel.start) continue;  // nobody saw it end
    records.by_start.emplace(kernel.start,
                             KernelTime{kernel.name == nullptr ? "" : kernel.name,
                                        1e-3 * static_cast<double>(kernel.end - kernel.start)});
  }
  std::free(buffer);
}

}  // namespace

Result<std::vector<KernelTime>> TimeKernels(const Cupti& cupti,
                                            const std::function<Status()>& work) {
  const char* doing = "recording kernels";
  Records& records = TheRecords();
  {
    const std::scoped_lock lock(records.mutex);
    records.cupti = &cupti;
    records.by_start.clear();
  }
  CUPTI_TRY(cupti, cuptiActivityRegisterCallbacks(GiveBuffer, TakeBuffer), doing);
  CUPTI_TRY(cupti, cuptiActivityEnable(CUPTI_ACTIVITY_KIND_CONCURRENT_KERNEL), doing);
  const Status worked = work();
  // First what is whole, then also what CUPTI is not sure of.
  cupti.cuptiActivityFlushAll(0);
  const CUptiResult flushed = cupti.cuptiActivityFlushAll(CUPTI_ACTIVITY_FLAG_FLUSH_FORCED);
  // Also after a failure: what comes next is not to be recorded. What failed first is told.
  const CUptiResult disabled = cupti.cuptiActivityDisable(CUPTI_ACTIVITY_KIND_CONCURRENT_KERNEL);
  RETURN_IF_ERROR(worked);
  RETURN_IF_ERROR(CuptiStatus(cupti, flushed, doing));
  RETURN_IF_ERROR(CuptiStatus(cupti, disabled, doing));
  const std::scoped_lock lock(records.mutex);
  std::vector<KernelTime> times;
  for (auto& [start, time] : records.by_start) times.push_back(std::move(time));
  return times;
}

}  // namespace warpsmith
