// Calls a run's Python reward function (engine/warpsmith_engine/rewards) on a batch.
//
// Every call reads the model list again and starts a new process. A corrected function therefore
// applies when the run is resumed, and no failure of the function can harm the learner.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/trajectory.h"
#include "learner/core/custom_rewards.h"
#include "schema/run.h"

namespace warpsmith {

class RewardCaller {
 public:
  // `packs` hold the tasks of a packed run. kInvalidInput: the list lacks the run's function.
  [[nodiscard]] static Result<RewardCaller> Make(const RunSpec& spec,
                                                 std::span<const TaskPack> packs,
                                                 const std::filesystem::path& list);

  // Returns an entry for each episode. `step` counts the run's steps before this batch. An error's
  // message has a summary in its first line, and then the traceback.
  [[nodiscard]] Result<std::vector<CustomScores>> Score(std::span<const Trajectory> batch,
                                                        uint64_t step) const;

 private:
  RewardCaller() = default;

  std::filesystem::path list_;
  std::string name_;
  bool may_set_advantages_ = false;
  int64_t max_tokens_ = 0;
  std::map<TaskId, std::string> tasks_;  // Each value is JSON.
};

}  // namespace warpsmith
