#include "coordinator/shell/sqlite_archive.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "coordinator/core/archive.h"
#include "coordinator/core/puct.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_queries.h"

namespace warpsmith {
namespace {

// The replay needs every evaluation, also those whose steps StepPruner has deleted.
Result<std::vector<JudgedStep>> ReadPuctPool(Database& db, const ArchiveQuery& query) {
  std::vector<GroupEvaluation> all;
  RETURN_IF_ERROR(db.Each(
      "SELECT grp, e.job, e.place, speedup FROM evaluations AS e INDEXED BY evaluations_of_run "
      "CROSS JOIN jobs ON jobs.job = e.job WHERE e.run = ? AND e.task = ? AND grp < ? ORDER BY ord",
      [&](const Row& row) -> Status {
        all.push_back({GroupId(row.Id(0)),
                       {JobId(row.Id(1)), static_cast<uint32_t>(row.Int(2))},
                       row.Real(3)});
        return {};
      },
      query.run.value(), query.task.value(), query.group.value()));
  return PuctPool(std::move(all));
}

// The join with `records` leaves out the episodes that StepPruner has deleted.
Result<std::vector<JudgedStep>> ReadArchivePool(Database& db, const ArchiveQuery& query) {
  if (query.continues) return ReadPuctPool(db, query);
  std::vector<JudgedStep> ranked;
  RETURN_IF_ERROR(db.Each(
      "SELECT e.job, e.place FROM evaluations AS e INDEXED BY evaluations_of_run "
      "CROSS JOIN jobs ON jobs.job = e.job "
      "CROSS JOIN records ON records.job = e.job AND records.place = e.place "
      "WHERE e.run = ? AND e.task = ? AND outcome = 'correct' AND grp < ? "
      "ORDER BY speedup DESC, ord LIMIT ?",
      [&](const Row& row) -> Status {
        ranked.push_back({JobId(row.Id(0)), static_cast<uint32_t>(row.Int(1))});
        return {};
      },
      query.run.value(), query.task.value(), query.group.value(),
      uint64_t{kArchiveRankedEvaluations}));
  return ArchivePool(ranked);
}

}  // namespace

Result<std::vector<ArchivedKernel>> ArchiveOf(Database& database, const ArchiveQuery& query) {
  ASSIGN_OR_RETURN(const std::vector<JudgedStep> steps, ReadArchivePool(database, query));
  std::vector<ArchivedKernel> pool;
  for (const JudgedStep& step : steps) {
    Result<ArchivedKernel> kernel = ReadKernel(database, step.job, step.index);
    if (kernel)
      pool.push_back(*std::move(kernel));
    else if (kernel.error().code != ErrorCode::kNotFound)
      RETURN_IF_ERROR(UnlessBroken(tl::unexpected(kernel.error())));
  }
  return ArchiveFrom(std::move(pool), query);
}

Result<bool> FeedsUnfinishedGroup(Database& database, JobId episode, bool continues) {
  std::optional<ArchiveQuery> query;
  RETURN_IF_ERROR(database.Each(
      "SELECT live.run, live.task, live.grp FROM jobs AS old "
      "CROSS JOIN jobs AS live INDEXED BY jobs_unfinished "
      "WHERE old.job = ? AND live.state < 2 AND live.run = old.run AND live.task = old.task "
      "LIMIT 1",
      [&](const Row& row) -> Status {
        query = {RunId(row.Id(0)), TaskId(row.Text(1)), GroupId(row.Id(2)), 0, continues};
        return {};
      },
      episode.value()));
  if (!query) return false;
  ASSIGN_OR_RETURN(const std::vector<JudgedStep> pool, ReadArchivePool(database, *query));
  return std::ranges::count(pool, episode, &JudgedStep::job) > 0;
}

}  // namespace warpsmith
