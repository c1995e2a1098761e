// What a worker tells Prometheus (docs/reference/metrics.md), from the events and effects of its
// core.
#pragma once

#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "common/metrics/server.h"
#include "common/net/transport.h"
#include "worker/core/worker_core.h"

namespace warpsmith {

// Of the loop's thread.
class WorkerMetrics {
 public:
  explicit WorkerMetrics(MetricsServer& server, size_t unusable_gpus = 0)
      : server_(server), unusable_gpus_(unusable_gpus) {}

  void See(TimePoint now, const WorkerEvent& event);    // before the core hears of it
  void See(TimePoint now, const WorkerEffect& effect);  // before it is done
  void Turned(TimePoint now, const WorkerCore& core, const TransportCounters& link);

 private:
  void Count(const Evaluation& evaluation);

  MetricsServer& server_;
  size_t unusable_gpus_;
  std::string gpus_lost_;  // why; empty: they are not
  int64_t in_progress_ = 0;
  int64_t clock_violations_ = 0;
  std::set<uint64_t> compile_only_;  // under way: tools that judge nothing
  std::map<std::string_view, int64_t> outcomes_, compilations_{{"compiled", 0}, {"cached", 0}};
  std::map<Stage, Timings> stages_;
  std::map<uint64_t, std::pair<uint64_t, TimePoint>> asked_;  // the policy: episode, since when
  std::map<RunId, TimePoint> pulls_;                          // under way
  Timings answers_, pulled_;
  TimePoint confirmed_{};  // when the coordinator last did, or had nothing to
};

}  // namespace warpsmith
