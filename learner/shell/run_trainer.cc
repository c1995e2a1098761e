#include "learner/shell/run_trainer.h"

#include "common/base/check.h"
#include "common/model/messages/known.h"
#include "common/model/runs/checkpoint_disk.h"
#include "common/model/runs/run.h"
#include "common/model/runs/trained_episodes.h"
#include "common/model/runs/validation.h"
#include "common/packs/packing.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/wire/meaning.h"
#include "learner/core/batch_report.h"
#include "learner/core/unsaved_steps.h"
#include "learner/core/validation_gate.h"
#include "learner/shell/checkpoint_history.h"

namespace warpsmith {
namespace {

// A disk that is read-only or not ours today says nothing about the run.
tl::unexpected<Error> OfFiles(Error error) {
  if (error.code == ErrorCode::kInvalidInput) error.code = ErrorCode::kUnavailable;
  return tl::unexpected(std::move(error));
}

Result<CheckpointFolder> OpenCheckpoints(const std::filesystem::path& path) {
  Result<CheckpointFolder> folder = CheckpointFolder::Open(path);
  if (!folder) return OfFiles(folder.error());
  for (const std::string& why : folder->broken()) LogError("checkpoint_broken", {{"why", why}});
  return folder;
}

Result<std::shared_ptr<const PublishedWeights>> WriteForWorkers(const TrainerPort& trainer,
                                                                const CheckpointFolder& folder) {
  folder.RemovePublished();  // who serves the last has them open
  RETURN_IF_ERROR(trainer.publish(folder.PublishedPath()));
  return PublishedWeights::Open(folder.PublishedPath());
}

// Makes `call` set `failed` when it returns an error with that code.
template <typename Value, typename... Arguments>
void FlagErrors(std::function<Result<Value>(Arguments...)>& call, ErrorCode code, bool& failed) {
  if (!call) return;
  call = [inner = std::move(call), code, &failed](Arguments... arguments) {
    Result<Value> result = inner(arguments...);
    if (!result && result.error().code == code) failed = true;
    return result;
  };
}

void FlagFailures(TrainerPort& trainer, bool& failed) {
  [&](auto&... calls) { (FlagErrors(calls, ErrorCode::kUnavailable, failed), ...); }(
      trainer.init, trainer.load, trainer.step, trainer.publish, trainer.save, trainer.saved);
  FlagErrors(trainer.step, ErrorCode::kExhausted, failed);  // The step ran out of memory.
}

// Adds the newest checkpoint of `from` to `to`.
Status LinkNewest(const CheckpointFolder& from, CheckpointFolder& to) {
  const Checkpoint& newest = *from.newest();
  if (auto linked = to.Link(newest, from.WeightsPath(newest.version)); !linked)
    return OfFiles(linked.error());
  return {};
}

// The digest leaves out `checkpoint_steps`, `needs.parts` and `validation.baselines`, which a
// learner of an earlier release does not see. The meaning of an optional record lists even its
// unused members.
std::string SpecDigest(RunSpec spec) {
  spec.algorithm.checkpoint_steps = Algorithm().checkpoint_steps;
  spec.claim.needs.parts.clear();
  spec.tasks_digest.clear();
  Json meaning = MeaningOf(spec);
  if (spec.validation) meaning["validation"].erase("baselines");
  return Sha256Hex(JsonLine(meaning));
}

}  // namespace

RunTrainer::RunTrainer(TrainRun order, uint64_t incarnation, std::filesystem::path folder,
                       size_t keep, MakeTrainer make_trainer)
    : order_(std::move(order)),
      incarnation_(incarnation),
      path_(std::move(folder)),
      keep_(keep),
      make_trainer_(std::move(make_trainer)),
      spec_digest_(SpecDigest(order_.spec)) {}

bool RunTrainer::IsOwnDigest(const std::string& digest) const {
  if (digest == spec_digest_) return true;
  // A learner of an earlier release received the spec unpacked, and did not see the task order.
  Result<RunSpec> earlier = UnpackRun(order_.spec, packs_);
  if (!earlier) return false;
  earlier->task_order = TaskOrder::kShuffled;
  return digest == SpecDigest(*std::move(earlier));
}

Result<OpenedRun> RunTrainer::Open() {
  if (trainer_) return TakeOver();
  RETURN_IF_ERROR(Load());
  if (folder_->unsaved().empty()) return TakeOver();
  return OpenedRun{.checkpoint = *folder_->newest(), .repeats = folder_->unsaved()};
}

Status RunTrainer::Load() {
  RETURN_IF_ERROR(CheckKnown(order_.spec));
  // A language model is trained on token ids alone, so its tasks stay packed.
  ASSIGN_OR_RETURN(const RunSpec spec, TrainsLanguageModel(order_.spec)
                                           ? Result<RunSpec>(order_.spec)
                                           : UnpackRun(order_.spec, packs_));
  ASSIGN_OR_RETURN(TrainerPort trainer, make_trainer_(spec));
  FlagFailures(trainer, trainer_failed_);
  if (trainer.open_rewards) RETURN_IF_ERROR(trainer.open_rewards(packs_));
  ASSIGN_OR_RETURN(CheckpointFolder folder, OpenCheckpoints(path_));

  if (folder.finished()) {  // and so not told of when we registered
    RETURN_IF_ERROR(folder.SetAside());
    ASSIGN_OR_RETURN(folder, OpenCheckpoints(path_));
  }
  if (folder.newest() && folder.newest()->version.incarnation > incarnation_)
    return Fail(ErrorCode::kCorrupt,
                path_.string() +
                    " holds checkpoints of a later learner than this one: stop this one, and give "
                    "each learner a directory of its own");
  // A checkpoint of release 0.1 has no digest that still could be compared; that its incarnation is
  // of this coordinator's line was looked at before.
  const std::string found_digest = folder.newest() ? folder.newest()->spec_digest : "";
  if (!found_digest.empty() && !IsOwnDigest(found_digest)) {
    RETURN_IF_ERROR(folder.SetAside());
    return Fail(ErrorCode::kCorrupt,
                path_.string() +
                    " held checkpoints of another run with this number, and was moved aside; start "
                    "the learner again, and give each coordinator a learner directory of its own");
  }

  if (ValidatesBesideTraining(order_.spec)) RETURN_IF_ERROR(LoadAside(trainer, folder));
  if (!folder.newest()) {
    if (trainer.init) RETURN_IF_ERROR(trainer.init());
    Checkpoint first{.run = order_.run, .version = {incarnation_, 0}, .spec_digest = spec_digest_};
    if (trainer.position) first.position = trainer.position();
    const auto save = [&](const std::string& path) -> Status {
      RETURN_IF_ERROR(trainer.save(path));
      if (trainer.saved) RETURN_IF_ERROR(trainer.saved(true));
      return {};
    };
    if (auto written = folder.Write(first, save); !written) return OfFiles(written.error());
  } else {
    const auto weights = folder.WeightsPath(folder.newest()->version);
    if (auto loaded = trainer.load(weights); !loaded) {
      const ErrorCode code = loaded.error().code;
      if (code != ErrorCode::kInvalidInput && code != ErrorCode::kCorrupt)
        return tl::unexpected(loaded.error());
      // Whole, and yet of no use to this program.
      return Fail(ErrorCode::kInvalidInput, loaded.error().message +
                                                "; its checkpoints are kept in " + path_.string() +
                                                ": submit the run again to train from the start");
    }
  }
  if (order_.spec.validation) {
    ASSIGN_OR_RETURN(best_, OpenCheckpoints(CheckpointFolder::BestOf(path_)));
    best_->Prune(1);
  }
  folder.Prune(keep_);  // the disk may be nearly full
  folder_ = std::move(folder);
  trainer_ = std::move(trainer);
  KeepHistory();
  return {};
}

Result<OpenedRun> RunTrainer::TakeOver() {
  RETURN_IF_ERROR(Save(When::kNow));
  const PolicyVersion found = folder_->newest()->version;
  if (found.incarnation != incarnation_) {
    TrainedLine line(found, folder_->newest()->ancestors);
    line.Advance({incarnation_, found.step});
    if (auto forked = folder_->Fork(line.current(), line.ancestors()); !forked)
      return OfFiles(forked.error());
    folder_->Prune(keep_);
  }
  RETURN_IF_ERROR(Recover());
  auto published = WriteForWorkers(*trainer_, *folder_);
  if (!published) return NotSaved(published.error());
  OpenedRun opened{*folder_->newest(), folder_->Unacknowledged(), std::move(*published),
                   WhyUntrained(),
                   best_ && best_->newest() ? best_->newest()->validation_round : 0};
  if (trainer_->facts) opened.facts = trainer_->facts();
  opened.aside = std::exchange(found_aside_, {});
  return opened;
}

Status RunTrainer::LoadAside(const TrainerPort& trainer, const CheckpointFolder& folder) {
  ASSIGN_OR_RETURN(validating_, OpenCheckpoints(CheckpointFolder::ValidatingOf(path_)));
  found_aside_.clear();
  const auto versions = [&] { return CheckpointFolder::VersionsIn(validating_->path()); };
  const auto& newest = folder.newest();
  for (const PolicyVersion& version : versions()) {
    // The run may have gone back to an earlier checkpoint.
    const bool is_on_line =
        newest && TrainedLine(newest->version, newest->ancestors).Contains(version);
    const auto checked = CheckpointFolder::CheckedWeights(validating_->path(), version);
    if (!checked) LogError("checkpoint_broken", {{"why", checked.error().message}});
    if (!is_on_line || !checked) validating_->Remove(version);
  }
  // A round of the newest checkpoint may be open under that version, which this process will fork.
  if (versions().empty() && newest &&
      ValidationGate(order_.spec).NeedsSettingAside(newest->version, false))
    RETURN_IF_ERROR(LinkNewest(folder, *validating_));
  for (const PolicyVersion& version : versions()) {
    if (auto loaded = trainer.load(validating_->WeightsPath(version)); !loaded)
      return OfFiles(loaded.error());
    auto published = WriteForWorkers(trainer, *validating_);
    if (!published) return OfFiles(published.error());
    found_aside_.push_back({version, std::move(*published)});
  }
  return {};
}

Status RunTrainer::SetNewestAside() {
  CHECK(folder_ && validating_, "a run that validates beside training is opened first");
  return LinkNewest(*folder_, *validating_);
}

Status RunTrainer::EndRound(const WeightsValidated& verdict) {
  CHECK(folder_ && best_, "a run with validation is opened first");
  const bool is_kept = best_->newest() && best_->newest()->validation_round == verdict.round;
  if (verdict.best && !is_kept) {
    const std::filesystem::path weights = validating_
                                              ? validating_->WeightsPath(verdict.version)
                                              : folder_->WeightsPath(folder_->newest()->version);
    ASSIGN_OR_RETURN(Checkpoint checkpoint, CheckpointFolder::ManifestOf(weights));
    checkpoint.validation_round = verdict.round;
    RETURN_IF_ERROR(best_->Link(checkpoint, weights));
    best_->Prune(1);
  }
  if (validating_) {
    validating_->Remove(verdict.version);
    validating_->RemovePublished();
  }
  return {};
}

Status RunTrainer::Recover() {
  if (!lost_) return {};
  trained_.reset();
  if (auto loaded = trainer_->load(folder_->WeightsPath(folder_->newest()->version)); !loaded)
    return OfFiles(loaded.error());
  if (!unsaved_.empty())
    LogInfo("steps_repeated", {{"run", order_.run}, {"steps", unsaved_.size()}});
  for (const auto& job : unsaved_) RETURN_IF_ERROR(trainer_->step(job->batch));
  lost_ = false;
  return {};
}

Result<std::vector<CustomScores>> RunTrainer::Score(const StepJob& job) const {
  CHECK(trainer_ && trainer_->score, "the trainer of a run with a reward function can call it");
  return trainer_->score(job.batch.trajectories, job.line.current().step);
}

Result<TrainedStep> RunTrainer::Step(std::shared_ptr<const StepJob> job) {
  CHECK(folder_ && trainer_, "a run is opened first");
  RETURN_IF_ERROR(Recover());
  if (!trained_ || trained_->first != job->version) {
    Result<StepOutcome> trained = trainer_->step(job->batch);
    if (!trained) {
      lost_ = true;
      AwaitWrite();
      return tl::unexpected(trained.error());
    }
    trained_ = std::pair(job->version, *std::move(trained));
  }

  CheckpointDurable report{.run = order_.run,
                           .version = job->version,
                           .parent = job->line.current(),
                           .consumed = job->batch.consumed,
                           .watermark = job->watermark,
                           .report = trained_->second.report,
                           .trained = trained_->second.trained};
  report.report.step = job->version.step;
  report.report.replaced_groups = job->batch.replaced_groups;
  report.report.discards = job->batch.discards;
  // The rewards of a reward function are known only for the batch.
  if (job->batch.replaced_groups > 0 && order_.spec.algorithm.reward_function.empty())
    IncludeDroppedTurns(job->batch.trajectories, job->batch.dropped, report.report);
  DescribeRollouts(order_.spec.algorithm, job->batch.trajectories, job->batch.dropped, report);
  if (report.report.no_gradient.empty())
    report.report.no_gradient = WhyNoGradient(report, order_.spec.algorithm.objective);
  // Nothing can fail once the step is in the journal, and the weights are not announced earlier.
  Result<std::shared_ptr<const PublishedWeights>> published;
  if (job->publishes) published = WriteForWorkers(*trainer_, *folder_);
  if (!published) return NotSaved(published.error());
  if (auto recorded = folder_->Record(report); !recorded) {
    AwaitWrite();
    return OfFiles(recorded.error());
  }
  trained_.reset();
  unsaved_.push_back(std::move(job));
  return TrainedStep{std::move(report), std::move(*published), WhyUntrained()};
}

Status RunTrainer::Save(When when) {
  CHECK(folder_ && !trained_, "the weights are those of the journal's last step");
  if (unsaved_.empty()) return {};
  const std::shared_ptr<const StepJob> last = unsaved_.back();
  const uint64_t started = (writing_ ? writing_ : folder_->newest())->version.step;
  const bool now = when == When::kNow;
  const bool due = now ? started < last->version.step
                       : CheckpointIsDue(order_.spec.algorithm, started, last->version.step);
  RETURN_IF_ERROR(FinishWrite(now || due));
  if (!due) return {};
  RETURN_IF_ERROR(Recover());
  if (auto saved = trainer_->save(folder_->TemporaryPath(last->version)); !saved) {
    folder_->RemoveUnfinished();
    return NotSaved(saved.error());
  }
  writing_ = Checkpoint{.run = order_.run,
                        .version = last->version,
                        .parent = last->line.current(),
                        .ancestors = last->line.ancestors(),
                        .watermark = last->watermark,
                        .spec_digest = spec_digest_};
  if (trainer_->position) writing_->position = trainer_->position();
  return FinishWrite(now);
}

Status RunTrainer::FinishWrite(bool wait) {
  if (!writing_) return {};
  const Result<bool> ended = trainer_->saved ? trainer_->saved(wait) : Result<bool>(true);
  if (ended && !*ended) return {};
  Checkpoint checkpoint = *std::exchange(writing_, std::nullopt);
  const Status committed =
      ended ? folder_->Commit(std::move(checkpoint)) : tl::unexpected(ended.error());
  if (!committed) {
    folder_->RemoveUnfinished();
    // Only the trainer's own errors say something about its weights.
    if (!ended && ended.error().code == ErrorCode::kUnavailable) lost_ = true;
    return OfFiles(committed.error());
  }
  std::erase_if(unsaved_,
                [&](const auto& job) { return job->version <= folder_->newest()->version; });
  folder_->Prune(keep_);
  KeepHistory();
  return {};
}

void RunTrainer::KeepHistory() {
  std::optional<uint64_t> best_step;
  if (best_ && best_->newest()) best_step = best_->newest()->version.step;
  std::error_code unknown;  // The free space then counts as unlimited.
  const uint64_t free_bytes = std::filesystem::space(path_, unknown).available;
  if (const Status kept = UpdateHistory(order_.spec, *folder_, best_step, free_bytes); !kept)
    LogError("checkpoint_history_failed", {{"run", order_.run}, {"why", kept.error().message}});
}

void RunTrainer::AwaitWrite() {
  (void)FinishWrite(true);  // After an error, the next Save writes the checkpoint again.
}

tl::unexpected<Error> RunTrainer::NotSaved(Error error) {
  if (error.code == ErrorCode::kUnavailable) lost_ = true;
  AwaitWrite();
  return OfFiles(std::move(error));
}

void RunTrainer::SaveLastSteps() {
  if (!folder_) return;
  const Status saved = lost_ || trained_ ? FinishWrite(true) : Save(When::kNow);
  if (!saved)
    LogError("checkpoint_not_saved", {{"run", order_.run}, {"why", saved.error().message}});
}

SaveProgress RunTrainer::Progress(Status status) const {
  return {std::move(status), *folder_->newest(), writing_.has_value()};
}

Status RunTrainer::Finish() {
  SaveLastSteps();
  if (folder_ && EndsWithOneCheckpoint(order_.spec)) folder_->Prune(1);
  if (folder_) return folder_->MarkFinished();
  ASSIGN_OR_RETURN(CheckpointFolder unopened, CheckpointFolder::Open(path_));
  return unopened.MarkFinished();
}

}  // namespace warpsmith
