// Feeds the throughput meter of each live training run from the coordinator's tables. Pure.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "coordinator/core/runs.h"
#include "coordinator/core/throughput_meter.h"
#include "schema/worker.h"

namespace warpsmith {

struct ClusterState;

class ThroughputMonitor {
 public:
  // Charges the time since the last sample to the present state. It must precede a step's events.
  void Sample(const ClusterState& state);
  void CountDeviceTime(std::span<const DeviceTime> times);
  void CountTokens(RunId run, std::span<const Step> steps);
  void OnWeights(const ClusterState& state, const TrainingRun& run, const PolicyVersion& version);
  // Sets the throughput of the step's report and of the run. Returns whether the run changed.
  [[nodiscard]] bool OnReport(TrainingRun& run, CheckpointDurable& step);

 private:
  struct MonitoredRun {
    ThroughputMeter meter;
    // These need a pass over all workers, so they are refreshed only now and then.
    ThroughputMeter::Evaluators evaluators;
    bool capacity_set = false;
  };

  void SurveyWorkers(const ClusterState& state);
  [[nodiscard]] ThroughputMeter::Counts CountsOf(const TrainingRun& run) const;

  std::map<RunId, MonitoredRun> runs_;
  std::map<DeviceKind, double> device_seconds_;
  std::optional<TimePoint> sampled_;
  TimePoint next_survey_{};
};

}  // namespace warpsmith
