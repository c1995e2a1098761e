// A job that this worker holds: what of it is under way. Pure.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/clock.h"
#include "common/episode/episode.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/validation.h"
#include "common/model/tasks/task.h"
#include "schema/worker.h"
#include "worker/core/steps_log.h"

namespace warpsmith {

struct EpisodeWork {
  EpisodeJob job;
  Episode episode;
  StepsLog log;
  bool open = false;      // the policy has heard of it ...
  uint32_t told = 0;      // ... and knows so many of its steps
  TimePoint ask_again{};  // for its archive, or the steps that it does not know: not before
  std::optional<std::vector<ArchivedKernel>> archive = {};  // once the coordinator has sent it
};

struct EvaluationWork {
  EvaluationJob job;
  std::vector<int> tries;  // one a candidate: evaluations that ended in infrastructure
  size_t left = 0;         // candidates without a result
};

struct WorkerJob {
  JobId id;
  Fence fence;
  int device_index = 0;
  Duration longest{};  // until the deadline, from the grant, the last step, or a list's lane's last
                       // answer on
  TimePoint deadline;
  Duration extra_time{};     // for long replies, as in `longest`, and for waits for baselines
  uint64_t task_number = 0;  // the coordinator's
  TaskPtr task;              // null: on its way
  uint64_t evaluations = 0;
  bool moved = false;       // something happened since the last Progress
  TimePoint progress_at{};  // earliest next Progress
  TimePoint renew_at{};     // of a job that stands: its next Progress
  int policy_failures = 0;
  size_t unsettled = 0;  // its steps and its end that are not acknowledged, as last counted
  std::variant<EvaluationWork, EpisodeWork> work;
  // Evaluations that wait for the lane: 0 for an episode's, or the places of candidates.
  std::deque<size_t> ready;
  bool recalled = false;  // The coordinator has sent RecallJob, so the job returns to it.
  bool baseline_asked = false;
  bool baseline_prepared = false;
  bool preparation_considered = false;  // These two belong to task_preparer.h.
  bool task_in_preparation = false;
  FormulaNeeds formula_needs = {};

  EpisodeWork* episode() { return std::get_if<EpisodeWork>(&work); }
  const EpisodeWork* episode() const { return std::get_if<EpisodeWork>(&work); }
  // Returns the compiled baselines that the job or its reward formula names.
  std::vector<std::string> Baselines() const {
    const EpisodeWork* one = episode();
    std::vector<std::string> names =
        one != nullptr ? one->job.baselines : std::get<EvaluationWork>(work).job.baselines;
    for (const std::string& name : formula_needs.baselines)
      if (std::ranges::find(names, name) == names.end()) names.push_back(name);
    return names;
  }
  // Returns whether the job cannot go on without its baselines. Any other job's records list them
  // as missing, so a task that `torch.compile` fails on does not end a run in its validation.
  bool RequiresBaselines() const {
    const EpisodeWork* one = episode();
    if (one == nullptr) return false;
    const bool decides_reward = one->job.reward_formula.empty()
                                    ? one->job.reward == RewardKind::kMilestone
                                    : !formula_needs.baselines.empty();
    return decides_reward || !IsValidationGroup(one->job.id.group);
  }
  bool AwaitsBaseline() const { return !baseline_prepared && !Baselines().empty(); }
  bool WaitsFor(int lane) const {
    return device_index == lane && task && !ready.empty() && !AwaitsBaseline();
  }
  // Nothing left to run; results may still wait for their acknowledgement.
  bool Finished() const {
    const EpisodeWork* one = episode();
    return one != nullptr ? one->episode.state() == Episode::State::kEnded
                          : std::get<EvaluationWork>(work).left == 0;
  }
};

}  // namespace warpsmith
