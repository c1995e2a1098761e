// What the learner tells Prometheus (docs/reference/metrics.md).
#pragma once

#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "common/metrics/server.h"
#include "common/net/transport.h"
#include "learner/shell/learner_run.h"

namespace warpsmith {

// Of the loop's thread.
class LearnerMetrics {
 public:
  explicit LearnerMetrics(MetricsServer& server) : server_(server) {}

  // A socket, and who is at its other end.
  void Watch(const std::string& to, std::function<TransportCounters()> counters) {
    sockets_[to] = std::move(counters);
  }
  void WatchWeights(std::function<uint64_t()> sent_bytes) { sent_bytes_ = std::move(sent_bytes); }
  // A durable checkpoint holds what came of the job.
  void Trained(const StepJob& job, const CheckpointDurable& report);
  void Turned(TimePoint now, bool registered, const std::string& queue_problem,
              const LearnerRuns& runs);

 private:
  MetricsServer& server_;
  std::map<std::string, std::function<TransportCounters()>> sockets_;
  std::function<uint64_t()> sent_bytes_;
  Timings steps_;
  prometheus::Histogram staleness_{
      prometheus::Histogram::BucketBoundaries{0, 1, 2, 4, 8, 16, 32, 64}};
  std::map<std::string_view, Duration> spent_;  // by what runs did
  std::map<RunId, StepReport> last_;
  double skipped_samples_ = 0, rejected_samples_ = 0;
  TimePoint turned_{};
};

}  // namespace warpsmith
