#include "coordinator/shell/sqlite_task_packs.h"

#include <string>
#include <utility>

#include "common/model/runs/run.h"
#include "coordinator/shell/sqlite_runs.h"

namespace warpsmith {
namespace {

tl::unexpected<Error> DamagedPack() {
  return Fail(ErrorCode::kCorrupt,
              "a task pack of the store is damaged: restore the store from a backup");
}

// Returns an empty pack, which does not open, if the query has no rows.
template <typename Key>
Result<TaskPack> SelectPack(Database& db, const char* sql, const Key& key) {
  TaskPack pack;
  const auto take = [&](const Row& row) { pack = {row.Text(0), row.Id(1), row.Text(2)}; };
  RETURN_IF_ERROR(db.Each(sql, take, key));
  return pack;
}

Result<TaskPack> SelectPackAt(Database& db, int64_t row) {
  return SelectPack(db, "SELECT digest, size, compressed FROM task_packs WHERE pack = ?", row);
}

Result<int64_t> WritePack(Database& db, const IndexedPack& indexed) {
  const TaskPack& pack = indexed.pack;
  ASSIGN_OR_RETURN(const auto known,
                   db.Find("SELECT pack FROM task_packs WHERE digest = ?", pack.digest));
  if (known) {
    // The new run must not inherit a copy that the disk has damaged.
    RETURN_IF_ERROR(
        db.Run("UPDATE task_packs SET size = ?1, compressed = ?2 "
               "WHERE pack = ?3 AND (size != ?1 OR compressed != ?2)",
               pack.size_bytes, Blob{pack.compressed}, *known));
    return *known;
  }
  ASSIGN_OR_RETURN(const int64_t row,
                   db.Insert("INSERT INTO task_packs (digest, size, compressed) VALUES (?, ?, ?)",
                             pack.digest, pack.size_bytes, Blob{pack.compressed}));
  for (const TaskEntry& task : indexed.tasks)
    RETURN_IF_ERROR(db.Run("INSERT INTO packed_tasks VALUES (?, ?)", task.id.value(), row));
  return row;
}

}  // namespace

Status WriteTaskPacks(Database& db, RunId run, const RunPacks& packs) {
  for (const auto& indexed : packs.all) {
    ASSIGN_OR_RETURN(const int64_t row, WritePack(db, *indexed));
    RETURN_IF_ERROR(db.Run("INSERT INTO run_packs VALUES (?, ?)", run.value(), row));
  }
  return {};
}

Result<RunPacks> ReadTaskPacks(Database& db, const RunSpec& spec) {
  RunPacks packs;
  for (const std::string& digest : spec.task_packs) {
    ASSIGN_OR_RETURN(
        TaskPack pack,
        SelectPack(db, "SELECT digest, size, compressed FROM task_packs WHERE digest = ?", digest));
    auto indexed = IndexPack(std::move(pack), OpenTaskPack);
    if (!indexed) return DamagedPack();
    packs.all.push_back(std::move(*indexed));
  }
  return packs;
}

Result<Suite> ReadTaskPack(Database& db, int64_t row) {
  ASSIGN_OR_RETURN(const TaskPack pack, SelectPackAt(db, row));
  Result<Suite> suite = OpenTaskPack(pack);
  if (!suite) return DamagedPack();
  return suite;
}

Result<const Task*> RunTaskReader::Find(const TaskId& id) {
  ASSIGN_OR_RETURN(const auto row, db_->Find("SELECT pack FROM packed_tasks CROSS JOIN run_packs "
                                             "USING (pack) WHERE task = ? AND run = ?",
                                             id.value(), run_.value()));
  if (!row) return FindInSpec(id);
  if (row != open_row_) {
    ASSIGN_OR_RETURN(const TaskPack pack, SelectPackAt(*db_, *row));
    Result<VerifiedPack> verified = VerifiedPack::Of(pack);
    if (!verified) return DamagedPack();
    open_pack_ = *std::move(verified);
    open_row_ = row;
  }
  Result<std::optional<Task>> task = open_pack_->Find(id);
  if (!task) return DamagedPack();
  found_ = *std::move(task);
  return found_ ? &*found_ : nullptr;
}

Result<const Task*> RunTaskReader::FindInSpec(const TaskId& id) {
  if (!spec_) {
    // A damaged spec is read and reported only once.
    RunSpec& spec = spec_.emplace();
    ASSIGN_OR_RETURN(spec, ReadSpec(*db_, run_));
    for (const Task* task : AllTasks(spec)) spec_tasks_.emplace(task->id, task);
  }
  const auto task = spec_tasks_.find(id);
  return task == spec_tasks_.end() ? nullptr : task->second;
}

}  // namespace warpsmith
