// Measures the rates and busy shares of one training run over its last steps. Pure.
//
// A step ends when its weights are announced. Its report can arrive many steps later, with a
// checkpoint, so the meter keeps the totals of each step's end until then.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/base/clock.h"
#include "schema/device.h"
#include "schema/learner.h"

namespace warpsmith {

class ThroughputMeter {
 public:
  // One validation round of the default interval falls into so many steps.
  static constexpr uint64_t kWindowSteps = 10;

  // These counts only grow.
  struct Counts {
    uint64_t episodes = 0;
    std::map<DeviceKind, double> device_seconds;
  };

  struct Evaluators {
    DeviceKind kind = DeviceKind::kCuda;
    int64_t devices = 0;
  };

  // Takes a period in which `cause` held the run back. `servers_busy` is a share, if it is known.
  void Observe(Duration period, Bottleneck cause, std::optional<double> servers_busy);
  void CountTokens(int64_t tokens) { totals_.tokens += tokens; }
  // Weights that do not follow the last ones, such as a restarted learner's, start a new window.
  void EndStep(TimePoint now, const PolicyVersion& version, const Counts& counts);
  // Returns the figures of the window that ends with this step, and its bottleneck without advice.
  // Returns nothing for a repeated report, or if the meter did not see the whole step.
  [[nodiscard]] std::optional<RunThroughput> Measure(const PolicyVersion& version,
                                                     const StepReport& report,
                                                     const Evaluators& evaluators);

 private:
  struct Totals {
    TimePoint time{};
    Counts counts;
    int64_t tokens = 0;
    double load_known_seconds = 0;
    double servers_busy_seconds = 0;
    std::map<Bottleneck, double> lost_seconds;
  };
  struct TrainedBatch {
    double seconds = 0;
    double episodes = 0;
    double mean_staleness = 0;
    uint32_t max_staleness = 0;
  };

  void AddTraining(RunThroughput& measured) const;

  Totals totals_;
  std::optional<PolicyVersion> newest_;
  std::map<uint64_t, Totals> step_ends_;
  std::map<uint64_t, TrainedBatch> batches_;
};

}  // namespace warpsmith
