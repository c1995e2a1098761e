#include "coordinator/shell/sqlite_archive.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "coordinator/core/archive.h"
#include "coordinator/core/puct.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_queries.h"

namespace warpsmith {
namespace {

// A query reads the groups of `run` below `end`.
struct ArchivedGroups {
  RunId run;
  GroupId end;
};

// Returns the oldest run first.
Result<std::vector<ArchivedGroups>> ReadArchivedGroups(Database& db, const ArchiveQuery& query) {
  std::vector<ArchivedGroups> ranges = {{query.run, query.group}};
  for (const RunId earlier : query.earlier_runs) {
    const ArchivedGroups later = ranges.front();
    ASSIGN_OR_RETURN(
        const auto first,
        db.Find<uint64_t>("SELECT grp FROM evaluations AS e INDEXED BY evaluations_of_run "
                          "CROSS JOIN jobs ON jobs.job = e.job WHERE e.run = ? AND e.task = ? "
                          "ORDER BY grp LIMIT 1",
                          later.run.value(), query.task.value()));
    ranges.insert(ranges.begin(),
                  {earlier, first ? std::min(later.end, GroupId(*first)) : later.end});
  }
  return ranges;
}

// The replay needs every evaluation, also those whose steps StepPruner has deleted.
Result<std::vector<JudgedStep>> ReadPuctPool(Database& db, const ArchiveQuery& query) {
  ASSIGN_OR_RETURN(const std::vector<ArchivedGroups> ranges, ReadArchivedGroups(db, query));
  std::vector<GroupEvaluation> all;
  for (const ArchivedGroups& groups : ranges)
    RETURN_IF_ERROR(db.Each(
        "SELECT grp, e.job, e.place, speedup FROM evaluations AS e INDEXED BY evaluations_of_run "
        "CROSS JOIN jobs ON jobs.job = e.job WHERE e.run = ? AND e.task = ? AND grp < ? "
        "ORDER BY ord",
        [&](const Row& row) {
          all.push_back({GroupId(row.Id(0)),
                         {JobId(row.Id(1)), static_cast<uint32_t>(row.Int(2))},
                         row.Real(3)});
        },
        groups.run.value(), query.task.value(), groups.end.value()));
  return PuctPool(std::move(all), query.group, query.parents);
}

// The join with `records` leaves out the episodes that StepPruner has deleted.
Result<std::vector<JudgedStep>> ReadArchivePool(Database& db, const ArchiveQuery& query) {
  if (query.continues) return ReadPuctPool(db, query);
  ASSIGN_OR_RETURN(const std::vector<ArchivedGroups> ranges, ReadArchivedGroups(db, query));
  std::multimap<double, JudgedStep, std::greater<>> by_speedup;  // Equal ones keep their order.
  for (const ArchivedGroups& groups : ranges)
    RETURN_IF_ERROR(db.Each(
        "SELECT e.job, e.place, speedup FROM evaluations AS e INDEXED BY evaluations_of_run "
        "CROSS JOIN jobs ON jobs.job = e.job "
        "CROSS JOIN records ON records.job = e.job AND records.place = e.place "
        "WHERE e.run = ? AND e.task = ? AND outcome = 'correct' AND grp < ? "
        "ORDER BY speedup DESC, ord LIMIT ?",
        [&](const Row& row) {
          by_speedup.emplace(row.Real(2),
                             JudgedStep{JobId(row.Id(0)), static_cast<uint32_t>(row.Int(1))});
        },
        groups.run.value(), query.task.value(), groups.end.value(),
        uint64_t{kArchiveRankedEvaluations}));
  std::vector<JudgedStep> ranked;
  for (const auto& [speedup, step] : by_speedup)
    if (ranked.size() < kArchiveRankedEvaluations) ranked.push_back(step);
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

Result<bool> FeedsUnfinishedGroup(Database& database, JobId episode, const ArchiveQuery& reader) {
  std::optional<ArchiveQuery> query;
  RETURN_IF_ERROR(database.Each(
      "SELECT live.task, live.grp FROM jobs AS old "
      "CROSS JOIN jobs AS live INDEXED BY jobs_unfinished "
      "WHERE old.job = ? AND live.state < 2 AND live.run = ? AND live.task = old.task "
      "LIMIT 1",
      [&](const Row& row) {
        query = reader;
        query->task = TaskId(row.Text(0));
        query->group = GroupId(row.Id(1));
      },
      episode.value(), reader.run.value()));
  if (!query) return false;
  ASSIGN_OR_RETURN(const std::vector<JudgedStep> pool, ReadArchivePool(database, *query));
  return std::ranges::count(pool, episode, &JudgedStep::job) > 0;
}

}  // namespace warpsmith
