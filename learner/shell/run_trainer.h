// The training side of one run: its weights, their checkpoints and the journal. It keeps the
// batches since the newest checkpoint, and trains them again if the trainer loses its weights.
// Used by one thread at a time.
#pragma once

#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "learner/core/batches.h"
#include "learner/shell/checkpoints.h"
#include "learner/shell/weights_table.h"
#include "schema/learner.h"

namespace warpsmith {

// These are the members of a WeightsAnnouncement that depend on the model.
struct SamplerFacts {
  std::vector<int32_t> stop_ids;
  int64_t context_tokens = 0;
  uint64_t next_group = 0;
  std::vector<uint64_t> consumed_groups = {};
};

struct StepOutcome {
  StepReport report;
  std::vector<TrainedEpisode> trained = {};  // one for each trajectory of the batch
};

// What is needed of a trainer (learner/torch/trainer.h): its own contract says what each call does.
// After any error of `step`, and after kUnavailable from `save`, `saved` or `publish`, the
// trainer's weights count as lost, and only `saved` may be called before `load`.
struct TrainerPort {
  std::function<Result<StepOutcome>(const Batch&)> step;
  std::function<Status(const std::string& path)> load;
  std::function<Status(const std::string& path)> save;
  // What workers need. A file, or a folder of files, where nothing is yet.
  std::function<Status(const std::string& path)> publish;
  // Makes the first weights of a run that has no checkpoint. Empty: the trainer has them already.
  std::function<Status()> init;
  // Returns why no batch so far had anything to learn from, or "". A run that ends so has failed.
  std::function<std::string()> why_untrained;
  // If this is set, `save` only starts a write in the background. Returns whether that write has
  // ended, after waiting for it if `wait` is true, or its error.
  std::function<Result<bool>(bool wait)> saved;
  // If this is set, it returns what samplers need to know of the loaded model.
  std::function<SamplerFacts()> facts;
  // If this is set, it returns the position after the last step, which checkpoints record.
  std::function<TrainingPosition()> position;
  // A run with a reward function needs these two. The first is called once, with the run's packs.
  std::function<Status(std::span<const TaskPack>)> open_rewards;
  std::function<Result<std::vector<CustomScores>>(std::span<const Trajectory>, uint64_t step)>
      score;
};
using MakeTrainer = std::function<Result<TrainerPort>(const RunSpec&)>;

// These are the weights of a validation round that is open beside training.
struct WeightsAside {
  PolicyVersion version;
  std::shared_ptr<const PublishedWeights> published;
};

struct OpenedRun {
  Checkpoint checkpoint;                              // durable: where the run goes on
  std::vector<CheckpointDurable> unacknowledged;      // told again, of this and of earlier lives
  std::shared_ptr<const PublishedWeights> published;  // It is null if there are `repeats`.
  std::string why_untrained;                          // as TrainerPort's
  uint32_t best_round = 0;                 // the validation round of the best checkpoint; 0: none
  std::vector<CheckpointDurable> repeats;  // the journal's steps after the checkpoint
  SamplerFacts facts = {};
  std::vector<WeightsAside> aside = {};  // The oldest is first.
};

struct StepJob {
  Batch batch;
  PolicyVersion version;  // of the weights that come out
  TrainedLine line;       // that they grow on
  TrainingWatermark watermark;
  bool publishes = true;  // Otherwise TrainedStep::published is null.
};

struct TrainedStep {
  CheckpointDurable report;
  std::shared_ptr<const PublishedWeights> published;
  std::string why_untrained;  // as TrainerPort's
};

struct SaveProgress {
  Status status;
  Checkpoint checkpoint;  // the newest durable one, even after an error
  bool writing = false;   // A later one is being written in the background.
};

class RunTrainer {
 public:
  RunTrainer(TrainRun order, uint64_t incarnation, std::filesystem::path folder, size_t keep,
             MakeTrainer make_trainer);

  // Takes the packs that the spec names. It must be called before Open.
  void SetTaskPacks(std::vector<TaskPack> packs) { packs_ = std::move(packs); }

  // Loads the newest checkpoint, or makes the first one; under this incarnation, durably. If the
  // result has `repeats`, the caller must train those steps and then call Open again.
  // kInvalidInput: the policy cannot be trained, and trying again changes nothing. kCorrupt: this
  // process must end. The folder held another run of this number, whose watermark the coordinator
  // was told, and is out of the way now; or a later process uses it. Anything else, such as what
  // the file system refuses, may pass.
  Result<OpenedRun> Open();

  // Calls the run's reward function on the job's batch. An error leaves the weights unchanged.
  [[nodiscard]] Result<std::vector<CustomScores>> Score(const StepJob& job) const;

  // Trains once, writes the weights for workers and records the step in the journal. After an error
  // the same job must be given again, and is trained again only if the weights were lost.
  // kInvalidInput: the run cannot go on.
  Result<TrainedStep> Step(std::shared_ptr<const StepJob> job);

  enum class When {
    kIfDue,  // Starts a checkpoint if one is due, and waits only for the previous one.
    kNow,    // Returns when a checkpoint holds all steps.
  };
  // Also commits a checkpoint whose background write has ended. It must not follow a failed Step.
  [[nodiscard]] Status Save(When when);
  // Saves all steps if that needs no training, because the process or the run ends. Logs an error.
  void SaveLastSteps();
  // Returns the state of the checkpoints together with `status`. It needs a successful Open.
  [[nodiscard]] SaveProgress Progress(Status status) const;

  // Keeps the newest checkpoint, durably, until EndRound names it.
  [[nodiscard]] Status SetNewestAside();
  // Makes the round's checkpoint the run's best, durably, if the verdict says so, and then removes
  // the previous best. A failed or repeated call changes nothing.
  [[nodiscard]] Status EndRound(const WeightsValidated& verdict);

  // Returns whether the trainer has crashed, stalled or failed a step since the last call. A full
  // disk or a missing host is no such failure, because waiting for it repeats no work.
  [[nodiscard]] bool TakeTrainerFailure() { return std::exchange(trainer_failed_, false); }

  // After Open.
  const CheckpointFolder& folder() const { return *folder_; }
  // The run has ended: saves its last steps, and its folder is not opened again.
  Status Finish();

 private:
  // These are the two parts of Open.
  [[nodiscard]] Status Load();
  Result<OpenedRun> TakeOver();
  // Publishes the checkpoints that an earlier process set aside, which changes the trainer's
  // weights.
  [[nodiscard]] Status LoadAside(const TrainerPort& trainer, const CheckpointFolder& folder);
  // Restores lost weights from the newest checkpoint and the unsaved batches.
  [[nodiscard]] Status Recover();
  // Commits the checkpoint that is being written if the trainer has finished it.
  [[nodiscard]] Status FinishWrite(bool wait);
  // Updates the run's earlier steps. It only logs an error, because the next checkpoint retries.
  void KeepHistory();
  // Commits a checkpoint that the trainer can still finish. A failed step must call it, because no
  // Save follows, and pruning the oldest checkpoint may free the space that the step needs.
  void AwaitWrite();
  // Notes what an error of `save`, `saved` or `publish` means for the trainer's weights.
  tl::unexpected<Error> NotSaved(Error error);
  std::string WhyUntrained() const {
    return trainer_->why_untrained ? trainer_->why_untrained() : "";
  }

  // Returns whether a checkpoint with this spec digest belongs to this run.
  bool IsOwnDigest(const std::string& digest) const;

  TrainRun order_;
  std::vector<TaskPack> packs_;
  uint64_t incarnation_;
  std::filesystem::path path_;
  size_t keep_;
  MakeTrainer make_trainer_;
  std::string spec_digest_;
  std::optional<CheckpointFolder> folder_;
  std::optional<CheckpointFolder> best_;        // Only a run with validation has it.
  std::optional<CheckpointFolder> validating_;  // Only a run that validates beside training has it.
  std::vector<WeightsAside> found_aside_;       // Open passes them on.
  std::optional<TrainerPort> trainer_;
  std::optional<std::pair<PolicyVersion, StepOutcome>> trained_;  // not in the journal yet
  std::deque<std::shared_ptr<const StepJob>> unsaved_;  // the steps after the newest checkpoint
  std::optional<Checkpoint> writing_;
  bool trainer_failed_ = false;
  bool lost_ = false;  // The trainer must load the newest checkpoint again.
};

}  // namespace warpsmith
