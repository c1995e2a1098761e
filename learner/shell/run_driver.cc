#include "learner/shell/run_driver.h"

#include <fmt/format.h>

#include "common/base/check.h"
#include "common/model/runs/run.h"
#include "common/runtime/log.h"
#include "learner/core/shared_rewards.h"

namespace warpsmith {
namespace {

constexpr Duration kTryAgain = std::chrono::seconds(5);          // after a full disk
constexpr Duration kPollWrite = std::chrono::milliseconds(200);  // of a background checkpoint
constexpr int kTrainerFailuresToPause = 3;

}  // namespace

bool RunDriver::TakeFinished(LearnerRuns& runs) {
  busy_ = false;
  while (auto finished = finished_->TryPop()) {
    const auto run = runs.find(finished->run);
    if (run == runs.end() || run->second->number != finished->order) continue;
    finished->work(*run->second);
    CountAttempt(*run->second, finished->trainer_failed);
  }
  return busy_;
}

void RunDriver::CountAttempt(Run& run, bool trainer_failed) {
  if (run.state == Run::State::kReady) run.trainer_failures = 0;
  const bool retries = run.state == Run::State::kUnopened || run.state == Run::State::kUnsaved;
  if (!retries || !trainer_failed || ++run.trainer_failures < kTrainerFailuresToPause) return;
  run.trainer_failures = 0;
  run.before_pause = run.state;
  PauseRun(run, fmt::format("training failed {} times in a row: {}", kTrainerFailuresToPause,
                            run.waits));
}

void RunDriver::PauseRun(Run& run, std::string why) {
  run.state = Run::State::kPaused;
  run.failure = ++failures_;
  run.waits = std::move(why);
  run.next_waits = {};
}

void RunDriver::RetryStep(Run& run, uint32_t failure) {
  if (run.state != Run::State::kPaused || failure != run.failure) return;
  run.failure = 0;
  run.waits.clear();
  run.next_waits = {};
  if (!run.before_pause) return ScoreBatch(run);
  run.state = *std::exchange(run.before_pause, std::nullopt);
  run.next_attempt = {};
}

void RunDriver::Submit(Run& run, std::function<Work(RunTrainer&)> work) {
  executor_([work = std::move(work), trainer = run.trainer, finished = finished_,
             id = run.order.run, order = run.number, transport = &transport_] {
    Work then = work(*trainer);
    if (finished->Push({id, order, std::move(then), trainer->TakeTrainerFailure()}))
      transport->Wake();
  });
}

void RunDriver::FetchTasks(Run& run) {
  if (const auto ask = run.task_fetch->Due(clock_.Now())) link_.Say(*ask);
  if (!run.task_fetch->complete()) return;
  run.trainer->SetTaskPacks(run.task_fetch->TakePacks());
  run.task_fetch.reset();
  Open(run);
}

void RunDriver::Open(Run& run) {
  run.state = Run::State::kOpening;
  Submit(run, [this](RunTrainer& trainer) -> Work {
    auto opened = std::make_shared<Result<OpenedRun>>(trainer.Open());
    return [this, opened](Run& back) { OnOpened(back, std::move(*opened)); };
  });
}

void RunDriver::OnOpened(Run& run, Result<OpenedRun> opened) {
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
  for (const CheckpointDurable& report : opened->unacknowledged)
    run.reports[report.version] = {report};
  run.why_untrained = opened->why_untrained;
  run.best_round = opened->best_round;
  run.facts = opened->facts;
  for (const WeightsAside& aside : opened->aside) ServeAside(run, aside.version, aside.published);
  Offer(run, checkpoint.version, opened->published);
}

void RunDriver::Offer(Run& run, const PolicyVersion& version,
                      std::shared_ptr<const PublishedWeights> published) {
  run.announcement = published->Announce(run.order.run, version, options_.weights_endpoint);
  if (const RunSpec& spec = run.order.spec; TrainsLanguageModel(spec)) {
    run.announcement->kind = TrainsAllWeights(spec) ? WeightsKind::kModel : WeightsKind::kAdapter;
    run.announcement->cluster = link_.welcome()->cluster;
    run.announcement->staleness = static_cast<uint32_t>(spec.algorithm.staleness);
    run.announcement->stop_ids = run.facts.stop_ids;
    run.announcement->context_tokens = run.facts.context_tokens;
    run.announcement->next_group = run.facts.next_group;
    run.announcement->consumed_groups = run.facts.consumed_groups;
    run.announcement->open_rounds = run.weights_aside;
  }
  weights_.Put(run.order.run, version, std::move(published));
  run.next_announcement = {};
}

void RunDriver::Advance(Run& run) {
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

void RunDriver::FetchSteps(Run& run) {
  for (const AskSteps& ask : run.fetch->Due(clock_.Now())) link_.Say(ask);
  if (!run.fetch->complete()) return;
  run.fetch.reset();
  if (!Imitates(run.order.spec.algorithm.objective))
    ShareRewardsInBatch(run.job->batch.trajectories);
  ScoreBatch(run);
}

void RunDriver::ScoreBatch(Run& run) {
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
      PauseRun(back, scores.error().message);
    };
  });
}

void RunDriver::StartStep(Run& run) {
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

void RunDriver::Save(Run& run, RunTrainer::When when) {
  run.state = Run::State::kSaving;
  Submit(run, [this, when](RunTrainer& trainer) -> Work {
    return [this, progress = trainer.Progress(trainer.Save(when))](Run& back) {
      OnSaved(back, progress);
    };
  });
}

void RunDriver::OnTrained(Run& run, TrainedStep trained) {
  if (options_.metrics) options_.metrics->Trained(*run.job, trained.report);
  if (trained.published) Offer(run, run.job->version, std::move(trained.published));
  run.job.reset();
  run.trainer_failures = 0;
  run.intake->Trained(std::move(trained.report));
  run.next_taken = {};
  run.why_untrained = std::move(trained.why_untrained);
}

void RunDriver::OnSaved(Run& run, const SaveProgress& progress) {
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

void RunDriver::Report(Run& run, const Checkpoint& checkpoint) {
  for (CheckpointDurable& report : run.intake->Durable(checkpoint.version, checkpoint.watermark)) {
    if (report.version.step == checkpoint.version.step)
      LogInfo("checkpoint_saved", {{"run", run.order.run},
                                   {"version", ToString(report.version)},
                                   {"consumed", report.consumed.size()},
                                   {"mean_reward", report.report.mean_reward},
                                   {"seconds", report.report.seconds}});
    const PolicyVersion version = report.version;
    run.reports[version] = {std::move(report)};
  }
}

void RunDriver::SetWeightsAside(Run& run) {
  const PolicyVersion version = run.intake->line().current();
  auto published = weights_.Ask(run.order.run, version);
  CHECK(published != nullptr, "weights that are due for a round have been published");
  run.state = Run::State::kSaving;
  Submit(run, [this, version, published](RunTrainer& trainer) -> Work {
    return [this, version, published,
            progress = trainer.Progress(trainer.SetNewestAside())](Run& back) {
      if (progress.status) ServeAside(back, version, published);
      OnSaved(back, progress);
    };
  });
}

void RunDriver::ServeAside(Run& run, const PolicyVersion& version,
                           std::shared_ptr<const PublishedWeights> published) {
  const WeightsAnnouncement whole = published->Announce(run.order.run, version, "");
  run.weights_aside.push_back(
      {version, whole.size_bytes, whole.sha256, whole.checksums_sha256, whole.files});
  weights_.Pin(run.order.run, version, std::move(published));
  run.gate.SetAside(version);
  run.next_validation_request = {};
}

void RunDriver::ApplyVerdict(Run& run) {
  run.state = Run::State::kKeeping;
  Submit(run, [this, verdict = *run.verdict](RunTrainer& trainer) -> Work {
    return [this, verdict, kept = trainer.EndRound(verdict)](Run& back) {
      OnKept(back, verdict, kept);
    };
  });
}

void RunDriver::OnKept(Run& run, const WeightsValidated& verdict, const Status& kept) {
  run.verdict.reset();
  if (!kept) {
    LogError("best_checkpoint_not_kept", {{"run", verdict.run}, {"why", kept.error().message}});
    run.state = Run::State::kUnkept;
    run.waits = "it cannot keep the best checkpoint: " + kept.error().message;
    return;
  }
  LogInfo("weights_validated", {{"run", verdict.run},
                                {"version", ToString(verdict.version)},
                                {"round", verdict.round},
                                {"best", verdict.best}});
  if (verdict.best) run.best_round = verdict.round;
  run.gate.Pass(verdict.version);
  std::erase_if(run.weights_aside, [&](const auto& one) { return one.version == verdict.version; });
  weights_.Unpin(verdict.run, verdict.version);
  run.waits.clear();
  run.next_validation_request = {};
  run.state = Run::State::kReady;
  busy_ = true;
}

}  // namespace warpsmith
