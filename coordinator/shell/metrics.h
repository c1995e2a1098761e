// What the coordinator tells Prometheus (docs/reference/metrics.md), from what its core says
// anyway: records, effects, and what can be asked of it.
#pragma once

#include <array>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/metrics/server.h"
#include "coordinator/core/coordinator.h"
#include "coordinator/shell/port.h"

namespace warpsmith {

// Of the loop's thread.
class CoordinatorMetrics {
 public:
  // `known` is what the core begins with, `store` the store's file.
  CoordinatorMetrics(MetricsServer& server, const Snapshot& known, std::filesystem::path store,
                     TimePoint now);

  void See(TimePoint now, const Event& event);    // before the core hears of it
  void See(TimePoint now, const Effect& effect);  // before it is done
  // `ask_port` is called only when figures are due.
  void Turned(TimePoint now, const Coordinator& core,
              const std::function<PortCounters()>& ask_port);

 private:
  struct TenantCounts {
    std::map<JobState, int64_t> jobs;
    std::map<std::string_view, int64_t> evaluations;  // by outcome
  };
  struct Job {
    TenantCounts* tenant = nullptr;
    std::map<JobState, int64_t>* suite = nullptr;  // its suite's counts
    JobState state = JobState::kQueued;
    TimePoint since{};
    bool failed = false;  // its attempt, and it was not queued since
  };
  using Trajectory = std::pair<RunId, uint64_t>;  // place in its run's stream
  // By the words of two labels.
  using Counts = std::map<std::pair<std::string_view, std::string_view>, int64_t>;

  void On(TimePoint now, const JobAdded& record);
  void On(TimePoint now, const JobChanged& record);
  void On(TimePoint now, const AttemptFailed& record);
  void On(TimePoint now, const StepsAccepted& record);
  void On(TimePoint, const EvaluationAccepted& record) { Count(record.job, record.evaluation); }
  void On(TimePoint now, const RunAdded& record);
  void On(TimePoint, const GpuTimeCounted& record) { gpu_seconds_[record.tenant] = record.seconds; }
  void On(TimePoint now, const TrajectoryAccepted& record);
  void On(TimePoint now, const TrajectoryConsumed& record);
  void On(TimePoint now, const ConsumptionUndone& record);
  void On(TimePoint now, const RunChanged& record);
  void On(TimePoint, const auto&) {}
  void Count(JobId job, const Evaluation& evaluation);
  [[nodiscard]] TenantCounts& CountsOf(const JobAdded& record);
  void AddTenants(MetricSheet& sheet) const;
  void AddSafeguards(bool learner_alive, MetricSheet& sheet) const;
  std::string Tell(TimePoint now, const Coordinator& core, MetricSheet& sheet) const;

  MetricsServer& server_;
  const std::filesystem::path store_;
  std::map<JobId, Job> jobs_;                                  // that have not ended
  std::map<std::string, std::map<JobState, int64_t>> suites_;  // of those
  std::map<Trajectory, TimePoint> unconsumed_;                 // when each was accepted
  std::deque<std::pair<uint64_t, TimePoint>> unstored_;        // batches, and when each was made
  std::map<RunId, std::string> run_tenants_;                   // of live runs
  std::map<std::string, TenantCounts> tenants_;
  std::map<std::string, double> gpu_seconds_;
  Counts transitions_, evaluations_;
  std::map<std::string_view, int64_t> failures_, fates_;
  Timings waits_, dispatch_, commits_;
  StoreHealth store_health_;
  RedisHealth redis_health_;
  SafeguardHealth safeguards_;
  std::string learner_upload_error_;
  TimePoint redis_told_{};
  int64_t workers_lost_ = 0;
};

}  // namespace warpsmith
