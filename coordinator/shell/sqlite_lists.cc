#include "coordinator/shell/sqlite_lists.h"

#include <fmt/format.h>

#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "coordinator/shell/sqlite_blobs.h"

namespace warpsmith {
namespace {

constexpr size_t kTasksKnown = 256;

Result<EvaluationJob> DecodeList(const std::string& bytes) {
  ASSIGN_OR_RETURN(JobBody body, Decode<JobBody>(bytes));
  if (auto* list = std::get_if<EvaluationJob>(&body)) return std::move(*list);
  return Fail(ErrorCode::kCorrupt, "a stored record is not an evaluation job");
}

}  // namespace

Result<int64_t> TaskRows::RowOf(Database& db, const TaskPtr& task) {
  // As a list that has nothing else.
  const auto payload = [&] { return Encode(JobBody(EvaluationJob{.task = task->task})); };
  if (!digests_.contains(task.get()) && digests_.size() >= kTasksKnown)
    std::erase_if(digests_, [](const auto& known) { return known.second.first.expired(); });
  auto& [known, digest] = digests_[task.get()];
  if (known.lock() != task) {
    known = task;
    digest = Sha256Hex(payload());
  }
  ASSIGN_OR_RETURN(const auto row, db.Find("SELECT task FROM tasks WHERE digest = ?", digest));
  if (row) return *row;
  return db.Insert("INSERT INTO tasks (digest, payload) VALUES (?, ?)", digest, Blob{payload()});
}

Result<Task> ReadTask(Database& db, int64_t row) {
  std::string digest, payload;
  RETURN_IF_ERROR(db.Each(
      "SELECT digest, payload FROM tasks WHERE task = ?",
      [&](const Row& found) {
        digest = found.Text(0);
        payload = found.Text(1);
      },
      row));
  if (Sha256Hex(payload) != digest)
    return Fail(
        ErrorCode::kCorrupt,
        fmt::format("task {} of the store is damaged: restore the store from a backup", row));
  ASSIGN_OR_RETURN(EvaluationJob list, DecodeList(payload));
  return std::move(list.task);
}

Result<EvaluationJob> ReadListBody(Database& db, uint64_t job) {
  ASSIGN_OR_RETURN(const std::string bytes, ReadRecord(db, job, kBodyPlace));
  return DecodeList(bytes);
}

Result<EvaluationJob> ReadList(Database& db, uint64_t job) {
  ASSIGN_OR_RETURN(EvaluationJob list, ReadListBody(db, job));
  ASSIGN_OR_RETURN(
      const auto row,
      db.Find("SELECT list_task FROM jobs WHERE job = ? AND list_task IS NOT NULL", job));
  if (!row) return list;
  ASSIGN_OR_RETURN(list.task, ReadTask(db, *row));
  return list;
}

}  // namespace warpsmith
