// Compares a validation round with its run's first and best rounds. A task is compared as
// soon as its own episodes have ended. Otherwise all timings would follow the round's slowest
// episode, and would then keep the evaluators from the training episodes for a long time.
//
// The rounds' kernels are read from the store one task at a time, and timed again in back-to-back
// jobs (common/model/scores/paired_timing.h). These jobs belong to the run, as its confirmations
// do, and are deleted when they end. Nothing but the final figures is stored, so a restarted
// coordinator cancels the old jobs and starts the comparison again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/model/scores/paired_timing.h"
#include "coordinator/core/cluster_state.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

[[nodiscard]] bool IsComparisonJob(const Job& job);

class RoundComparisons {
 public:
  RoundComparisons(ClusterState& state, Outbox& outbox) : state_(state), outbox_(outbox) {}

  // Starts or continues the comparison of the run's oldest running round. Returns the message for
  // the learner if that round is now complete, with or without a comparison.
  [[nodiscard]] std::optional<WeightsValidated> Advance(TimePoint now, TrainingRun& run);
  // Returns the run, which the caller must settle, or null if no comparison awaits the answer.
  [[nodiscard]] TrainingRun* On(TimePoint now, StoreAnswered& event);
  // These two do nothing for a job that is not a comparison's.
  void Judged(const Job& job, const EvaluationResult& result);
  void JobEnded(const Job& job);

  // Returns the jobs of comparisons that have been abandoned or lost. The caller must cancel them.
  [[nodiscard]] std::vector<JobId> OrphansOf(const TrainingRun& run) const;
  void Forget(RunId run) { open_.erase(run); }

 private:
  struct TimingJob {
    TimingBatch batch;
    std::vector<std::optional<Evaluation>> results;
  };
  struct OpenComparison {
    // The compared round is side 0. The first and the best round share a side if they are the same.
    std::vector<uint32_t> rounds;
    std::optional<size_t> first_side, best_side;
    PairedTotals over_first{}, over_best{};
    bool best_lacks_kernels = false;
    uint32_t admitted = 0;             // The round has admitted at least so many tasks.
    std::set<uint32_t> unread = {};    // These are positions of admitted tasks.
    std::optional<uint32_t> position;  // This task is being read.
    // The last entry holds the samples of the side that is being read.
    std::vector<std::vector<ValidationSample>> read = {{}};
    uint64_t query = 0;
    TimePoint ask_at{};
    std::map<JobId, TimingJob> jobs;
  };

  [[nodiscard]] OpenComparison Open(const TrainingRun& run, const ComparedRounds& with);
  // Sets `open.position` to an unread task whose episodes have ended, if there is one.
  static void ChooseTask(const TrainingRun& run, OpenComparison& open);
  void AddJob(TimePoint now, TrainingRun& run, OpenComparison& open, TimingBatch batch);
  static void AddResults(const RunSpec& spec, TimingJob job, OpenComparison& open);
  [[nodiscard]] TimingJob* FindJob(const Job& job);

  ClusterState& state_;
  Outbox& outbox_;
  std::map<RunId, OpenComparison> open_;
  // The core's other queries have small ids.
  uint64_t last_query_ = uint64_t{1} << 62;
};

}  // namespace warpsmith
