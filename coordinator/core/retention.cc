// What is kept no longer: runs that somebody deletes or that ended long ago, and the oldest lists
// of candidates.
#include "coordinator/core/retention.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/runs/policy_kind.h"
#include "coordinator/core/archive.h"

namespace warpsmith {

std::string Retention::WhyKept(const TrainingRun& run) const {
  const std::string number = std::to_string(run.id().value());
  if (run.live())
    return "run " + number + " has not ended: `warpsmith cancel " + number + "` first";
  if (!run.finals.jobs.empty())
    return "the best kernels of run " + number + " are still being confirmed: try again afterwards";
  // A run that has ended can be continued too, and then needs the whole archive.
  for (auto later = state_.runs.upper_bound(run.id()); later != state_.runs.end(); ++later)
    if (const RunSpec& spec = later->second.spec();
        !later->second.is_being_deleted &&
        std::ranges::count(RunsOfArchive(spec, state_.runs), run.id()) > 0 &&
        ArchiveSizeOf(PolicyOf(spec)) > 0)
      return fmt::format("run {0} continues the archive of run {1}: delete run {0} first",
                         later->first.value(), number);
  return "";
}

void Retention::Ended(const TrainingRun& run) { ended_runs_.insert({EndOf(run), run.id()}); }

TimePoint Retention::EndOf(const TrainingRun& run) const {
  return state_.SteadyTime(run.ended_at_ms());
}

void Retention::Delete(TrainingRun& run, bool expired) {
  if (ended_runs_.erase({EndOf(run), run.id()}) == 0) return;  // it is being deleted
  run.is_being_deleted = true;
  state_.submissions.Forget(run.key());
  outbox_.Put(RunDeleted{run.id(), expired});
  outbox_.Durably(RunDeletionStored{run.id()});
  outbox_.Say("run_deleted", {{"run", std::to_string(run.id().value())}});
}

std::optional<TimePoint> Retention::NextRunToDelete() const {
  if (state_.settings.keep_runs == Duration{} || !outbox_.store_ok()) return std::nullopt;
  for (const auto& [ended, id] : ended_runs_)
    if (WhyKept(state_.runs.at(id)).empty()) return ended + state_.settings.keep_runs;
  return std::nullopt;
}

void Retention::DeleteOldRuns(TimePoint now) {
  if (state_.settings.keep_runs == Duration{} || !outbox_.store_ok()) return;
  for (auto next = ended_runs_.begin(); next != ended_runs_.end();) {
    const auto [ended, id] = *next++;
    if (ended + state_.settings.keep_runs > now) return;
    if (TrainingRun& run = state_.runs.at(id); WhyKept(run).empty()) Delete(run, true);
  }
}

void Retention::DeleteOldLists() {
  if (state_.settings.keep_lists == 0 || !outbox_.store_ok()) return;
  std::vector<JobId> old = state_.submissions.ForgetOldLists(state_.settings.keep_lists);
  if (old.empty()) return;
  outbox_.Say("jobs_deleted", {{"count", std::to_string(old.size())}});
  outbox_.Put(ListsDeleted{std::move(old)});
}

}  // namespace warpsmith
