// What is kept no longer: runs that somebody deletes or that ended long ago, and the oldest lists
// of candidates.
#include "coordinator/core/coordinator.h"

namespace warpsmith {

std::string Coordinator::WhyKept(const TrainingRun& run) const {
  const std::string number = std::to_string(run.id().value());
  if (run.live())
    return "run " + number + " has not ended: `warpsmith cancel " + number + "` first";
  if (!run.finals.jobs.empty())
    return "the best kernels of run " + number + " are still being confirmed: try again afterwards";
  return "";
}

void Coordinator::Ended(const TrainingRun& run) { ended_runs_.insert({EndOf(run), run.id()}); }

TimePoint Coordinator::EndOf(const TrainingRun& run) const { return SteadyTime(run.ended_at_ms()); }

void Coordinator::Delete(TrainingRun& run) {
  if (ended_runs_.erase({EndOf(run), run.id()}) == 0) return;  // it is being deleted
  submissions_.Forget(run.key());
  Put(RunDeleted{run.id()});
  Durably(RunDeletionStored{run.id()});
  Say("run_deleted", {{"run", std::to_string(run.id().value())}});
}

std::optional<TimePoint> Coordinator::NextRunToDelete() const {
  if (settings_.keep_runs == Duration{} || !store_.ok) return std::nullopt;
  for (const auto& [ended, id] : ended_runs_)
    if (WhyKept(runs_.at(id)).empty()) return ended + settings_.keep_runs;
  return std::nullopt;
}

void Coordinator::DeleteOldRuns(TimePoint now) {
  if (settings_.keep_runs == Duration{} || !store_.ok) return;
  for (auto next = ended_runs_.begin(); next != ended_runs_.end();) {
    const auto [ended, id] = *next++;
    if (ended + settings_.keep_runs > now) return;
    if (TrainingRun& run = runs_.at(id); WhyKept(run).empty()) Delete(run);
  }
}

void Coordinator::DeleteOldLists() {
  if (!store_.ok) return;
  std::vector<JobId> old = submissions_.ForgetOldLists(settings_.keep_lists);
  if (!old.empty()) Put(ListsDeleted{std::move(old)});
}

}  // namespace warpsmith
