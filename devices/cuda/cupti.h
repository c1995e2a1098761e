// CUPTI, opened at run time: it reads a GPU's counters and tells when each kernel began and ended.
// Functions carry their names of CUPTI's headers. A process that has used it times nothing any
// more: runners that do are started for it, and end with it.
#pragma once

#include <cupti_activity.h>
#include <cupti_profiler_host.h>
#include <cupti_profiler_target.h>
#include <cupti_range_profiler.h>
#include <cupti_target.h>

#include <string>

#include "common/base/result.h"

// What we call.
// clang-format off
#define WARPSMITH_CUPTI_FUNCTIONS(X)                                                          \
  X(cuptiGetResultString) X(cuptiActivityRegisterCallbacks) X(cuptiActivityEnable)            \
  X(cuptiActivityDisable) X(cuptiActivityFlushAll) X(cuptiActivityGetNextRecord)              \
  X(cuptiDeviceGetChipName) X(cuptiProfilerInitialize) X(cuptiProfilerHostInitialize)         \
  X(cuptiProfilerHostDeinitialize) X(cuptiProfilerHostGetMetricProperties)                    \
  X(cuptiProfilerHostConfigAddMetrics) X(cuptiProfilerHostGetConfigImageSize)                 \
  X(cuptiProfilerHostGetConfigImage) X(cuptiProfilerHostGetNumOfPasses)                       \
  X(cuptiProfilerHostEvaluateToGpuValues) X(cuptiRangeProfilerEnable)                         \
  X(cuptiRangeProfilerDisable) X(cuptiRangeProfilerGetCounterDataSize)                        \
  X(cuptiRangeProfilerCounterDataImageInitialize) X(cuptiRangeProfilerSetConfig)              \
  X(cuptiRangeProfilerStart) X(cuptiRangeProfilerStop) X(cuptiRangeProfilerPushRange)         \
  X(cuptiRangeProfilerPopRange) X(cuptiRangeProfilerDecodeData)                               \
  X(cuptiRangeProfilerGetCounterDataInfo) X(cuptiRangeProfilerCounterDataGetRangeInfo)
// clang-format on

namespace warpsmith {

struct Cupti {
#define WARPSMITH_CUPTI_MEMBER(function) decltype(&::function) function = nullptr;
  WARPSMITH_CUPTI_FUNCTIONS(WARPSMITH_CUPTI_MEMBER)
#undef WARPSMITH_CUPTI_MEMBER
};

// Loaded once a process. kMissing, with what to install. Any thread.
Result<const Cupti*> LoadCupti();

// Nothing for CUPTI_SUCCESS. kMissing where this user may not read counters, with what an operator
// can do about it, else kInternal.
Status CuptiStatus(const Cupti& cupti, CUptiResult code, const char* doing);

}  // namespace warpsmith

// CUPTI_PARAMS(CUpti_RangeProfiler_Start, start): what a function of CUPTI's takes, empty but for
// its own size, with which it begins.
#define CUPTI_PARAMS(type, name) \
  type##_Params name{};          \
  name.structSize = type##_Params_STRUCT_SIZE
// CUPTI_TRY(cupti, cuptiActivityFlushAll(0), "reading times"): returns the error of a call.
#define CUPTI_TRY(cupti, call, doing) \
  RETURN_IF_ERROR(::warpsmith::CuptiStatus((cupti), (cupti).call, (doing)))
