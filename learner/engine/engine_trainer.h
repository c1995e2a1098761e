// Trains a language model through a training engine. The learner owns batches,
// advantages and checkpoints; the engine is only a cache of the newest checkpoint. Each command
// names the step count that it expects, so an engine with other weights rejects it.
#pragma once

#include <filesystem>

#include "learner/shell/run_trainer.h"

namespace warpsmith {

struct EngineTrainerOptions {
  std::filesystem::path models;     // the operator's list; empty: there is none
  std::filesystem::path directory;  // the learner's, with the checkpoints of all runs
  int checkpoints_kept = 3;
};

// kInvalidInput: the list has no such model, or the model cannot be trained. kMissing: the list
// cannot be read, which the operator can fix while the run waits.
[[nodiscard]] Result<TrainerPort> MakeEngineTrainer(const RunSpec& spec,
                                                    const EngineTrainerOptions& options);

}  // namespace warpsmith
