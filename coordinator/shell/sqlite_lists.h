// Lists of candidates in the store: the body of each is a record of its job, and its task a row
// that all lists with an equal one share. It goes with the last of them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "common/model/tasks/task.h"
#include "coordinator/shell/database.h"
#include "schema/run.h"

namespace warpsmith {

// Finds the rows of tasks. Those that were written lately are not encoded again.
class TaskRows {
 public:
  // The task's row, made where there is none.
  Result<int64_t> RowOf(Database& db, const TaskPtr& task);

 private:
  // Not their rows: one goes with its last list, or with a transaction that is rolled back, and its
  // number is given to the next task.
  std::map<const NumberedTask*, std::pair<std::weak_ptr<const NumberedTask>, std::string>> digests_;
};

Result<Task> ReadTask(Database& db, int64_t row);

// Without its task, but for those of releases that had it in the body.
Result<EvaluationJob> ReadListBody(Database& db, uint64_t job);
// With its task.
Result<EvaluationJob> ReadList(Database& db, uint64_t job);

}  // namespace warpsmith
