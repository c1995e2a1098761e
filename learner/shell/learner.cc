#include "learner/shell/learner.h"

#include <algorithm>

#include "common/model/messages/protocol.h"
#include "common/model/runs/run.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "learner/core/shared_rewards.h"
#include "learner/shell/cluster_binding.h"
#include "learner/shell/run_reporter.h"

namespace warpsmith {
namespace {

constexpr Duration kRegisterAgain = std::chrono::seconds(1);
constexpr Duration kTryAgain = std::chrono::seconds(5);          // after a full disk
constexpr Duration kPollWrite = std::chrono::milliseconds(200);  // of a background checkpoint

}  // namespace

Learner::Learner(LearnerOptions options, Transport& transport, const Clock& clock,
                 WeightsTable& weights, MakeQueue make_queue, MakeTrainer make_trainer,
                 Executor executor, Executor ask_queue)
    : options_(std::move(options)),
      transport_(transport),
      clock_(clock),
      weights_(weights),
      make_queue_(std::move(make_queue)),
      make_trainer_(std::move(make_trainer)),
      executor_(std::move(executor)),
      queue_(transport, clock, std::move(ask_queue), options_.read_limit),
      finished_(std::make_shared<BoundedQueue<Finished>>(1000)) {
  for (const auto& path : CheckpointFolder::OpenRuns(options_.directory)) {
    auto folder = CheckpointFolder::Open(path);
    if (!folder) {
      LogError("checkpoints_unreadable",
               {{"path", path.string()}, {"why", folder.error().message}});
      continue;
    }
    for (const std::string& why : folder->broken()) LogError("checkpoint_broken", {{"why", why}});
    if (folder->newest()) found_.push_back(folder->State());
  }
}

Learner::~Learner() { finished_->Close(); }

Status Learner::Turn(Duration wait) {
  if (auto envelope = transport_.Receive(busy_ ? Duration{} : wait)) {
    auto message = Decode<FromCoordinator>(envelope->bytes);
    auto* to_learner = message ? std::get_if<CoordinatorToLearner>(&*message) : nullptr;
    if (to_learner) {
      RETURN_IF_ERROR(Handle(std::move(*to_learner)));
    } else {
      LogWarn("message_refused",
              {{"why", message ? "not for a learner" : message.error().message}});
    }
  }
  busy_ = false;
  while (auto finished = finished_->TryPop()) {
    const auto run = runs_.find(finished->run);
    if (run != runs_.end() && run->second->number == finished->order) finished->work(*run->second);
  }
  busy_ |= queue_.Poll(runs_);
  if (options_.transfers != nullptr)
    while (auto reply = options_.transfers->NextReply()) Say(*std::move(reply));
  weights_.Sweep();
  for (auto& [id, run] : runs_) Advance(*run);
  SayWhatIsDue();
  if (options_.metrics) TellMetrics();
  return fatal_;
}

void Learner::SaveBeforeStopping() {
  for (const auto& [id, run] : runs_)
    executor_([trainer = run->trainer] { trainer->SaveLastSteps(); });
}

void Learner::TellMetrics() const {
  const auto word = [](Run::State state) {
    switch (state) {
      case Run::State::kOpening: return "opening";
      case Run::State::kReady: return "waiting";
      case Run::State::kFetching: return "fetching";
      case Run::State::kTraining:
      case Run::State::kSaving:
      case Run::State::kKeeping: return "training";
      case Run::State::kUnkept:
      case Run::State::kUnopened:
      case Run::State::kUnsaved:
      case Run::State::kPaused:
      case Run::State::kFailed: break;
    }
    return "stuck";
  };
  std::vector<std::pair<RunId, std::string_view>> runs;
  for (const auto& [id, run] : runs_)
    runs.emplace_back(id, run->intake && run->intake->complete() ? "trained" : word(run->state));
  options_.metrics->Turned(clock_.Now(), registered_, queue_.problem(), runs);
}

Status Learner::Handle(CoordinatorToLearner message) {
  return std::visit([&](auto& m) { return On(std::move(m)); }, message);
}

Status Learner::On(const Refused& message) {
  return Fail(ErrorCode::kInvalidInput, DescribeRefusal("learner", message));
}

Status Learner::On(const Unknown&) {
  registered_ = false;
  next_register_ = clock_.Now();
  return {};
}

Status Learner::On(const Unrecognized& message) {
  LogWarn("message_unrecognized", {{"number", message.number}});
  return {};
}

Status Learner::On(RelayedRequest message) {
  if (options_.transfers != nullptr) options_.transfers->Submit(std::move(message));
  return {};
}

Status Learner::On(const HeartbeatReply&) { return {}; }

Status Learner::On(const ClusterFacts& /*message*/) { return {}; }

Status Learner::On(const WelcomeLearner& message) {
  if (!message.cluster.empty() && message.cluster == options_.cluster &&
      message.restored_below != options_.restored_below)
    return Fail(ErrorCode::kInvalidInput,
                "the store was restored from a backup: restart this learner, which then goes back "
                "to that backup's checkpoints");
  if (const Status bound = BindToCluster(options_.directory, message.cluster); !bound)
    LogWarn("cluster_not_recorded", {{"why", bound.error().message}});
  LogInfo("registered", {{"epoch", message.epoch}, {"incarnation", message.incarnation}});
  // A coordinator that lost its store: whatever we hold goes on under the new number.
  if (welcome_ && welcome_->incarnation != message.incarnation) runs_.clear();
  if (!queue_.has_queue() || !welcome_ || welcome_->redis != message.redis) {
    auto queue = make_queue_(message.redis);
    if (!queue) return tl::unexpected(queue.error());
    queue_.Use(std::move(*queue));
  }
  welcome_ = message;
  registered_ = true;
  next_heartbeat_ = clock_.Now() + message.heartbeat / 2;
  for (auto& [id, run] : runs_) {  // it may know nothing of what was said before
    run->next_announcement = {};
    run->next_taken = {};
    run->next_refusal = {};
    run->next_validation_request = {};
    for (auto& [version, report] : run->reports) report.next = {};
  }
  return {};
}

Status Learner::On(const TrainRun& message) {
  if (!welcome_) return {};
  auto known = runs_.find(message.run);
  if (known != runs_.end()) {
    Run& run = *known->second;
    if (run.order.spec == message.spec && run.order.stream == message.stream) {
      run.next_announcement = {};  // it did not hear us
      return {};
    }
    LogWarn("run_opened_again", {{"run", message.run}});
  }
  RETURN_IF_ERROR(CheckFound(message.run));
  auto run = std::make_unique<Run>();
  run->order = message;
  run->number = next_order_++;
  run->gate = ValidationGate(message.spec);
  run->trainer = std::make_shared<RunTrainer>(message, welcome_->incarnation, FolderOf(message.run),
                                              options_.keep, make_trainer_);
  opened_.insert(message.run);
  Run& added = *(runs_[message.run] = std::move(run));
  added.task_fetch.emplace(message, options_.repeat);
  FetchTasks(added);
  return {};
}

Status Learner::CheckFound(RunId run) {
  const bool known =
      opened_.contains(run) || std::any_of(found_.begin(), found_.end(),
                                           [&](const auto& state) { return state.run == run; });
  std::error_code ignored;
  if (!known && std::filesystem::exists(FolderOf(run), ignored)) {
    // The coordinator was told that there is nothing, and begins where nothing is.
    const auto folder = CheckpointFolder::Open(FolderOf(run));
    if (folder && folder->newest() && !folder->finished())
      return Fail(ErrorCode::kCorrupt, FolderOf(run).string() +
                                           " with its checkpoints was missing when this learner "
                                           "started; restart the learner to resume from them");
  }
  // Numbers of incarnations only grow, and what was found is of earlier processes.
  const bool impossible = std::any_of(found_.begin(), found_.end(), [&](const auto& state) {
    return state.run == run && state.version.incarnation >= welcome_->incarnation;
  });
  if (!impossible) return {};
  ASSIGN_OR_RETURN(CheckpointFolder folder, CheckpointFolder::Open(FolderOf(run)));
  RETURN_IF_ERROR(folder.SetAside());
  return Fail(ErrorCode::kCorrupt,
              FolderOf(run).string() +
                  " held checkpoints of another coordinator, or of one that has lost its store, "
                  "and was moved aside; start the learner again");
}

Status Learner::On(const CloseRun& message) {
  const auto run = runs_.find(message.run);
  if (run == runs_.end()) return {};  // TrainRun comes first, and both come again
  run->second->end_seq = message.end_seq;
  if (run->second->intake) run->second->intake->Close(message.end_seq);
  return {};
}

Status Learner::On(OpenGroups message) {
  const auto run = runs_.find(message.run);
  if (run != runs_.end() && run->second->intake)
    run->second->intake->SetOpenGroups(std::move(message));
  return {};
}

Status Learner::On(const AckCheckpoint& message) {
  const auto run = runs_.find(message.run);
  if (run == runs_.end()) return {};
  if (run->second->reports.erase(message.version) > 0)
    run->second->trainer->folder().Acknowledged(message.version);
  return {};
}

Status Learner::On(const RetryStep& message) {
  const auto found = runs_.find(message.run);
  if (found == runs_.end()) return {};
  Run& run = *found->second;
  if (run.state != Run::State::kPaused || message.failure != run.failure) return {};
  run.failure = 0;
  run.waits.clear();
  run.next_waits = {};
  ScoreBatch(run);
  return {};
}

Status Learner::On(const ForgetRun& message) {
  weights_.Drop(message.run);
  const auto known = runs_.find(message.run);
  if (known == runs_.end()) {
    // Found in the directory, and ended while no learner was there.
    const auto ended = std::erase_if(found_, [&](const auto& s) { return s.run == message.run; });
    if (ended == 0) return {};
    auto folder = CheckpointFolder::Open(FolderOf(message.run));
    const Status marked = folder ? folder->MarkFinished() : tl::unexpected(folder.error());
    // Found once more by the next process, and forgotten then.
    if (!marked) LogWarn("finish_not_marked", {{"why", marked.error().message}});
    return {};
  }
  LogInfo("run_forgotten", {{"run", message.run}});
  // After what is under way: the executor keeps the order.
  executor_([trainer = known->second->trainer] {
    if (auto status = trainer->Finish(); !status)
      LogWarn("finish_not_marked", {{"why", status.error().message}});
  });
  runs_.erase(known);
  return {};
}

Status Learner::On(StepsPage message) {
  const auto run = runs_.find(message.id.run);
  if (run == runs_.end() || !run->second->fetch) return {};
  run->second->fetch->Take(std::move(message));
  return {};
}

Status Learner::On(TaskPacksPage message) {
  const auto run = runs_.find(message.run);
  if (run != runs_.end() && run->second->task_fetch)
    run->second->task_fetch->Take(std::move(message));
  return {};
}

Status Learner::On(const WeightsValidated& message) {
  const auto found = runs_.find(message.run);
  if (found == runs_.end()) return {};
  Run& run = *found->second;
  if (message.version != run.ValidationRequest()) return {};
  run.verdict = message;
  if (run.state == Run::State::kUnkept) run.state = Run::State::kReady;
  return {};
}

// ---- saying

bool Learner::Say(const LearnerMessage& message) {
  return transport_.Send({"", Encode(ToCoordinator(message))}).has_value();
}

void Learner::Register() {
  std::error_code ignored;
  RegisterLearner registration{
      .name = options_.name,
      .runs = found_,
      .directory = std::filesystem::absolute(options_.directory, ignored).string(),
      .cluster = options_.cluster};
  // The process has checked the file at its start, so a damaged one is newer than that.
  if (registration.cluster.empty())
    registration.cluster =
        BoundCluster(options_.directory).value_or(welcome_ ? welcome_->cluster : "");
  for (const auto& [id, run] : runs_) {
    if (!run->intake) continue;
    std::erase_if(registration.runs, [own = id](const auto& state) { return state.run == own; });
    registration.runs.push_back(run->intake->State());
  }
  Say(registration);
}

void Learner::SayWhatIsDue() {
  const TimePoint now = clock_.Now();
  if (!registered_) {
    if (now < next_register_) return;
    Register();
    next_register_ = now + kRegisterAgain;
    return;
  }
  if (now >= next_heartbeat_) {
    Say(Heartbeat{.object_store_error = options_.upload_error()});
    next_heartbeat_ = now + welcome_->heartbeat / 2;
  }
  const RunReporter reporter{.send = [this](const LearnerMessage& message) { return Say(message); },
                             .welcome = *welcome_,
                             .queue_problem = queue_.problem(),
                             .now = now,
                             .repeat = options_.repeat};
  for (auto& [id, run] : runs_) reporter.SendDue(*run);
}

// ---- working

void Learner::Submit(Run& run, std::function<Work(RunTrainer&)> work) {
  executor_([work = std::move(work), trainer = run.trainer, finished = finished_,
             id = run.order.run, order = run.number, transport = &transport_] {
    if (finished->Push({id, order, work(*trainer)})) transport->Wake();
  });
}

void Learner::FetchTasks(Run& run) {
  if (const auto ask = run.task_fetch->Due(clock_.Now())) Say(*ask);
  if (!run.task_fetch->complete()) return;
  run.trainer->SetTaskPacks(run.task_fetch->TakePacks());
  run.task_fetch.reset();
  Open(run);
}

void Learner::Open(Run& run) {
  run.state = Run::State::kOpening;
  Submit(run, [this](RunTrainer& trainer) -> Work {
    auto opened = std::make_shared<Result<OpenedRun>>(trainer.Open());
    return [this, opened](Run& back) { OnOpened(back, std::move(*opened)); };
  });
}

void Learner::OnOpened(Run& run, Result<OpenedRun> opened) {
  if (!opened) {
    LogError("run_not_opened", {{"run", run.order.run}, {"why", opened.error().message}});
    const ErrorCode code = opened.error().code;
    if (code == ErrorCode::kCorrupt) fatal_ = tl::unexpected(opened.error());
    run.state = code == ErrorCode::kInvalidInput ? Run::State::kFailed : Run::State::kUnopened;
    run.waits.clear();
    (run.state == Run::State::kFailed ? run.refusal : run.waits) = opened.error().message;
    run.next_attempt = clock_.Now() + kTryAgain;
    return;
  }
  const Checkpoint& checkpoint = opened->checkpoint;
  if (!run.intake)
    run.intake.emplace(run.order, checkpoint.watermark,
                       TrainedLine(checkpoint.version, checkpoint.ancestors), opened->repeats);
  if (run.end_seq) run.intake->Close(*run.end_seq);
  run.state = Run::State::kReady;
  run.waits.clear();
  run.next_poll.reset();
  if (!opened->repeats.empty()) {
    LogInfo("steps_repeated", {{"run", run.order.run}, {"steps", opened->repeats.size()}});
    return;
  }
  LogInfo("run_opened", {{"run", run.order.run},
                         {"version", ToString(checkpoint.version)},
                         {"parent", ToString(checkpoint.parent)},
                         {"consumed_below", checkpoint.watermark.below}});
  Report(run, checkpoint);
  for (CheckpointDurable& report : opened->unacknowledged)
    run.reports[report.version] = {std::move(report)};
  run.why_untrained = opened->why_untrained;
  run.best_round = opened->best_round;
  run.facts = opened->facts;
  if (opened->aside) ServeAside(run, opened->aside->version, opened->aside->published);
  Offer(run, checkpoint.version, opened->published);
}

void Learner::Offer(Run& run, const PolicyVersion& version,
                    std::shared_ptr<const PublishedWeights> published) {
  run.announcement = published->Announce(run.order.run, version, options_.weights_endpoint);
  if (const RunSpec& spec = run.order.spec; TrainsLanguageModel(spec)) {
    run.announcement->kind = TrainsAllWeights(spec) ? WeightsKind::kModel : WeightsKind::kAdapter;
    run.announcement->cluster = welcome_->cluster;
    run.announcement->staleness = static_cast<uint32_t>(spec.algorithm.staleness);
    run.announcement->stop_ids = run.facts.stop_ids;
    run.announcement->context_tokens = run.facts.context_tokens;
    run.announcement->next_group = run.facts.next_group;
    run.announcement->consumed_groups = run.facts.consumed_groups;
    run.announcement->validated = run.weights_aside;
  }
  weights_.Put(run.order.run, version, std::move(published));
  run.next_announcement = {};
}

void Learner::Advance(Run& run) {
  if (run.task_fetch) return FetchTasks(run);
  switch (run.state) {
    case Run::State::kUnopened:
      if (clock_.Now() >= run.next_attempt) Open(run);
      return;
    case Run::State::kUnsaved:
      if (clock_.Now() < run.next_attempt) return;
      return run.job ? StartStep(run) : Save(run, RunTrainer::When::kNow);
    case Run::State::kFetching: FetchSteps(run); return;
    case Run::State::kReady: break;
    case Run::State::kTraining:
    case Run::State::kSaving:
    case Run::State::kKeeping:
    case Run::State::kUnkept:
    case Run::State::kOpening:
    case Run::State::kPaused:
    case Run::State::kFailed: return;
  }
  const TrainedLine& line = run.intake->line();
  const bool repeats = run.intake->repeating();
  if (!repeats && !run.announcement) return Open(run);
  if (run.verdict) return ApplyVerdict(run);
  if (!repeats && !run.intake->saved() &&
      (run.intake->drained() || run.gate.Holds(line.current(), false)))
    return Save(run, RunTrainer::When::kNow);
  if (run.AwaitsValidation()) {
    if (run.gate.NeedsSettingAside(line.current(), run.intake->complete())) SetWeightsAside(run);
    return;
  }
  const TrainingWatermark taken = run.intake->taken();
  auto batch = run.intake->Cut();
  if (!batch) {
    if (run.intake->taken() != taken) run.next_taken = {};  // Groups are to be replaced.
    if (run.next_poll && clock_.Now() >= *run.next_poll) Save(run, RunTrainer::When::kIfDue);
    return;
  }
  const PolicyVersion next{line.current().incarnation, line.current().step + 1};
  // An empty last batch changes no weights. Its checkpoint only records what was dropped.
  // A run with validation still needs that version on the workers for its last round.
  // A run on chat demonstrations samples only for validation.
  const bool last = run.intake->drained();
  const bool samples =
      run.order.spec.conversations.empty() && (!batch->trajectories.empty() || !last);
  const bool publishes = !repeats && (samples || run.gate.Holds(next, last));
  run.job = std::make_shared<StepJob>(
      StepJob{std::move(*batch), next, line, run.intake->watermark(), publishes});
  run.fetch.emplace(run.job->batch.trajectories, options_.repeat);
  run.state = Run::State::kFetching;
  FetchSteps(run);
}

void Learner::FetchSteps(Run& run) {
  for (const AskSteps& ask : run.fetch->Due(clock_.Now())) Say(ask);
  if (!run.fetch->complete()) return;
  run.fetch.reset();
  if (!Imitates(run.order.spec.algorithm.objective))
    ShareRewardsInBatch(run.job->batch.trajectories);
  ScoreBatch(run);
}

void Learner::ScoreBatch(Run& run) {
  if (run.order.spec.algorithm.reward_function.empty() || run.job->batch.trajectories.empty())
    return StartStep(run);
  run.state = Run::State::kTraining;
  Submit(run, [this, job = std::shared_ptr<const StepJob>(run.job)](RunTrainer& trainer) -> Work {
    return [this, scores = trainer.Score(*job)](Run& back) {
      if (scores) {
        back.job->batch.scores = *scores;
        ReplaceRewards(*scores, back.job->batch.trajectories);
        return StartStep(back);
      }
      LogError("reward_function_failed",
               {{"run", back.order.run}, {"why", scores.error().message}});
      back.state = Run::State::kPaused;
      back.failure = ++failures_;
      back.waits = scores.error().message;
      back.next_waits = {};
    };
  });
}

void Learner::StartStep(Run& run) {
  run.state = Run::State::kTraining;
  Submit(run, [this, job = std::shared_ptr<const StepJob>(run.job)](RunTrainer& trainer) -> Work {
    auto trained = std::make_shared<Result<TrainedStep>>(trainer.Step(job));
    const SaveProgress progress = trainer.Progress(*trained ? trainer.Save(RunTrainer::When::kIfDue)
                                                            : tl::unexpected(trained->error()));
    return [this, trained, progress](Run& back) {
      if (*trained) OnTrained(back, std::move(**trained));
      OnSaved(back, progress);
    };
  });
}

void Learner::Save(Run& run, RunTrainer::When when) {
  run.state = Run::State::kSaving;
  Submit(run, [this, when](RunTrainer& trainer) -> Work {
    return [this, progress = trainer.Progress(trainer.Save(when))](Run& back) {
      OnSaved(back, progress);
    };
  });
}

void Learner::OnTrained(Run& run, TrainedStep trained) {
  if (options_.metrics) options_.metrics->Trained(*run.job, trained.report);
  if (trained.published) Offer(run, run.job->version, std::move(trained.published));
  run.job.reset();
  run.intake->Trained(std::move(trained.report));
  run.next_taken = {};
  run.why_untrained = std::move(trained.why_untrained);
}

void Learner::OnSaved(Run& run, const SaveProgress& progress) {
  Report(run, progress.checkpoint);
  run.next_poll = progress.writing ? std::optional(clock_.Now() + kPollWrite) : std::nullopt;
  run.waits.clear();
  if (progress.status) {
    run.state = Run::State::kReady;
    busy_ = true;
    return;
  }
  const Error& error = progress.status.error();
  LogError("checkpoint_not_saved", {{"run", run.order.run}, {"why", error.message}});
  const bool hopeless = error.code == ErrorCode::kInvalidInput;
  run.state = hopeless ? Run::State::kFailed : Run::State::kUnsaved;
  (hopeless ? run.refusal : run.waits) = error.message;
  run.next_attempt = clock_.Now() + kTryAgain;
}

void Learner::Report(Run& run, const Checkpoint& checkpoint) {
  for (CheckpointDurable& report : run.intake->Durable(checkpoint.version, checkpoint.watermark)) {
    if (report.version.step == checkpoint.version.step)
      LogInfo("checkpoint_saved", {{"run", run.order.run},
                                   {"version", ToString(report.version)},
                                   {"consumed", report.consumed.size()},
                                   {"mean_reward", report.report.mean_reward},
                                   {"seconds", report.report.seconds}});
    run.reports[report.version] = {std::move(report)};
  }
}

std::filesystem::path Learner::FolderOf(RunId run) const {
  return CheckpointFolder::PathOf(options_.directory, run);
}

}  // namespace warpsmith
