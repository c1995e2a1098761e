// What learners say.
#include <algorithm>

#include "common/model/earlier_release.h"
#include "coordinator/core/coordinator.h"

namespace warpsmith {

namespace {

std::optional<LearnerRunState> StateOf(RunId run, const RegisterLearner& registration) {
  for (const LearnerRunState& state : registration.runs)
    if (state.run == run) return state;
  return std::nullopt;
}

}  // namespace

std::string Coordinator::StreamOf(RunId run) const {
  // A stream of its own for each incarnation: a learner that goes back to an older checkpoint needs
  // trajectories again that its predecessor's stream has dropped for good.
  return StreamPrefix(cluster_) + std::to_string(run.value()) + ":" +
         std::to_string(learner_.incarnation());
}

void Coordinator::On(TimePoint now, LearnerSaid& event) {
  using Standing = LearnerSession::Standing;
  const Standing standing = learner_.StandingOf(event.peer);
  if (standing == Standing::kReplaced) {
    Emit(SendLearner{event.peer, Refused{learner_.peer().empty()
                                             ? "the store was restored from a backup: restart this "
                                               "learner with the checkpoints from the same time"
                                             : "a newer learner has taken over: stop this one"}});
    return;
  }
  if (auto* registration = std::get_if<RegisterLearner>(&event.message)) {
    OnRegisterLearner(now, event.peer, std::move(*registration));
    return;
  }
  if (standing == Standing::kPending && learner_.Remembers(event.peer)) {
    if (!MayLearn(now, event.peer)) return;
    TakeOver(now, event.peer);
  }
  if (!learner_.registered(event.peer)) {
    Emit(SendLearner{event.peer, Unknown{}});
    return;
  }
  learner_.Heard(now);
  const auto handle = [&]<typename Message>(Message& message) {
    if constexpr (std::is_same_v<Message, AskTaskPacks>) {
      if (const TrainingRun* run = FindRun(message.run); run != nullptr && run->live())
        Emit(SendLearner{event.peer, PageOfPacks(run->packs(), message)});
      else
        Durably(SendLearner{event.peer, ForgetRun{message.run}});
    } else if constexpr (std::is_same_v<Message, ValidateWeights>) {
      // The learner repeats the request, so replies must not pile up while the store cannot write.
      const auto live = live_.find(message.run);
      if (live == live_.end() || StoreStands()) return;
      TrainingRun& run = *live->second;
      if (const auto verdict = run.validation.Answer(message, run.line)) {
        Durably(SendLearner{event.peer, *verdict});
      } else if (run.validation.Start(message, run.line)) {
        Put(run.validation.Change());
        jobs_.Touch(run.id());
      }
    } else if constexpr (std::is_same_v<Message, TrajectoriesTaken>) {
      const auto live = live_.find(message.run);
      if (live == live_.end() || StoreStands()) return;
      live->second->ledger.Take(message.watermark);
      jobs_.Touch(message.run);
      // Redis need not hold the batches between two checkpoints, because a restarted learner gets a
      // new stream from the store.
      Durably(
          TrimStream{message.run, std::min(message.watermark.below, live->second->ledger.end())});
    } else {
      OnLearner(now, message);
    }
  };
  std::visit(handle, event.message);
}

void Coordinator::OnLearner(TimePoint, Unrecognized& message) {
  Warn("message_unrecognized",
       {{"learner", learner_.peer()}, {"number", std::to_string(message.number)}});
}

void Coordinator::On(TimePoint, LearnerGone& event) {
  if (!learner_.registered(event.peer)) return;
  learner_.Gone();
  for (const std::string& other : learner_.TakeWaiting()) Emit(SendLearner{other, Unknown{}});
}

void Coordinator::OnRegisterLearner(TimePoint now, const std::string& peer,
                                    RegisterLearner message) {
  const auto protocol =
      CommonProtocol("learner", message.protocol_version, message.newest_protocol);
  if (!protocol) {
    Warn("learner_refused", {{"peer", peer}, {"why", protocol.error().message}});
    Emit(SendLearner{peer, Refused{protocol.error().message}});
    return;
  }
  if (const Status can_be = CheckRegistration(message); !can_be) {
    Warn("learner_refused", {{"peer", peer}, {"why", can_be.error().message}});
    Emit(SendLearner{peer, Refused{can_be.error().message}});
    return;
  }
  if (!MayLearn(now, peer)) return;
  if (learner_.StandingOf(peer) == LearnerSession::Standing::kUnknown) {
    uint64_t above = 0;
    for (const LearnerRunState& state : message.runs)
      above = std::max(above, state.version.incarnation);
    const LearnerRegistered registered = learner_.Admit(peer, above);
    Put(registered);
    Say("learner_registered",
        {{"peer", peer}, {"incarnation", std::to_string(registered.incarnation)}});
  }
  Durably(SendLearner{peer, WelcomeLearner{epoch_, learner_.IncarnationOf(peer),
                                           settings_.heartbeat, settings_.redis, *protocol, true}});
  for (const LearnerRunState& state : message.runs) {
    const TrainingRun* run = FindRun(state.run);
    if (run == nullptr || !run->live()) Durably(SendLearner{peer, ForgetRun{state.run}});
  }
  if (learner_.StandingOf(peer) == LearnerSession::Standing::kPending) {
    learner_.Remember(peer, std::move(message));
    return;
  }
  // The same process as before: its watermark may be older than what it has reported since
  // (messages can be late), so it moves nothing.
  learner_.Readmit(now, message);
  for (const auto& [id, run] : runs_) (void)HasCheckpointOf(run, message);
  TellAllRuns(now);
}

void Coordinator::TakeOver(TimePoint now, const std::string& peer) {
  const RegisterLearner registration = learner_.TakeOver(peer, now);
  Put(LearnerTookOver{learner_.incarnation()});
  Say("learner_took_over",
      {{"peer", peer}, {"incarnation", std::to_string(learner_.incarnation())}});
  for (auto& [id, run] : runs_) {
    if (!run.live() || !run.learns()) continue;
    if (!HasCheckpointOf(run, registration)) continue;
    const auto state = StateOf(id, registration);
    ResumeRun(run, state ? *state : LearnerRunState{id, {}, {}});
  }
  TellAllRuns(now);
}

bool Coordinator::HasCheckpointOf(const TrainingRun& run, const RegisterLearner& registration) {
  if (!run.live() || run.ledger.consumed() == 0 || StateOf(run.id(), registration)) return true;
  learner_.Talk(run.id()).lost = true;
  Warn("run_checkpoints_lost", {{"run", std::to_string(run.id().value())},
                                {"learner", learner_.peer()},
                                {"directory", learner_.directory()}});
  return false;
}

void Coordinator::TellAllRuns(TimePoint now) {
  for (auto& [id, run] : runs_) {
    if (!run.live() || !run.learns() || learner_.Talk(id).lost) continue;
    OpenStreamOf(run);
    TellLearner(now, run);
  }
}

void Coordinator::ResumeRun(TrainingRun& run, const LearnerRunState& state) {
  const auto resumed = run.ledger.Resume(run.id(), state.watermark, state.version);
  for (const auto& mark : resumed.consumed) Put(mark);
  for (const auto& mark : resumed.undone) Put(mark);
  ForkLine(run, state.version);
  Say("run_resumed", {{"run", std::to_string(run.id().value())},
                      {"version", ToString(state.version)},
                      {"consumed", std::to_string(run.ledger.consumed())},
                      {"undone", std::to_string(resumed.undone.size())}});
}

void Coordinator::ForkLine(TrainingRun& run, const PolicyVersion& from) {
  run.line.Fork(from, learner_.incarnation());
  jobs_.Touch(run.id());
  Put(LineForked{run.id(), from, learner_.incarnation()});
  if (!run.validation.AbandonIfWeightsLost(run.line)) return;
  Put(run.validation.Change());
  CancelEpisodes(run, "the learner lost the weights of its validation round", IsValidationGroup);
}

void Coordinator::OpenStreamOf(const TrainingRun& run) {
  Durably(OpenStream{run.id(), StreamOf(run.id()), run.ledger.base(), run.ledger.end(),
                     IsRelease01(learner_.protocol())});
}

void Coordinator::TellLearner(TimePoint now, TrainingRun& run) {
  if (learner_.peer().empty()) return;
  // The learner hears that the run with this one's first weights has ended before it hears of this
  // one.
  const RunId start = StartRunOf(run.spec());
  if (IncompleteStageBefore(run, runs_) != nullptr || live_.contains(start) ||
      ending_.contains(start))
    return;
  auto& talk = learner_.Talk(run.id());
  if (talk.lost) return;
  if (talk.told && now - *talk.told < settings_.repeat) return;
  const bool train = !talk.confirmed;
  const bool close = run.state() == RunState::kFinishing;
  if (!train && !close) return;
  talk.told = now;
  if (!learner_.alive(now)) return;
  if (run.spec().validation && !learner_.validates()) {
    talk.waits = "its release does not support validation; upgrade the learner";
    return;
  }
  if (train) {
    auto spec = learner_.fetches_task_packs() ? run.spec() : UnpackedSpec(run.spec(), run.packs());
    if (!spec) {
      talk.waits = "its release cannot receive " + std::to_string(TaskCount(run.spec())) +
                   " tasks; upgrade the learner";
      return;
    }
    Durably(SendLearner{learner_.peer(), TrainRun{run.id(), std::move(*spec), StreamOf(run.id())}});
  }
  if (close) Durably(SendLearner{learner_.peer(), CloseRun{run.id(), run.ledger.end()}});
}

void Coordinator::OnLearner(TimePoint, RegisterLearner&) {}  // OnRegisterLearner took it

void Coordinator::OnLearner(TimePoint, Heartbeat&) {
  Emit(SendLearner{learner_.peer(), HeartbeatReply{epoch_}});
}

void Coordinator::OnLearner(TimePoint now, WeightsAnnouncement& message) {
  TrainingRun* run = FindRun(message.run);
  if (run == nullptr || !run->live()) {
    Emit(SendLearner{learner_.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = learner_.Confirm(message.run);
  Status can_be = CheckVersion(*run, message.version);
  if (can_be && message.version.incarnation != learner_.incarnation())
    can_be =
        Fail(ErrorCode::kInvalidInput, "version " + ToString(message.version) + " from learner " +
                                           std::to_string(learner_.incarnation()));
  if (!can_be) {
    Warn("announcement_refused", {{"learner", learner_.peer()}, {"why", can_be.error().message}});
    return;
  }
  if (talk.weights && message.version < talk.weights->version) return;  // late
  const bool newer = !talk.weights || message.version > talk.weights->version;
  talk.weights = message;
  if (newer) talk.waits.clear();
  run->line.Advance(message.version);
  jobs_.Touch(message.run);
  for (auto& [id, worker] : workers_.all()) {
    if (newer) worker.announced.erase(message.run);
    AnnounceTo(now, worker, message.run);
  }
}

void Coordinator::OnLearner(TimePoint now, CheckpointDurable& message) {
  // It is said until it is acknowledged, and must not pile up while the store cannot write.
  if (StoreStands()) return;
  const std::string peer = learner_.peer();
  const auto live = live_.find(message.run);
  TrainingRun* run = live == live_.end() ? nullptr : live->second;
  if (const Status can_be = run == nullptr ? Status() : CheckVersion(*run, message.version);
      !can_be) {
    Warn("learner_refused", {{"peer", peer}, {"why", can_be.error().message}});
    Emit(SendLearner{peer, Refused{can_be.error().message}});
    return;
  }
  Durably(SendLearner{peer, AckCheckpoint{message.run, message.version}});
  if (run == nullptr) {  // what a run has ended with stays
    Durably(SendLearner{peer, ForgetRun{message.run}});
    return;
  }
  learner_.Confirm(message.run);
  const int64_t errors = run->ledger.errors();
  const auto marks = run->ledger.Consume(message);
  if (run->ledger.errors() != errors)
    Warn("consumed_twice", {{"run", std::to_string(message.run.value())},
                            {"version", ToString(message.version)},
                            {"places", std::to_string(run->ledger.errors() - errors)}});
  run->line.Advance(message.version);
  const RunId id = message.run;
  jobs_.Touch(id);
  const uint64_t below = std::min(message.watermark.below, run->ledger.base());
  Put(CheckpointRecorded{std::move(message)});
  for (const auto& mark : marks) Put(mark);
  Durably(TrimStream{id, below});
  SettleRun(now, *run);
}

void Coordinator::OnLearner(TimePoint now, RunTrained& message) {
  TrainingRun* run = FindRun(message.run);
  if (run == nullptr || !run->live()) {
    Durably(SendLearner{learner_.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = learner_.Confirm(message.run);
  if (run->state() != RunState::kFinishing) return;  // of a close that a restart has forgotten
  if (!talk.trained) talk.trained = now;
  SettleRun(now, *run);
}

void Coordinator::OnLearner(TimePoint, RunWaits& message) {
  const TrainingRun* run = FindRun(message.run);
  if (run == nullptr || !run->live()) {
    Durably(SendLearner{learner_.peer(), ForgetRun{message.run}});
    return;
  }
  auto& talk = learner_.Confirm(message.run);
  if (talk.weights && message.version < talk.weights->version) return;  // late
  if (talk.waits != message.why && !message.why.empty())
    Warn("run_waits", {{"run", std::to_string(message.run.value())}, {"why", message.why}});
  talk.waits = std::move(message.why);
}

void Coordinator::OnLearner(TimePoint, AskSteps& message) {
  Emit(ReadSteps{learner_.peer(), message});
}

void Coordinator::OnLearner(TimePoint now, RunRefused& message) {
  TrainingRun* run = FindRun(message.run);
  if (run == nullptr || !run->live()) {
    Durably(SendLearner{learner_.peer(), ForgetRun{message.run}});
    return;
  }
  AbandonRun(now, *run, RunState::kFailed, "the learner cannot train it: " + message.why);
}

}  // namespace warpsmith
