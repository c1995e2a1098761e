// Builds the packages of the compiled baselines (evaluator/oracle/packages.h) in the background,
// once per task and model of device. The folder is the cache, so workers may share it.
//
// Each builder thread keeps two children alive while requests arrive: an oracle that lists a task's
// packages, and python/src/warpsmith/baselines/build_server.py. It ends both after `idle`.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/wire/json.h"
#include "schema/device.h"
#include "schema/task.h"

namespace warpsmith {

// Thread-safe. Destruction kills the builds under way without calling their callbacks.
class BaselineBuilder {
 public:
  struct Options {
    std::filesystem::path folder;  // of all packages; empty: there is none
    int builders = 0;              // With 0, it only checks that the packages exist.
    std::filesystem::path oracle;  // warpsmith-oracle, which names the packages of a task
    std::vector<int> cores;        // for the builds; empty: any
    Duration limit = std::chrono::minutes(10);  // for one package
    Duration idle = std::chrono::minutes(5);
    uint64_t memory_bytes = 0;             // This limits each build, unless it is 0.
    std::filesystem::path own_locks = {};  // See DeviceLockStem.
  };
  using Done = std::function<void(Status)>;

  explicit BaselineBuilder(Options options) : options_(std::move(options)) {}

  // As Evaluator::PrepareBaseline. `done` must not block.
  void Prepare(const Task& task, const DeviceFacts& device,
               const std::vector<std::string>& baselines, bool holdout, const Done& done);

 private:
  struct Request {
    std::string key;
    Json task;
    DeviceFacts device;
    std::vector<std::string> baselines;
    bool holdout = false;
  };
  class Session;

  void Work(const std::stop_token& stop);

  const Options options_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable_any queued_;
  std::deque<Request> queue_;
  // The callbacks that wait for each task, or nothing once the task is prepared.
  std::map<std::string, std::optional<std::vector<Done>>> tasks_;
  std::vector<std::jthread> threads_;  // They start with the first request.
};

}  // namespace warpsmith
