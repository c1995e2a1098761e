#include "coordinator/shell/sql_store.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/runtime/log.h"
#include "coordinator/shell/sqlite_archive.h"
#include "coordinator/shell/sqlite_deletion.h"
#include "coordinator/shell/sqlite_outgoing.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {
namespace {

constexpr size_t kRecordsAtOnce = 1024;  // A sync costs little beside this many.

size_t RecordsIn(const std::deque<StoreRecords>& batches) {
  size_t records = 0;
  for (const StoreRecords& batch : batches) records += batch.records.size();
  return records;
}

bool DeletesRun(const StoreRecords& batch) {
  return std::ranges::any_of(
      batch.records, [](const Record& one) { return std::holds_alternative<RunDeleted>(one); });
}

class SqlStreamReader : public StreamReader {
 public:
  explicit SqlStreamReader(std::unique_ptr<Database> database) : database_(std::move(database)) {}
  Result<std::vector<StreamEntry>> Read(const StreamPart& part) override {
    return ReadConsistently(*database_, [&] { return ReadStream(*database_, part); });
  }

 private:
  std::unique_ptr<Database> database_;
};

}  // namespace

SqlStore::~SqlStore() {
  {
    const std::scoped_lock lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  queries_.Close();
}

Result<Snapshot> SqlStore::BeginEpoch() {
  ASSIGN_OR_RETURN(Database* const database, backend_->RaiseEpoch());
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(*database));
  ASSIGN_OR_RETURN(Snapshot snapshot, ReadSnapshot(*database));
  snapshot.epoch = meta.identity.epoch;
  snapshot.lost = meta.lost;
  snapshot.cluster = meta.identity.cluster;
  RETURN_IF_ERROR(backend_->Began(snapshot));
  return snapshot;
}

void SqlStore::Start(StoreListener listener) {
  listener_ = std::move(listener);
  writer_ = std::jthread([this] { WriteLoop(); });
  reader_ = std::jthread([this] { QueryLoop(); });
}

void SqlStore::Write(StoreRecords batch) {
  {
    const std::scoped_lock lock(mutex_);
    given_.batches.push_back(std::move(batch));
  }
  wake_.notify_all();
}

void SqlStore::Archived(int64_t part) {
  {
    const std::scoped_lock lock(mutex_);
    given_.archived_part = part;
  }
  wake_.notify_all();
}

void SqlStore::Query(QueryStore query) {
  const ClientId client = query.client;
  const uint64_t id = query.call.id;
  if (queries_.TryPush(std::move(query))) return;
  listener_.answered(client, {id, RequestFailed{ToString(ErrorCode::kUnavailable),
                                                "too many concurrent queries: retry"}});
}

void SqlStore::Read(ReadSteps query) {
  if (!queries_.TryPush(std::move(query)))  // The reader retransmits its request.
    LogWarn("steps_not_read", {{"why", "too many concurrent queries"}});
}

void SqlStore::LoadArchive(ReadArchive read) {
  if (!queries_.TryPush(std::move(read)))  // The worker retransmits its request.
    LogWarn("query_failed", {{"why", "too many concurrent queries"}});
}

Result<std::unique_ptr<StreamReader>> SqlStore::OpenReader() {
  ASSIGN_OR_RETURN(auto database, Connect());
  return std::make_unique<SqlStreamReader>(std::move(database));
}

bool SqlStore::TakeChanges(bool healthy, Changes& changes) {
  std::unique_lock lock(mutex_);
  std::deque<StoreRecords>& batches = given_.batches;
  if (healthy) {
    wake_.wait(lock, [&] {
      return stopping_ || deleting_ || pruning_ || !batches.empty() || given_.archived_part;
    });
  } else {
    wake_.wait_for(lock, options_.retry, [&] { return stopping_; });
  }
  if (stopping_ && (batches.empty() || !healthy)) return false;
  if (backend_->IsInDoubt()) return true;
  if (!changes.archived_part) changes.archived_part = std::exchange(given_.archived_part, {});
  // A flood is written in halves, so that the peers of the first half can go on working.
  const size_t most = std::max(kRecordsAtOnce, RecordsIn(batches) / 2);
  for (size_t records = 0; !batches.empty() && records < most; batches.pop_front()) {
    records += batches.front().records.size();
    changes.batches.push_back(std::move(batches.front()));
  }
  return true;
}

Status SqlStore::Apply(Database& db, const Changes& changes) {
  for (const StoreRecords& batch : changes.batches)
    RETURN_IF_ERROR(WriteRecords(db, tasks_, batch.records));
  if (changes.archived_part) RETURN_IF_ERROR(DeleteArchivedPart(db, *changes.archived_part));
  if (deleting_ || changes.archived_part || std::ranges::any_of(changes.batches, DeletesRun)) {
    ASSIGN_OR_RETURN(const bool releases, ReleaseExpiredRun(db, options_.archives));
    ASSIGN_OR_RETURN(const bool deletes, DeleteLeftovers(db));
    deleting_ = releases || deletes;
  }
  // Space from deleted runs is used up before any episode is pruned.
  if (deleting_) return {};
  ASSIGN_OR_RETURN(pruning_, pruner_.Prune(db, backend_->BytesOf(options_.keep)));
  return {};
}

void SqlStore::WriteLoop() {
  Changes changes;
  for (bool healthy = true; TakeChanges(healthy, changes);) {
    const Status status = backend_->Commit([&](Database& db) { return Apply(db, changes); });
    if (!status) {
      // An operator can repair any other error, so the write is tried again.
      CHECK(status.error().code != ErrorCode::kInternal, status.error().message);
      if (std::exchange(healthy, false)) listener_.health({false, status.error().message});
      deleting_ = true;  // The transaction may have undone a deletion.
      continue;
    }
    if (!std::exchange(healthy, true)) listener_.health({true, ""});
    if (!changes.batches.empty()) listener_.stored(Stored{changes.batches.back().batch});
    changes.batches.clear();
    changes.archived_part.reset();
    backend_->Idle();
  }
}

void SqlStore::QueryLoop() {
  while (auto query = queries_.Pop()) std::visit([&](const auto& what) { Answer(what); }, *query);
}

template <typename Reader>
auto SqlStore::WithReader(const Reader& read) -> decltype(read(std::declval<Database&>())) {
  if (!queried_) {
    auto opened = Connect();
    if (!opened) {
      // A client would take "not found" as the answer about its run or job, and would not retry.
      const auto& [code, why] = opened.error();
      return Fail(code == ErrorCode::kNotFound ? ErrorCode::kUnavailable : code, why);
    }
    queried_ = std::move(*opened);
  }
  return ReadConsistently(*queried_, [&] { return read(*queried_); });
}

void SqlStore::Answer(const QueryStore& query) {
  ClientAnswer answer{query.call.id, {}};
  if (auto reply = WithReader([&](Database& db) { return AnswerQuery(db, query, &numbers_); })) {
    answer.reply = std::move(*reply);
  } else {
    LogWarn("query_failed", {{"why", reply.error().message}});
    answer.reply = RequestFailed{ToString(reply.error().code), reply.error().message};
  }
  listener_.answered(query.client, std::move(answer));
}

void SqlStore::Answer(const ReadSteps& query) {
  Result<StepsPage> page = WithReader([&](Database& db) { return StepsOf(db, query.ask); });
  if (!page) LogWarn("steps_not_read", {{"why", page.error().message}});
  if (!page && page.error().code != ErrorCode::kCorrupt) return;  // The reader asks again.
  listener_.read(query.reader,
                 page ? *std::move(page) : StepsPage{query.ask.id, query.ask.first, {}});
}

void SqlStore::Answer(const ReadArchive& read) {
  if (auto kernels = WithReader([&](Database& db) { return ArchiveOf(db, read.query); }))
    listener_.archive(read.worker, {read.job, *std::move(kernels)});
  else  // The worker retransmits its request.
    LogWarn("query_failed", {{"why", kernels.error().message}});
}

}  // namespace warpsmith
