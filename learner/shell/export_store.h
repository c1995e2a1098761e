// Writes the exports that clients download, and keeps each until its client is done with it.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <stop_token>
#include <string>
#include <thread>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "learner/shell/checkpoints.h"
#include "schema/transfer.h"

namespace warpsmith {

// Writes the model of a checkpoint's weights into the new folder `out`.
using WriteModel =
    std::function<Status(const std::filesystem::path& weights, const std::filesystem::path& out,
                         bool merge, const std::stop_token& stop)>;

// This WriteModel runs the training engine's export.
[[nodiscard]] Status WriteModelWithEngine(const std::filesystem::path& weights,
                                          const std::filesystem::path& out, bool merge,
                                          const std::stop_token& stop);

// Makes a checkpoint, and the list of its run's others, available in the learner's directory.
using FetchRun = std::function<Status(const CheckpointChoice&, const std::stop_token&)>;

// Thread-compatible. Each export is written on a thread of its own.
class ExportStore {
 public:
  static constexpr size_t kMaxExports = 2;  // Each can take as much disk and memory as a model.
  static constexpr Duration kIdleLimit = std::chrono::minutes(5);

  // Deletes the exports of an earlier process from the learner's directory.
  ExportStore(std::filesystem::path directory, WriteModel write, FetchRun fetch = {});

  [[nodiscard]] Result<ExportState> Prepare(TimePoint now, const PrepareExport& request);
  [[nodiscard]] Result<ExportBytes> Read(TimePoint now, const ReadExport& request);
  void Discard(const std::string& key);
  // Discards the exports that no client has asked for within kIdleLimit, and unpins the checkpoints
  // of killed exports.
  void Expire(TimePoint now);

 private:
  struct Entry {
    std::filesystem::path folder;
    TimePoint used{};
    std::shared_future<Result<ExportState>> result;
    std::jthread writer;
  };

  const std::filesystem::path directory_;
  const WriteModel write_;
  const FetchRun fetch_;
  uint64_t last_number_ = 0;
  std::map<std::string, Entry> exports_;
};

}  // namespace warpsmith
