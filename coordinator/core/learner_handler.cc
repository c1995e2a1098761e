// What learners say.
#include "coordinator/core/learner_handler.h"

#include <algorithm>

#include "common/model/messages/protocol.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/request_failures.h"
#include "coordinator/core/run_monitor.h"
#include "coordinator/core/task_pack_cache.h"

namespace warpsmith {
namespace {

std::optional<LearnerRunState> StateOf(RunId run, const RegisterLearner& registration) {
  for (const LearnerRunState& state : registration.runs)
    if (state.run == run) return state;
  return std::nullopt;
}

void RefuseLearner(Outbox& outbox, const std::string& peer, const std::string& why) {
  outbox.Warn("learner_refused", {{"peer", peer}, {"why", why}});
  outbox.Emit(SendLearner{peer, Refused{why}});
}

// Gives a step to the run's monitor, and logs the alarms that it raises. Returns whether the step
// was new. It takes the step's groups out of `rollouts`.
bool WatchStep(Outbox& outbox, TrainingRun& run, uint64_t step, StepRollouts& rollouts) {
  const std::vector<GroupRollouts> groups = std::exchange(rollouts.by_group, {});
  const std::vector<SignalSpan>& spans = run.monitor().spans;
  if (!spans.empty() && step <= spans.back().last_step) return false;
  rollouts.standardized = groups.empty() ? rollouts.signals : run.task_levels.Standardize(groups);
  if (!MonitorStep(step, rollouts, rollouts.standardized, run.monitor())) return false;
  for (const RunAlarm& alarm : run.monitor().alarms)
    if (alarm.raised_step == step)
      outbox.Warn("run_alarm", {{"run", std::to_string(run.id().value())},
                                {"kind", ToString(alarm.kind)},
                                {"why", alarm.message}});
  return true;
}

}  // namespace

bool LearnerHandler::MayLearn(TimePoint now, const std::string& peer) {
  if (!state_.learner.alive(now) || peer == state_.learner.peer()) return true;
  if (state_.learner.IsHeardBeside(peer, now, state_.settings.heartbeat)) {
    const std::string why = "another learner (" + state_.learner.peer() +
                            ") is active, and only one is allowed: stop that one first";
    RefuseLearner(outbox_, peer, why);
  } else {
    // If that one has died, this finds nobody.
    outbox_.Emit(SendLearner{state_.learner.peer(), HeartbeatReply{state_.epoch}});
  }
  return false;
}

bool LearnerHandler::IsOfThisCluster(const std::string& peer, const std::string& cluster) {
  if (cluster.empty() || cluster == state_.cluster) return true;
  const std::string why =
      "its directory belongs to cluster " + cluster + ", but this coordinator serves cluster " +
      state_.cluster + ": give the coordinator the store of cluster " + cluster +
      ", or restore that with `warpsmith restore`; to join the new cluster, give the learner an "
      "empty directory";
  RefuseLearner(outbox_, peer, why);
  return false;
}

ClusterFacts LearnerHandler::Facts() const {
  ClusterFacts facts{state_.cluster, state_.learner.last_incarnation(), state_.lost.learner,
                     state_.settings.restored_runs};
  for (RunHistory& history : facts.runs) history.live = state_.live.contains(history.run);
  return facts;
}

void LearnerHandler::On(TimePoint now, LearnerSaid& event) {
  if (const auto* ask = std::get_if<AskCluster>(&event.message)) {
    if (IsOfThisCluster(event.peer, ask->cluster)) outbox_.Emit(SendLearner{event.peer, Facts()});
    return;
  }
  using Standing = LearnerSession::Standing;
  const Standing standing = state_.learner.StandingOf(event.peer);
  if (standing == Standing::kReplaced) {
    outbox_.Emit(
        SendLearner{event.peer, Refused{state_.learner.peer().empty()
                                            ? "the store was restored from a backup: restart this "
                                              "learner with the checkpoints from the same time"
                                            : "a newer learner has taken over: stop this one"}});
    return;
  }
  if (auto* registration = std::get_if<RegisterLearner>(&event.message)) {
    OnRegisterLearner(now, event.peer, std::move(*registration));
    return;
  }
  if (standing == Standing::kPending && state_.learner.Remembers(event.peer)) {
    if (!MayLearn(now, event.peer)) return;
    TakeOver(now, event.peer);
  }
  if (!state_.learner.registered(event.peer)) {
    outbox_.Emit(SendLearner{event.peer, Unknown{}});
    return;
  }
  state_.learner.Heard(now);
  const auto handle = [&]<typename Message>(Message& message) {
    if constexpr (std::is_same_v<Message, AskTaskPacks>) {
      if (const TrainingRun* run = state_.FindRun(message.run); run != nullptr && run->live())
        outbox_.Emit(SendLearner{event.peer, PageOfPacks(run->packs(), message)});
      else
        outbox_.Durably(SendLearner{event.peer, ForgetRun{message.run}});
    } else if constexpr (std::is_same_v<Message, ValidateWeights>) {
      // The learner repeats the request, so replies must not pile up while the store cannot write.
      const auto live = state_.live.find(message.run);
      if (live == state_.live.end() || outbox_.StoreStands()) return;
      TrainingRun& run = *live->second;
      if (const auto verdict = run.validation.Answer(message, run.line)) {
        outbox_.Durably(SendLearner{event.peer, *verdict});
      } else if (run.validation.Start(message, run.line, ValidatesBesideTraining(run.spec()))) {
        outbox_.PutAll(run.validation.TakeChanges());
        state_.jobs.Touch(run.id());
      }
    } else if constexpr (std::is_same_v<Message, TrajectoriesTaken>) {
      const auto live = state_.live.find(message.run);
      if (live == state_.live.end() || outbox_.StoreStands()) return;
      if (TrainingRun& run = *live->second; run.trains_on_conversations()) {
        uint64_t& step = state_.learner.Confirm(message.run).step;
        step = std::max(step, message.version.step);
        return notifier_.SendStepLimit(now, run);
      }
      // If the step's announcement was lost, groups in these places would start with old weights.
      if (message.version > live->second->line.newest()) return;
      live->second->ledger.Take(message.watermark);
      live->second->RecordSignals(message.signals);
      for (auto& [step, rollouts] : message.unsaved)
        if (step <= message.version.step && WatchStep(outbox_, *live->second, step, rollouts))
          outbox_.Put(live->second->Change());
      state_.jobs.Touch(message.run);
      // Redis need not hold the batches between two checkpoints, because a restarted learner gets a
      // new stream from the store.
      outbox_.Durably(
          TrimStream{message.run, std::min(message.watermark.below, live->second->ledger.end())});
    } else {
      OnLearner(now, message);
    }
  };
  std::visit(handle, event.message);
}

std::optional<ClientReply> LearnerHandler::Relay(TimePoint now, const ClientAsked& asked,
                                                 TransferRequest request) {
  if (!state_.learner.alive(now))
    return FailureReply(
        {ErrorCode::kUnavailable, "no learner is running; check `warpsmith status`"});
  outbox_.Emit(
      SendLearner{state_.learner.peer(),
                  RelayedRequest{asked.client.value(), asked.call.id, std::move(request)}});
  return std::nullopt;
}

void LearnerHandler::OnLearner(TimePoint /*now*/, RelayedReply& message) {
  ClientAnswer answer{message.call, LearnerAnswered{std::move(message.reply)}};
  if (!message.error_code.empty()) answer.reply = RequestFailed{message.error_code, message.error};
  outbox_.Emit(AnswerClient{ClientId(message.client), std::move(answer)});
}

void LearnerHandler::OnLearner(TimePoint, Unrecognized& message) {
  outbox_.Warn("message_unrecognized",
               {{"learner", state_.learner.peer()}, {"number", std::to_string(message.number)}});
}

void LearnerHandler::On(TimePoint, LearnerGone& event) {
  if (!state_.learner.registered(event.peer)) return;
  state_.learner.Gone();
  for (const std::string& other : state_.learner.TakeWaiting())
    outbox_.Emit(SendLearner{other, Unknown{}});
}

void LearnerHandler::OnRegisterLearner(TimePoint now, const std::string& peer,
                                       RegisterLearner message) {
  if (const Status protocol = CheckProtocol("coordinator", "learner", message.protocol_version);
      !protocol)
    return RefuseLearner(outbox_, peer, protocol.error().message);
  if (!IsOfThisCluster(peer, message.cluster)) return;
  if (const Status can_be = checks_.CheckRegistration(message); !can_be)
    return RefuseLearner(outbox_, peer, can_be.error().message);
  if (!MayLearn(now, peer)) return;
  if (state_.learner.StandingOf(peer) == LearnerSession::Standing::kUnknown) {
    uint64_t above = 0;
    for (const LearnerRunState& state : message.runs)
      above = std::max(above, state.version.incarnation);
    const LearnerRegistered registered = state_.learner.Admit(peer, above);
    outbox_.Put(registered);
    outbox_.Say("learner_registered",
                {{"peer", peer}, {"incarnation", std::to_string(registered.incarnation)}});
  }
  outbox_.Durably(SendLearner{peer, WelcomeLearner{state_.epoch, state_.learner.IncarnationOf(peer),
                                                   state_.settings.heartbeat, state_.settings.redis,
                                                   state_.cluster, state_.lost.learner}});
  for (const LearnerRunState& state : message.runs) {
    const TrainingRun* run = state_.FindRun(state.run);
    if (run == nullptr || !run->live()) outbox_.Durably(SendLearner{peer, ForgetRun{state.run}});
  }
  if (state_.learner.StandingOf(peer) == LearnerSession::Standing::kPending) {
    state_.learner.Remember(peer, std::move(message));
    return;
  }
  // The same process as before: its watermark may be older than what it has reported since
  // (messages can be late), so it moves nothing.
  state_.learner.Readmit(now, message);
  for (const auto& [id, run] : state_.runs) (void)HasCheckpointOf(run, message);
  TellAllRuns(now);
}

void LearnerHandler::TakeOver(TimePoint now, const std::string& peer) {
  const RegisterLearner registration = state_.learner.TakeOver(peer, now);
  outbox_.Put(LearnerTookOver{state_.learner.incarnation()});
  outbox_.Say("learner_took_over",
              {{"peer", peer}, {"incarnation", std::to_string(state_.learner.incarnation())}});
  for (auto& [id, run] : state_.runs) {
    if (!run.live() || !run.learns()) continue;
    if (!HasCheckpointOf(run, registration)) continue;
    const auto state = StateOf(id, registration);
    ResumeRun(run, state ? *state : LearnerRunState{id, {}, {}});
  }
  TellAllRuns(now);
}

bool LearnerHandler::HasCheckpointOf(const TrainingRun& run, const RegisterLearner& registration) {
  if (!run.live() || run.ledger.consumed() == 0 || StateOf(run.id(), registration)) return true;
  state_.learner.Talk(run.id()).lost = true;
  outbox_.Warn("run_checkpoints_lost", {{"run", std::to_string(run.id().value())},
                                        {"learner", state_.learner.peer()},
                                        {"directory", state_.learner.directory()}});
  return false;
}

void LearnerHandler::TellAllRuns(TimePoint now) {
  for (auto& [id, run] : state_.runs) {
    if (!run.live() || !run.learns() || state_.learner.Talk(id).lost) continue;
    notifier_.OpenStreamOf(run);
    notifier_.TellLearner(now, run);
  }
}

void LearnerHandler::ResumeRun(TrainingRun& run, const LearnerRunState& state) {
  const auto resumed = run.ledger.Resume(run.id(), state.watermark, state.version);
  for (const auto& mark : resumed.consumed) outbox_.Put(mark);
  for (const auto& mark : resumed.undone) outbox_.Put(mark);
  ForkLine(run, state.version);
  outbox_.Say("run_resumed", {{"run", std::to_string(run.id().value())},
                              {"version", ToString(state.version)},
                              {"consumed", std::to_string(run.ledger.consumed())},
                              {"undone", std::to_string(resumed.undone.size())}});
}

void LearnerHandler::ForkLine(TrainingRun& run, const PolicyVersion& from) {
  run.Fork(from, state_.learner.incarnation());
  if (RewindMonitor(from.step, run.monitor())) outbox_.Put(run.Change());
  state_.jobs.Touch(run.id());
  outbox_.Put(LineForked{run.id(), from, state_.learner.incarnation()});
  if (!ValidatesBesideTraining(run.spec()) && run.validation.AbandonIfWeightsLost(run.line))
    CancelAbandonedRound(run);
}

void LearnerHandler::CancelAbandonedRound(TrainingRun& run) {
  outbox_.PutAll(run.validation.TakeChanges());
  lifecycle_.CancelEpisodes(
      run, "the learner lost the weights of its validation round", [&](GroupId group) {
        return IsValidationGroup(group) && run.validation.RunningRoundOf(group) == nullptr;
      });
}

void LearnerHandler::OnLearner(TimePoint, RegisterLearner&) {}  // OnRegisterLearner took it

// The reply was sent before the sender's registration was checked.
void LearnerHandler::OnLearner(TimePoint /*now*/, AskCluster& /*message*/) {}

void LearnerHandler::OnLearner(TimePoint now, Heartbeat& message) {
  state_.learner_upload_error = std::move(message.object_store_error);
  outbox_.Emit(SendLearner{state_.learner.peer(), HeartbeatReply{state_.epoch}});
  // The repetitions must not pile up while the store cannot write.
  if (outbox_.StoreStands()) return;
  for (const auto& [id, run] : state_.live) notifier_.RepeatOpenGroups(now, *run);
}

void LearnerHandler::OnLearner(TimePoint now, WeightsAnnouncement& message) {
  TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || !run->live()) {
    outbox_.Emit(SendLearner{state_.learner.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = state_.learner.Confirm(message.run);
  Status can_be = checks_.CheckVersion(*run, message.version);
  if (can_be && message.version.incarnation != state_.learner.incarnation())
    can_be =
        Fail(ErrorCode::kInvalidInput, "version " + ToString(message.version) + " from learner " +
                                           std::to_string(state_.learner.incarnation()));
  if (!can_be) {
    outbox_.Warn("announcement_refused",
                 {{"learner", state_.learner.peer()}, {"why", can_be.error().message}});
    return;
  }
  if (talk.weights && message.version < talk.weights->version) return;  // late
  const bool newer = !talk.weights || message.version > talk.weights->version;
  talk.weights = message;
  if (newer) talk.waits.clear();
  if (newer) state_.throughput.OnWeights(state_, *run, message.version);
  if (run->StartAtGroup(message.next_group, message.consumed_groups)) outbox_.Put(run->Change());
  run->line.Advance(message.version);
  if (ValidatesBesideTraining(run->spec()) && run->validation.AbandonIfNotServed(message))
    CancelAbandonedRound(*run);
  state_.jobs.Touch(message.run);
  for (auto& [id, worker] : state_.workers.all()) {
    if (newer) worker.announced.erase(message.run);
    notifier_.AnnounceTo(now, worker, message.run);
  }
}

void LearnerHandler::OnLearner(TimePoint now, CheckpointDurable& message) {
  // It is said until it is acknowledged, and must not pile up while the store cannot write.
  if (outbox_.StoreStands()) return;
  const std::string peer = state_.learner.peer();
  const auto live = state_.live.find(message.run);
  TrainingRun* run = live == state_.live.end() ? nullptr : live->second;
  if (const Status can_be = run == nullptr ? Status() : checks_.CheckVersion(*run, message.version);
      !can_be)
    return RefuseLearner(outbox_, peer, can_be.error().message);
  outbox_.Durably(SendLearner{peer, AckCheckpoint{message.run, message.version}});
  if (run == nullptr) {  // what a run has ended with stays
    outbox_.Durably(SendLearner{peer, ForgetRun{message.run}});
    return;
  }
  state_.learner.Confirm(message.run);
  const int64_t errors = run->ledger.errors();
  const auto marks = run->ledger.Consume(message);
  if (run->ledger.errors() != errors)
    outbox_.Warn("consumed_twice", {{"run", std::to_string(message.run.value())},
                                    {"version", ToString(message.version)},
                                    {"places", std::to_string(run->ledger.errors() - errors)}});
  run->line.Advance(message.version);
  const RunId id = message.run;
  state_.jobs.Touch(id);
  const uint64_t below = std::min(message.watermark.below, run->ledger.base());
  // A step on conversations consumes no episodes, so its number shows whether it is new.
  const bool is_new = run->trains_on_conversations() ? message.report.step > run->supervised_step()
                                                     : !marks.empty();
  const bool has_discards =
      is_new && (!message.report.discards.empty() || message.report.skipped_samples > 0 ||
                 !message.report.set_aside.empty());
  if (has_discards) run->CountDiscards(message.report);
  const bool lacks_gradient = run->CountMissingGradient(message.report, !marks.empty());
  const bool measured = state_.throughput.OnReport(*run, message);
  const bool watched = message.report.rollouts &&
                       WatchStep(outbox_, *run, message.version.step, *message.report.rollouts);
  if (run->CountStep(message.report) || has_discards || lacks_gradient || measured || watched)
    outbox_.Put(run->Change());
  outbox_.Put(CheckpointRecorded{std::move(message)});
  for (const auto& mark : marks) outbox_.Put(mark);
  outbox_.Durably(TrimStream{id, below});
  lifecycle_.SettleRun(now, *run);
}

void LearnerHandler::OnLearner(TimePoint now, RunTrained& message) {
  TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || !run->live()) {
    outbox_.Durably(SendLearner{state_.learner.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = state_.learner.Confirm(message.run);
  if (run->state() != RunState::kFinishing) return;  // of a close that a restart has forgotten
  if (!talk.trained) talk.trained = now;
  lifecycle_.SettleRun(now, *run);
}

void LearnerHandler::OnLearner(TimePoint now, RunWaits& message) {
  TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || !run->live()) {
    outbox_.Durably(SendLearner{state_.learner.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = state_.learner.Confirm(message.run);
  if (talk.weights && message.version < talk.weights->version) return;  // late
  if (talk.waits != message.why && !message.why.empty())
    outbox_.Warn("run_waits", {{"run", std::to_string(message.run.value())}, {"why", message.why}});
  talk.waits = std::move(message.why);
  talk.awaits_resume = message.failure != 0;
  talk.on_queue = message.on_queue;
  if (message.failure > talk.paused_for) {
    talk.paused_for = message.failure;
    if (run->paused()) return;
    run->SetPaused(true);
    outbox_.Put(run->Change());
    lifecycle_.ApplyPause(now, *run);
    state_.jobs.Touch(message.run);
    outbox_.Say("run_paused", {{"run", std::to_string(message.run.value())}});
  } else if (talk.awaits_resume && !run->paused()) {
    outbox_.Durably(SendLearner{state_.learner.peer(), RetryStep{message.run, message.failure}});
  }
}

void LearnerHandler::OnLearner(TimePoint, AskSteps& message) {
  outbox_.Emit(ReadSteps{state_.learner.peer(), message});
}

void LearnerHandler::OnLearner(TimePoint now, RunRefused& message) {
  TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || !run->live()) {
    outbox_.Durably(SendLearner{state_.learner.peer(), ForgetRun{message.run}});
    return;
  }
  lifecycle_.AbandonRun(now, *run, RunState::kFailed,
                        "the learner cannot train it: " + message.why);
}

}  // namespace warpsmith
