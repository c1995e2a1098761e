// The store on disk: one SQLite file, WAL, synchronous=FULL. A thread of its own writes; one
// transaction holds the batches that came while the last one was written, so that a sync is shared
// by many. Another thread answers queries beside it. A full disk keeps what was given and tries
// again; the file is locked against a second coordinator. A store that vanished, or is another one
// than before, is noticed at the start and with each commit, and nothing is acknowledged then.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <memory>
#include <mutex>
#include <thread>

#include "common/base/unique_fd.h"
#include "common/runtime/bounded_queue.h"
#include "coordinator/shell/job_store.h"
#include "coordinator/shell/sqlite.h"
#include "coordinator/shell/sqlite_lists.h"
#include "coordinator/shell/step_pruner.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {

class SqliteStore : public JobStore {
 public:
  struct Options {
    Duration retry = std::chrono::milliseconds(500);  // after a write that failed
    StoreLimit keep = {};  // Above this size, StepPruner deletes old steps.
  };

  // `directory` holds (or gets) store.sqlite. kExhausted: another coordinator uses it; kCorrupt:
  // the file is damaged, gone, another cluster's, an older copy, or of a later release.
  static Result<std::unique_ptr<SqliteStore>> Open(const std::filesystem::path& directory,
                                                   Options options);
  // Finishes what was given, unless the disk is full.
  ~SqliteStore() override;

  Result<Snapshot> BeginEpoch() override;
  void Start(StoreListener listener) override;
  void Write(StoreRecords batch) override;
  void Query(QueryStore query) override;
  void Read(ReadSteps query) override;
  void LoadArchive(ReadArchive read) override;
  Result<std::unique_ptr<StreamReader>> OpenReader() override;

  // A limit on the file's size, as if the disk ended there; 0: none. Thread-safe.
  void LimitBytes(int64_t bytes) { limit_bytes_ = bytes; }

 private:
  SqliteStore(std::filesystem::path path, Options options)
      : path_(std::move(path)), options_(options) {}
  Status Prepare();
  Status CheckIdentity(const StoreIdentity& before);
  void WriteLoop();
  Status Commit(const std::deque<StoreRecords>& batches);
  void QueryLoop();
  void Answer(Database& database, const QueryStore& query);
  void Answer(Database& database, const ReadSteps& query);
  void Answer(Database& database, const ReadArchive& read);

  std::filesystem::path path_;
  Options options_;
  UniqueFd lock_;
  std::unique_ptr<Database> database_;  // the writer's
  TaskRows tasks_;                      // likewise
  StepPruner pruner_;                   // likewise
  bool leftovers_ = true;               // of deleted runs or of pruning, perhaps
  FilesInPlace files_;
  StoreListener listener_;
  std::atomic<int64_t> limit_bytes_ = 0;
  int64_t limit_in_force_ = -1;  // the writer's

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<StoreRecords> batches_;
  bool stopping_ = false;

  BoundedQueue<std::variant<QueryStore, ReadSteps, ReadArchive>> queries_{1024};
  std::jthread writer_;
  std::jthread reader_;
};

}  // namespace warpsmith
