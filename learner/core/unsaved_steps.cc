#include "learner/core/unsaved_steps.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

bool CheckpointIsDue(const Algorithm& algorithm, uint64_t saved_step, uint64_t step) {
  const auto interval = static_cast<uint64_t>(std::max(algorithm.checkpoint_steps, 1));
  return step / interval > saved_step / interval;
}

std::vector<CheckpointDurable> StepsAfter(const PolicyVersion& checkpoint,
                                          std::vector<CheckpointDurable> journal) {
  std::ranges::sort(journal, {}, &CheckpointDurable::version);
  std::vector<CheckpointDurable> steps;
  PolicyVersion last = checkpoint;
  for (CheckpointDurable& step : journal) {
    const PolicyVersion next{last.incarnation, last.step + 1};
    if (step.parent != last || step.version != next) continue;
    last = next;
    steps.push_back(std::move(step));
  }
  return steps;
}

void UnsavedSteps::Add(CheckpointDurable report) { reports_.push_back(std::move(report)); }

std::vector<UnsavedRollouts> UnsavedSteps::LatestRollouts() const {
  // Each message repeats this many steps, so a lost message loses none.
  constexpr size_t kRepeatedSteps = 16;
  std::vector<UnsavedRollouts> latest;
  for (size_t i = reports_.size() - std::min(reports_.size(), kRepeatedSteps); i < reports_.size();
       ++i)
    if (const auto& rollouts = reports_[i].report.rollouts)
      latest.push_back({.step = reports_[i].version.step,
                        .rollouts = {.all = rollouts->all, .signals = rollouts->signals}});
  return latest;
}

std::vector<CheckpointDurable> UnsavedSteps::Release(const PolicyVersion& checkpoint) {
  const auto unsaved = std::ranges::find_if(
      reports_, [&](const CheckpointDurable& report) { return report.version > checkpoint; });
  std::vector<CheckpointDurable> released(std::make_move_iterator(reports_.begin()),
                                          std::make_move_iterator(unsaved));
  reports_.erase(reports_.begin(), unsaved);
  return released;
}

}  // namespace warpsmith
