// A learner process: its configuration, and its parts put together.
#pragma once

#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/runtime/config.h"
#include "common/runtime/signals.h"
#include "learner/shell/run_trainer.h"

namespace warpsmith {

struct LearnerConfig {
  std::string coordinator = kDefaultCoordinatorAddress;
  std::string directory = "runs/learner";
  std::string object_store;
  std::string models;
  std::string weights_endpoint;
  std::string weights_address;
  int weights_mb_s = 0;
  bool weights_bf16 = false;
  int weights_shard_kib = 1 << 20;
  std::string redis;
  std::string redis_password;
  std::string redis_user;
  std::string redis_ca;
  std::string keys;
  std::string metrics;
  int keep = 3;
  Duration repeat = std::chrono::seconds(2);
};

// kInvalidInput lists every problem.
Result<ConfigAction> LoadConfig(int argc, const char* const* argv, LearnerConfig* config);

// Runs until asked to stop. It then finishes the step under way and saves each run. If it is killed
// first, the next process repeats the unsaved steps.
Status RunLearnerProcess(const LearnerConfig& config, StopSignals& signals,
                         MakeTrainer make_trainer);

}  // namespace warpsmith
