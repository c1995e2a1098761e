// Sends a store's outgoing episodes and its scheduled backups to object storage, each on a thread
// of its own. A failed upload is tried again, and never holds up the store.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/objects/object_store.h"
#include "coordinator/shell/sql_store.h"

namespace warpsmith {

// Writes the waiting part's episodes as JSON lines, and returns the part if there is one.
[[nodiscard]] Result<std::optional<int64_t>> WriteOutgoingEpisodes(
    Database& db, const std::filesystem::path& file);

class StoreUploads {
 public:
  struct Options {
    std::string cluster;
    std::string location;     // This is the coordinator's folder or the database's URL.
    Duration backup_every{};  // 0: never
    size_t keep_backups = 1;
    // Each restore changes it, so a part that is formed again replaces no earlier object.
    uint64_t restored_epoch = 0;
    uint64_t last_learner = 0;  // This is the highest incarnation that the store has issued.
  };

  // `store` must outlive this object.
  StoreUploads(SqlStore& store, const ObjectStore& objects, Options options);

  // Returns the wall-clock time of the newest stored backup, or 0 if none is known. Thread-safe.
  [[nodiscard]] int64_t newest_backup_ms() const { return newest_backup_ms_; }

 private:
  [[nodiscard]] Status ArchivePart(const ObjectStore& objects);
  [[nodiscard]] Status BackUpIfDue(const ObjectStore& objects);
  // Copies the store into `folder`, unless that holds the copy of an interrupted upload. Returns
  // the backup's name. `stored` has the sorted names of the uploaded backups.
  [[nodiscard]] Result<std::string> PrepareBackup(const ObjectStore& objects,
                                                  const std::filesystem::path& folder,
                                                  const std::vector<std::string>& stored,
                                                  const std::string& new_name) const;

  SqlStore& store_;
  const Options options_;
  bool has_prefix_ = false;
  std::unique_ptr<Database> reader_;
  std::optional<int64_t> uploaded_part_;
  std::string newest_backup_;
  std::atomic<int64_t> newest_backup_ms_ = 0;
  std::jthread archiver_;
  std::jthread backups_;
};

}  // namespace warpsmith
