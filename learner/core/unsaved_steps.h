// The steps that a learner has trained and published, but that no checkpoint holds yet. Pure.
//
// The learner records each step's report in a journal before it announces the step's weights, and
// sends the report only when a checkpoint holds the step. After a restart, it trains the journal's
// batches again from the newest checkpoint. The published versions therefore stay in the lineage,
// and the episodes that were sampled from them do not become stale.
#pragma once

#include <cstdint>
#include <vector>

#include "schema/learner.h"

namespace warpsmith {

// Returns whether the weights of `step` must be saved, if those of `saved_step` were saved last.
[[nodiscard]] bool CheckpointIsDue(const Algorithm& algorithm, uint64_t saved_step, uint64_t step);

// Returns the steps of `journal` that continue `checkpoint` without a gap, oldest first.
[[nodiscard]] std::vector<CheckpointDurable> StepsAfter(const PolicyVersion& checkpoint,
                                                        std::vector<CheckpointDurable> journal);

class UnsavedSteps {
 public:
  void Add(CheckpointDurable report);
  // Removes and returns the reports of the steps that this durable checkpoint holds, oldest first.
  [[nodiscard]] std::vector<CheckpointDurable> Release(const PolicyVersion& checkpoint);
  // Returns TrajectoriesTaken::unsaved.
  [[nodiscard]] std::vector<UnsavedRollouts> LatestRollouts() const;
  [[nodiscard]] bool empty() const { return reports_.empty(); }

 private:
  std::vector<CheckpointDurable> reports_;
};

}  // namespace warpsmith
