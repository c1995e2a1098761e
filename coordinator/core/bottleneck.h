// The rule that names the bottleneck of a training run and words the advice. Pure.
//
// A role that is nearly always busy is the bottleneck. If no role is, something keeps work from
// them. Each moment's idle share of the model servers is then charged to the cause that held the
// run back at that moment, and the cause with the largest total is the bottleneck.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "coordinator/core/admission.h"
#include "schema/learner.h"

namespace warpsmith {

// The state of a training run at one moment.
struct RunMoment {
  AdmissionLimit limit = AdmissionLimit::kNone;
  bool has_servers = false;        // Otherwise the workers also sample.
  bool blocked = false;            // It is paused, or lacks a quota, a learner or Redis.
  bool validating = false;         // The learner waits for a validation round.
  bool awaits_slow_group = false;  // The learner's next step would make an open group too old.
  bool budget_admitted = false;
  bool staleness_at_maximum = false;  // The limit is adaptive, and cannot grow further.
  bool concurrency_capped = false;    // See ServerLoad::capped.
  bool capacity_set = false;          // The operator has set a worker's `capacity`.
  int64_t running_episodes = 0;
  int64_t evaluating_episodes = 0;
  int64_t devices = 0;
};

// Returns what keeps the run from starting more episodes. That is kUnknown once the budget is
// admitted, because the cluster then drains whatever its settings are.
[[nodiscard]] Bottleneck CauseAt(const RunMoment& moment);

// `lost_seconds` holds the time that was charged to each cause.
[[nodiscard]] Bottleneck FindBottleneck(const RunThroughput& measured,
                                        const std::map<Bottleneck, double>& lost_seconds);

// Returns one imperative clause for `measured.bottleneck`, or nothing for kUnknown. The text has no
// measured figure, because it is a label of a metric.
[[nodiscard]] std::string AdviceFor(const RunThroughput& measured, RunId run, const RunSpec& spec);

}  // namespace warpsmith
