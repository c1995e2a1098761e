// The runs whose checkpoints the learner found in its directory when it started.
#pragma once

#include <filesystem>
#include <set>
#include <vector>

#include "common/base/result.h"
#include "schema/coordinator.h"

namespace warpsmith {

class FoundRuns {
 public:
  explicit FoundRuns(std::filesystem::path directory);

  [[nodiscard]] const std::vector<LearnerRunState>& states() const { return found_; }
  // Checks a run's folder before the learner opens the run. Returns kCorrupt if the checkpoints
  // that were found cannot be this coordinator's, and sets them aside. It also returns kCorrupt if
  // checkpoints have appeared since the start.
  [[nodiscard]] Status Admit(RunId run, uint64_t incarnation);
  // Marks a run as finished that ended while no learner was there.
  void Forget(RunId run);
  [[nodiscard]] std::filesystem::path FolderOf(RunId run) const;

 private:
  const std::filesystem::path directory_;
  std::vector<LearnerRunState> found_;
  std::set<RunId> opened_;  // ever, by this process
};

}  // namespace warpsmith
