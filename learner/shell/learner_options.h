// The settings that the learner's loop shares with its parts.
#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "learner/shell/metrics.h"
#include "learner/shell/transfer_service.h"

namespace warpsmith {

struct LearnerOptions {
  std::string name;                           // for people
  std::filesystem::path directory;            // a folder a run below it
  std::string weights_endpoint;               // where workers reach the publisher
  size_t keep = 3;                            // checkpoints a run
  size_t read_limit = 256;                    // trajectories at once
  Duration repeat = std::chrono::seconds(2);  // of what was not answered
  LearnerMetrics* metrics = nullptr;          // null: nobody asks for any
  TransferService* transfers = nullptr;       // Without it, clients can neither upload nor export.
  // Returns why uploads to object storage fail, or an empty string.
  std::function<std::string()> upload_error = [] { return std::string(); };
  // A learner with object storage has chosen its checkpoints for this cluster and this restore.
  std::string cluster = {};
  uint64_t restored_below = 0;
};

}  // namespace warpsmith
