#include "coordinator/shell/sqlite_deletion.h"

#include <algorithm>
#include <string>
#include <vector>

#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_outgoing.h"
#include "coordinator/shell/sqlite_runs.h"

namespace warpsmith {
namespace {

// So much at a time, that what is new need not wait.
constexpr const char* kSomeJobs =
    "SELECT job FROM jobs WHERE run = ?1 UNION ALL SELECT job FROM jobs WHERE finalist_of = ?1 "
    "LIMIT 32";

// What else there is of the deleted run.
constexpr const char* kPieces[] = {
    "DELETE FROM evaluations WHERE ord IN (SELECT ord FROM evaluations WHERE run = ? LIMIT 256) "
    "RETURNING 1",
    "DELETE FROM trajectories WHERE ord IN (SELECT ord FROM trajectories WHERE run = ? LIMIT 256) "
    "RETURNING 1",
    "DELETE FROM validation_samples WHERE run = ?1 AND grp IN "
    "(SELECT grp FROM validation_samples WHERE run = ?1 LIMIT 256) RETURNING 1",
    "DELETE FROM forks WHERE run = ? RETURNING 1",
    "DELETE FROM checkpoints WHERE run = ? RETURNING 1",
    "DELETE FROM deleted_runs WHERE run = ? RETURNING 1",
};

// Of those that no other list has.
constexpr const char* kTasks =
    "DELETE FROM tasks WHERE task IN (SELECT list_task FROM jobs WHERE job BETWEEN ?1 AND ?2) "
    "AND NOT EXISTS (SELECT 1 FROM jobs WHERE list_task = tasks.task AND job < ?1) "
    "AND NOT EXISTS (SELECT 1 FROM jobs WHERE list_task = tasks.task AND job > ?2)";

// From `first` to `last`, with all that refers to them. Not by triggers, which run a program for
// each row.
Status DeleteJobs(Database& db, uint64_t first, uint64_t last) {
  RETURN_IF_ERROR(DeleteRecords(db, first, last));
  for (const char* sql :
       {kTasks, "DELETE FROM evaluations WHERE job BETWEEN ? AND ? AND place IS NOT NULL",
        "DELETE FROM failed_attempts WHERE job BETWEEN ? AND ?",
        "DELETE FROM jobs WHERE job BETWEEN ? AND ?"})
    RETURN_IF_ERROR(db.Run(sql, first, last));
  return {};
}

// What is deleted may have had the highest number, which must not be given again.
Status KeepHighest(Database& db, const char* key, uint64_t number) {
  return db.Run(
      "INSERT INTO meta VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET "
      "value = excluded.value WHERE excluded.value > meta.value",
      key, number);
}

}  // namespace

Status DeleteRunRow(Database& db, uint64_t run, bool expired) {
  RETURN_IF_ERROR(KeepHighest(db, "last_run", run));
  ASSIGN_OR_RETURN(const auto last_job, db.Find("SELECT max(job) FROM jobs"));
  RETURN_IF_ERROR(KeepHighest(db, "last_job", static_cast<uint64_t>(*last_job)));
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES (?, ?)",
                         (expired ? "expired_run_" : "deleted_run_") + std::to_string(run), run));
  ASSIGN_OR_RETURN(const std::string tenant, ReadRunTenant(db, RunId(run)));
  RETURN_IF_ERROR(db.Run("INSERT INTO deleted_runs VALUES (?, ?)", run, tenant));
  return db.Run("DELETE FROM runs WHERE run = ?", run);
}

Status DeleteLists(Database& db, std::vector<JobId> jobs) {
  if (jobs.empty()) return {};
  std::ranges::sort(jobs);  // most have numbers in a row
  for (size_t first = 0, last = 0; first < jobs.size(); first = ++last) {
    while (last + 1 < jobs.size() && jobs[last + 1].value() == jobs[last].value() + 1) ++last;
    RETURN_IF_ERROR(DeleteJobs(db, jobs[first].value(), jobs[last].value()));
  }
  return KeepHighest(db, "last_job", jobs.back().value());
}

Result<bool> ReleaseExpiredRun(Database& db, bool archives) {
  ASSIGN_OR_RETURN(
      const auto run,
      db.Find(
          "SELECT value FROM meta WHERE key >= 'expired_run_' AND key < 'expired_run_a' LIMIT 1"));
  if (!run) return false;
  if (archives) {
    ASSIGN_OR_RETURN(const auto waiting, OutgoingPart(db));
    if (waiting) return false;
    OutgoingEpisodes outgoing;
    bool has_jobs = false;
    const auto release = [&](const Row& row) -> Status {
      has_jobs = true;
      if (outgoing.bytes() >= kMaxPartBytes) return {};
      ASSIGN_OR_RETURN(const bool has_steps, outgoing.Add(db, row.Id(0)));
      return has_steps ? Status() : DeleteJobs(db, row.Id(0), row.Id(0));
    };
    RETURN_IF_ERROR(db.Each("SELECT job FROM jobs WHERE run = ? LIMIT 1024", release, *run));
    if (has_jobs) return true;
  }
  const std::string number = std::to_string(*run);
  RETURN_IF_ERROR(db.Run("UPDATE meta SET key = ? WHERE key = ?", "deleted_run_" + number,
                         "expired_run_" + number));
  return true;
}

Result<bool> DeleteLeftovers(Database& db) {
  ASSIGN_OR_RETURN(const auto run, db.Find("SELECT value FROM meta WHERE key >= 'deleted_run_' "
                                           "AND key < 'deleted_run_a' LIMIT 1"));
  if (!run) return false;
  ASSIGN_OR_RETURN(const auto jobs, db.Column<uint64_t>(kSomeJobs, *run));
  for (const uint64_t job : jobs) RETURN_IF_ERROR(DeleteJobs(db, job, job));
  if (!jobs.empty()) return true;
  for (const char* piece : kPieces) {
    ASSIGN_OR_RETURN(const auto deleted, db.Find(piece, *run));
    if (deleted) return true;
  }
  RETURN_IF_ERROR(db.Run("DELETE FROM meta WHERE key = ?", "deleted_run_" + std::to_string(*run)));
  return true;
}

}  // namespace warpsmith
