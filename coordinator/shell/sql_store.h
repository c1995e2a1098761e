// The store in a SQL database. One thread writes, and each of its transactions holds the batches
// that came during the previous one, so that many share a sync. Another thread answers queries. A
// batch that cannot be written is kept and tried again.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <variant>

#include "common/runtime/bounded_queue.h"
#include "coordinator/shell/database.h"
#include "coordinator/shell/evaluation_numbers.h"
#include "coordinator/shell/job_store.h"
#include "coordinator/shell/sqlite_lists.h"
#include "coordinator/shell/step_pruner.h"

namespace warpsmith {

// What differs between SQLite and PostgreSQL. The writer's thread calls it, except where noted.
class StoreBackend {
 public:
  virtual ~StoreBackend() = default;

  // Makes the next epoch durable, and returns the connection from which the snapshot is read.
  [[nodiscard]] virtual Result<Database*> RaiseEpoch() = 0;
  // Is called once the epoch's snapshot has been read.
  [[nodiscard]] virtual Status Began(const Snapshot& /*snapshot*/) { return {}; }
  // Runs `write` in a transaction, and makes that durable.
  [[nodiscard]] virtual Status Commit(const std::function<Status(Database&)>& write) = 0;
  // Returns whether the last Commit has failed although it may have taken effect. The next call
  // must then bring the same changes, and applies them only if they are missing.
  [[nodiscard]] virtual bool IsInDoubt() const = 0;
  // Does housekeeping after a commit has been reported.
  virtual void Idle() {}
  [[nodiscard]] virtual int64_t BytesOf(const StoreLimit& limit) const { return limit.bytes; }

  // These two are thread-safe.
  [[nodiscard]] virtual Result<std::unique_ptr<Database>> OpenReader() const = 0;
  [[nodiscard]] virtual Status CheckLeadership() const { return {}; }
};

struct StoreOptions {
  Duration retry = std::chrono::milliseconds(500);  // after a write that failed
  StoreLimit keep = {};   // Above this size, StepPruner deletes old steps.
  bool archives = false;  // Retention deletes episodes only after Archived (sqlite_outgoing.h).
};

class SqlStore : public JobStore {
 public:
  SqlStore(std::unique_ptr<StoreBackend> backend, StoreOptions options)
      : backend_(std::move(backend)), options_(options), pruner_(options.archives) {}
  // Finishes what was given, unless the database cannot be written.
  ~SqlStore() override;

  Result<Snapshot> BeginEpoch() override;
  void Start(StoreListener listener) override;
  void Write(StoreRecords batch) override;
  void Query(QueryStore query) override;
  void Read(ReadSteps query) override;
  void LoadArchive(ReadArchive read) override;
  Result<std::unique_ptr<StreamReader>> OpenReader() override;

  // The remaining functions are thread-safe.
  [[nodiscard]] Result<std::unique_ptr<Database>> Connect() const { return backend_->OpenReader(); }
  // Reports that object storage has this outgoing part.
  void Archived(int64_t part);
  // Fails once another coordinator has or may have taken over. This one must then stop.
  [[nodiscard]] Status CheckLeadership() const { return backend_->CheckLeadership(); }

 private:
  struct Changes {
    std::deque<StoreRecords> batches;
    std::optional<int64_t> archived_part;
  };

  // Waits for work, and adds it to `changes`. Returns false when the writer must stop.
  [[nodiscard]] bool TakeChanges(bool healthy, Changes& changes);
  [[nodiscard]] Status Apply(Database& db, const Changes& changes);
  void WriteLoop();
  void QueryLoop();
  void Answer(const QueryStore& query);
  void Answer(const ReadSteps& query);
  void Answer(const ReadArchive& read);
  template <typename Reader>
  auto WithReader(const Reader& read) -> decltype(read(std::declval<Database&>()));

  const std::unique_ptr<StoreBackend> backend_;
  const StoreOptions options_;
  StoreListener listener_;

  // These belong to the writer's thread.
  TaskRows tasks_;
  StepPruner pruner_;
  bool deleting_ = true;  // Deleted runs may have left rows behind.
  bool pruning_ = false;

  // These belong to the queries' thread.
  std::unique_ptr<Database> queried_;
  EvaluationNumbers numbers_;

  std::mutex mutex_;
  std::condition_variable wake_;
  Changes given_;
  bool stopping_ = false;

  BoundedQueue<std::variant<QueryStore, ReadSteps, ReadArchive>> queries_{1024};
  std::jthread writer_;
  std::jthread reader_;
};

}  // namespace warpsmith
