// Keeps each run's newest and best checkpoints, and the uploaded conversations, in object storage.
//
// The objects below `learner/` have the layout of the learner's directory. A checkpoint's manifest
// is uploaded last, and its predecessor is deleted after that. Training never waits for an upload:
// if uploads are slower than checkpoints, those in between are skipped.
#pragma once

#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "common/base/ids.h"
#include "common/objects/object_store.h"

namespace warpsmith {

class CheckpointMirror {
 public:
  CheckpointMirror(std::filesystem::path directory, ObjectStore objects)
      : directory_(std::move(directory)), objects_(std::move(objects)) {}

  // Downloads the unfinished runs and the uploads that the directory lacks, and then starts to
  // upload. An empty directory waits for the storage until `stopped` returns true, because its runs
  // would otherwise count as lost.
  void Start(const std::function<bool()>& stopped);
  // Downloads a run's checkpoints if only the storage has them. Thread-safe.
  [[nodiscard]] Status Fetch(RunId run, const std::stop_token& stop);
  // Stops the background uploads, and makes one last attempt.
  void Finish();

 private:
  using Names = std::set<std::string>;

  [[nodiscard]] Status Restore();
  // Replaces an existing folder only if it `is_stale`, and then keeps it in `stale/`.
  [[nodiscard]] Status Download(const std::string& name, const ObjectStore& objects, bool is_stale);
  // Returns false if there was nothing to upload.
  [[nodiscard]] Result<bool> Upload(const ObjectStore& objects);
  [[nodiscard]] Result<bool> UploadNewest(const ObjectStore& objects, const std::string& folder,
                                          Names& stored);

  const std::filesystem::path directory_;
  const ObjectStore objects_;
  std::mutex downloading_;
  std::optional<Names> stored_;  // The uploader's thread lists them again after a failure.
  std::jthread uploader_;
};

}  // namespace warpsmith
