#include "devices/cuda/counters.h"

#include <algorithm>
#include <cmath>
#include <string_view>

namespace warpsmith {
namespace {

struct Metric {
  const char* name;
  double KernelProfile::*member;
  double unit = 1;
};
constexpr double kPercent = 0.01;
// Two passes on every chip that CUPTI 13 knows; a third would cost as much as all the others.
constexpr Metric kMetrics[] = {
    {"sm__warps_active.avg.pct_of_peak_sustained_active", &KernelProfile::occupancy, kPercent},
    {"dram__bytes_read.sum", &KernelProfile::read_bytes},
    {"dram__bytes_write.sum", &KernelProfile::written_bytes},
    {"lts__t_sector_hit_rate.pct", &KernelProfile::l2_hit_share, kPercent},
    {"sm__pipe_tensor_cycles_active.avg.pct_of_peak_sustained_active", &KernelProfile::tensor_share,
     kPercent},
    {"smsp__issue_active.avg.pct_of_peak_sustained_active", &KernelProfile::issue_share, kPercent}};

const Metric& MetricOf(std::string_view name) {
  return *std::ranges::find(kMetrics, name,
                            [](const Metric& m) { return std::string_view(m.name); });
}

}  // namespace

Result<std::unique_ptr<Counters>> Counters::ForChip(const Cupti& cupti, const std::string& chip) {
  std::unique_ptr<Counters> counters(new Counters(cupti));
  RETURN_IF_ERROR(counters->Schedule(chip));
  return counters;
}

Status Counters::Schedule(const std::string& chip) {
  const char* doing = "choosing counters";
  CUPTI_PARAMS(CUpti_Profiler_Host_Initialize, begin);
  begin.profilerType = CUPTI_PROFILER_TYPE_RANGE_PROFILER;
  begin.pChipName = chip.c_str();
  if (cupti_.cuptiProfilerHostInitialize(&begin) != CUPTI_SUCCESS)
    return Fail(ErrorCode::kMissing,
                "this CUPTI has no counters for the chip " + chip + ": try a newer version");
  host_ = begin.pHostObject;

  for (const Metric& metric : kMetrics) {
    CUPTI_PARAMS(CUpti_Profiler_Host_GetMetricProperties, about);
    about.pHostObject = host_;
    about.pMetricName = metric.name;
    if (cupti_.cuptiProfilerHostGetMetricProperties(&about) != CUPTI_SUCCESS) continue;
    names_.push_back(metric.name);
  }
  CUPTI_PARAMS(CUpti_Profiler_Host_ConfigAddMetrics, add);
  add.pHostObject = host_;
  add.ppMetricNames = names_.data();
  add.numMetrics = names_.size();
  CUPTI_TRY(cupti_, cuptiProfilerHostConfigAddMetrics(&add), doing);

  CUPTI_PARAMS(CUpti_Profiler_Host_GetConfigImageSize, size);
  size.pHostObject = host_;
  CUPTI_TRY(cupti_, cuptiProfilerHostGetConfigImageSize(&size), doing);
  schedule_.resize(size.configImageSize);
  CUPTI_PARAMS(CUpti_Profiler_Host_GetConfigImage, image);
  image.pHostObject = host_;
  image.configImageSize = schedule_.size();
  image.pConfigImage = schedule_.data();
  CUPTI_TRY(cupti_, cuptiProfilerHostGetConfigImage(&image), doing);

  CUPTI_PARAMS(CUpti_Profiler_Host_GetNumOfPasses, passes);
  passes.configImageSize = schedule_.size();
  passes.pConfigImage = schedule_.data();
  CUPTI_TRY(cupti_, cuptiProfilerHostGetNumOfPasses(&passes), doing);
  passes_ = passes.numOfPasses;
  return {};
}

Counters::~Counters() {
  if (host_ == nullptr) return;
  CUPTI_PARAMS(CUpti_Profiler_Host_Deinitialize, end);
  end.pHostObject = host_;
  cupti_.cuptiProfilerHostDeinitialize(&end);
}

Result<KernelProfile> Counters::Evaluate(std::span<const uint8_t> image, size_t range) const {
  std::vector<const char*> names = names_;  // CUPTI asks for pointers that it might write through
  std::vector<double> values(names.size(), NAN);
  CUPTI_PARAMS(CUpti_Profiler_Host_EvaluateToGpuValues, evaluate);
  evaluate.pHostObject = host_;
  evaluate.pCounterDataImage = image.data();
  evaluate.counterDataImageSize = image.size();
  evaluate.rangeIndex = range;
  evaluate.ppMetricNames = names.data();
  evaluate.numMetrics = names.size();
  evaluate.pMetricValues = values.data();
  CUPTI_TRY(cupti_, cuptiProfilerHostEvaluateToGpuValues(&evaluate), "evaluating counters");
  return FromValues(values);
}

KernelProfile Counters::FromValues(std::span<const double> values) const {
  KernelProfile profile;
  for (size_t i = 0; i < names_.size(); ++i) {
    if (!std::isfinite(values[i])) continue;  // nothing was counted
    const Metric& metric = MetricOf(names_[i]);
    profile.*metric.member = metric.unit * values[i];
  }
  return profile;
}

}  // namespace warpsmith
