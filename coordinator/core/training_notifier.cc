#include "coordinator/core/training_notifier.h"

#include "coordinator/core/start_runs.h"
#include "coordinator/core/step_limits.h"

namespace warpsmith {

void TrainingNotifier::AnnounceTo(TimePoint now, Worker& worker, RunId run) {
  const auto* talk = state_.learner.FindTalk(run);
  if (talk == nullptr || !talk->weights) return;
  const auto in_use = worker.in_use.find(run);
  if (in_use != worker.in_use.end() && in_use->second >= talk->weights->version) return;
  worker.announced.emplace(run, now);
  outbox_.Emit(SendWorker{worker.id, *talk->weights});
}

std::string TrainingNotifier::StreamOf(RunId run) const {
  // A stream of its own for each incarnation: a learner that goes back to an older checkpoint needs
  // trajectories again that its predecessor's stream has dropped for good.
  return StreamPrefix(cluster_) + std::to_string(run.value()) + ":" +
         std::to_string(state_.learner.incarnation());
}

void TrainingNotifier::OpenStreamOf(const TrainingRun& run) {
  outbox_.Durably(OpenStream{run.id(), StreamOf(run.id()), run.ledger.base(), run.ledger.end()});
}

bool TrainingNotifier::AwaitsGroupsOf(TimePoint now, const TrainingRun& run) const {
  return run.learns() && state_.learner.alive(now);
}

std::set<GroupId> TrainingNotifier::ActiveGroups(TimePoint now, RunId run) const {
  std::set<GroupId> active;
  for (const JobId id : state_.jobs.OfRun(run)) {
    const Job& job = *state_.jobs.Find(id);
    if (job.state == JobState::kLeased || now < job.ready_at + state_.settings.lease)
      active.insert(job.episode()->id.group);
  }
  return active;
}

void TrainingNotifier::SendOpenGroups(const TrainingRun& run) {
  OpenGroups report{.run = run.id(),
                    .open = run.OpenTrainingGroups(),
                    .next_group = run.next_group(),
                    .end_seq = run.ledger.end(),
                    .staleness = static_cast<uint32_t>(run.staleness()),
                    .epoch = state_.epoch,
                    .number = ++group_reports_,
                    .last_step = LastAllowedStep(run)};
  const std::set<GroupId>& without_worker = state_.learner.Talk(run.id()).without_worker;
  for (OpenGroup& open : report.open) open.lacks_worker = without_worker.contains(open.group);
  outbox_.Durably(SendLearner{state_.learner.peer(), std::move(report)});
}

void TrainingNotifier::EpisodeEnded(TimePoint now, const TrainingRun& run, GroupId group) {
  if (!IsValidationGroup(group) && !run.IsLive(group) && AwaitsGroupsOf(now, run))
    SendOpenGroups(run);
}

void TrainingNotifier::SendStepLimit(TimePoint now, TrainingRun& run) {
  if (!AwaitsGroupsOf(now, run)) return;
  AdmitSteps(state_, outbox_, run);
  SendOpenGroups(run);
}

void TrainingNotifier::RepeatOpenGroups(TimePoint now, TrainingRun& run) {
  if (run.trains_on_conversations()) return SendStepLimit(now, run);
  if (run.ledger.drained() || !AwaitsGroupsOf(now, run)) return;
  std::set<GroupId>& without_worker = state_.learner.Talk(run.id()).without_worker;
  const std::set<GroupId> before = std::exchange(without_worker, {});
  if (state_.jobs.QueuedOf(run.id()) > 0) {
    const std::set<GroupId> active = ActiveGroups(now, run.id());
    for (const OpenGroup& open : run.OpenTrainingGroups()) {
      if (active.contains(open.group) || open.group.value() + 1 == run.next_group().value())
        continue;
      without_worker.insert(open.group);
      if (!before.contains(open.group))
        outbox_.Warn("group_not_awaited", {{"run", std::to_string(run.id().value())},
                                           {"group", std::to_string(open.group.value())}});
    }
  }
  SendOpenGroups(run);
}

void TrainingNotifier::TellLearner(TimePoint now, TrainingRun& run) {
  if (state_.learner.peer().empty()) return;
  // The learner hears that the run with this one's first weights has ended before it hears of this
  // one.
  const RunId start = StartRunOf(run.spec());
  if (IncompleteStageBefore(run, state_.runs) != nullptr || state_.live.contains(start) ||
      state_.ending.contains(start))
    return;
  auto& talk = state_.learner.Talk(run.id());
  if (talk.lost) return;
  if (talk.told && now - *talk.told < state_.settings.repeat) return;
  const bool train = !talk.confirmed;
  const bool close = run.state() == RunState::kFinishing;
  if (!train && !close) return;
  talk.told = now;
  if (!state_.learner.alive(now)) return;
  if (!run.start_runs_checked && run.awaits_first_weights() && ValidatesAfterStartRun(run.spec())) {
    if (!outbox_.StoreStands())
      outbox_.Durably(QueryStore{.call = {0, GetRun{run.id()}}, .status = run.Status()});
    return;
  }
  if (train)
    outbox_.Durably(
        SendLearner{state_.learner.peer(), TrainRun{run.id(), run.spec(), StreamOf(run.id())}});
  if (close)
    outbox_.Durably(SendLearner{state_.learner.peer(), CloseRun{run.id(), run.ledger.end()}});
}

}  // namespace warpsmith
