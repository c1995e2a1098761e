// The tasks of runs in the store. Each pack is stored once, however many runs have it. The caller
// holds the transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/packs/packing.h"
#include "coordinator/core/task_index.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

[[nodiscard]] Status WriteTaskPacks(Database& db, RunId run, const RunPacks& packs);

// Returns the packs that a spec names. kCorrupt: one is missing or damaged.
[[nodiscard]] Result<RunPacks> ReadTaskPacks(Database& db, const RunSpec& spec);

// Returns the tasks of the pack with this row. kCorrupt: it is missing or damaged.
[[nodiscard]] Result<Suite> ReadTaskPack(Database& db, int64_t row);

// Reads single tasks of one run, from its packs or else from its spec. It keeps the last pack open.
class RunTaskReader {
 public:
  RunTaskReader(Database& db, RunId run) : db_(&db), run_(run) {}

  // Returns null if the run has no such task. The pointer is valid until the next call.
  [[nodiscard]] Result<const Task*> Find(const TaskId& id);

 private:
  [[nodiscard]] Result<const Task*> FindInSpec(const TaskId& id);

  Database* db_;
  RunId run_;
  std::optional<int64_t> open_row_;
  std::optional<VerifiedPack> open_pack_;
  std::optional<Task> found_;
  std::optional<RunSpec> spec_;
  std::map<TaskId, const Task*> spec_tasks_;
};

}  // namespace warpsmith
