// The training side of one run: weights that move from durable checkpoint to durable checkpoint.
// Used by one thread at a time.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "learner/core/batches.h"
#include "learner/shell/checkpoints.h"
#include "learner/shell/weights_table.h"
#include "schema/learner.h"

namespace warpsmith {

// What is needed of a trainer (learner/torch/trainer.h): its own contract says what each call does.
// After any error of `step`, and after kUnavailable from `save` or `publish`, the trainer's weights
// count as lost, and `load` is called before anything else.
struct TrainerPort {
  std::function<Result<StepReport>(std::span<const Trajectory>)> step;
  std::function<Status(const std::string& path)> load;
  std::function<Status(const std::string& path)> save;
  // What workers need. A file, or a folder of files, where nothing is yet.
  std::function<Status(const std::string& path)> publish;
  // Makes the first weights of a run that has no checkpoint. Empty: the trainer has them already.
  std::function<Status()> init;
  // Returns why no batch so far had anything to learn from, or "". A run that ends so has failed.
  std::function<std::string()> why_untrained;
};
using MakeTrainer = std::function<Result<TrainerPort>(const RunSpec&)>;

struct OpenedRun {
  Checkpoint checkpoint;                          // durable: where the run goes on
  std::vector<CheckpointDurable> unacknowledged;  // told again, of this and of earlier lives
  std::shared_ptr<const PublishedWeights> published;
  std::string why_untrained;  // as TrainerPort's
  uint32_t best_round = 0;    // the validation round of the best checkpoint; 0: none
};

struct StepJob {
  Batch batch;
  PolicyVersion version;  // of the weights that come out
  TrainedLine line;       // that they grow on
  TrainingWatermark watermark;
  bool publishes = true;  // Otherwise SavedStep::published is null.
};

struct SavedStep {
  Checkpoint checkpoint;
  CheckpointDurable report;
  std::shared_ptr<const PublishedWeights> published;
  std::string why_untrained;  // as TrainerPort's
};

class RunTrainer {
 public:
  RunTrainer(TrainRun order, uint64_t incarnation, std::filesystem::path folder, size_t keep,
             MakeTrainer make_trainer);

  // Takes the packs that the spec names. It must be called before Open.
  void SetTaskPacks(std::vector<TaskPack> packs) { packs_ = std::move(packs); }

  // Loads the newest checkpoint, or makes the first one; under this incarnation, durably.
  // kInvalidInput: the policy cannot be trained, and trying again changes nothing. kCorrupt: this
  // process must end. The folder held another run of this number, whose watermark the coordinator
  // was told, and is out of the way now; or a later process uses it. Anything else, such as what
  // the file system refuses, may pass.
  Result<OpenedRun> Open();

  // Trains once and writes the checkpoint. When only the writing fails (kExhausted), the same job
  // may be given again and is not trained again. When the trainer loses its weights, the same job
  // is trained on the newest checkpoint's. kInvalidInput: the run cannot go on.
  Result<SavedStep> Step(const StepJob& job);

  // Makes the newest checkpoint the run's best, durably, and then removes the previous best. A
  // failed or repeated call changes nothing.
  [[nodiscard]] Status KeepAsBest(uint32_t round);

  // After Open.
  const CheckpointFolder& folder() const { return *folder_; }
  // The run has ended: its folder is not opened again.
  Status Finish();

 private:
  // Notes what an error of `save` or `publish` means for the trainer's weights.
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
  std::optional<CheckpointFolder> best_;  // Only a run with validation has it.
  std::optional<TrainerPort> trainer_;
  std::optional<std::pair<PolicyVersion, StepReport>> trained_;  // not saved yet
  bool lost_ = false;  // The trainer must load the newest checkpoint again.
};

}  // namespace warpsmith
