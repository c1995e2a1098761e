#include "coordinator/shell/step_pruner.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/validation.h"
#include "common/runtime/log.h"
#include "coordinator/core/runs.h"
#include "coordinator/shell/sqlite_archive.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_runs.h"
#include "coordinator/shell/sqlite_validations.h"

namespace warpsmith {
namespace {

// One call visits at most 4,096 records, which is more than a commit usually adds.
constexpr int kRecordsPerSlice = 64;
constexpr int kSlicesPerCall = 64;

// This query returns the run if the job is an episode whose steps may be deleted. A run with a
// summary has ended. At most three candidates per task can become its best (BestOfTask).
constexpr const char* kExpendableEpisode = R"sql(
SELECT run FROM jobs WHERE job = ?1 AND run IS NOT NULL AND state >= 2
  AND (EXISTS (SELECT 1 FROM summaries WHERE run = jobs.run) OR NOT EXISTS (
    SELECT 1 FROM trajectories WHERE run = jobs.run AND grp = jobs.grp AND episode = jobs.episode
      AND publish_seq IS NOT NULL AND consumed = 0))
  AND ?1 NOT IN (
    SELECT job FROM evaluations WHERE run = jobs.run AND task = jobs.task AND outcome = 'correct'
    ORDER BY speedup DESC, ord LIMIT 3)
)sql";

// This query returns a row if the episode's kernel may be a step to its task's best one
// (coordinator/core/improvements.h). Two faster earlier kernels may yet fail their confirmation.
constexpr const char* kImprovingEpisode = R"sql(
SELECT 1 FROM evaluations AS own WHERE own.job = ? AND own.place IS NOT NULL AND own.speedup > 0
  AND NOT EXISTS (
    SELECT 1 FROM evaluations WHERE run = own.run AND task = own.task AND outcome = 'correct'
      AND speedup >= own.speedup AND ord < own.ord LIMIT 1 OFFSET 2)
)sql";

constexpr const char* kLaterUnendedRuns = R"sql(
SELECT run FROM runs WHERE run > ? AND NOT EXISTS (SELECT 1 FROM summaries WHERE run = runs.run)
)sql";

}  // namespace

Result<bool> StepPruner::IsExpendable(Database& db, uint64_t run, uint64_t job) {
  ASSIGN_OR_RETURN(const bool is_reported, HasReportedValidationKernel(db, JobId(job)));
  if (is_reported) return false;
  ASSIGN_OR_RETURN(const ArchiveSettings settings, SettingsOf(db, RunId(run)));
  if (ArchiveSizeOf(settings.policy) > 0 && ContinuesFromArchive(settings.policy)) {
    ASSIGN_OR_RETURN(const auto improves, db.Find(kImprovingEpisode, job));
    if (improves) return false;
  }
  ASSIGN_OR_RETURN(const bool is_needed, IsInUsedArchive(db, RunId(run), JobId(job)));
  return !is_needed;
}

Result<bool> StepPruner::IsInUsedArchive(Database& db, RunId run, JobId episode) {
  std::vector<RunId> readers = {run};
  RETURN_IF_ERROR(db.Each(
      kLaterUnendedRuns, [&](const Row& row) { readers.emplace_back(row.Id(0)); }, run.value()));
  for (const RunId reader : readers) {
    ASSIGN_OR_RETURN(ArchiveSettings settings, SettingsOf(db, reader));
    if (ArchiveSizeOf(settings.policy) == 0) continue;
    ArchiveQuery query{.run = reader,
                       .task = {},
                       .group = {},
                       .continues = ContinuesFromArchive(settings.policy),
                       .parents = ArchiveParentsOf(settings.policy)};
    for (RunId later = reader; settings.continued != RunId() && settings.continued < later;) {
      later = query.earlier_runs.emplace_back(settings.continued);
      ASSIGN_OR_RETURN(settings, SettingsOf(db, later));
    }
    if (reader != run && std::ranges::count(query.earlier_runs, run) == 0) continue;
    ASSIGN_OR_RETURN(const bool feeds, FeedsUnfinishedGroup(db, episode, query));
    if (feeds) return true;
  }
  return false;
}

Result<StepPruner::ArchiveSettings> StepPruner::SettingsOf(Database& db, RunId run) {
  if (const auto known = settings_.find(run); known != settings_.end()) return known->second;
  const Result<RunSpec> spec = ReadSpec(db, run);
  RETURN_IF_ERROR(UnlessBroken(spec.map([](const RunSpec&) {})));
  ArchiveSettings& settings = settings_[run];
  if (spec) settings = {PolicyOf(*spec), ContinuesStartRun(*spec) ? StartRunOf(*spec) : RunId()};
  return settings;
}

Result<int64_t> StepPruner::PruneSlice(Database& db, int64_t after, int64_t limit_bytes) {
  std::vector<std::pair<int64_t, uint64_t>> records;
  RETURN_IF_ERROR(db.Each(
      "SELECT record, job FROM records WHERE record > ? ORDER BY record LIMIT ?",
      [&](const Row& row) { records.emplace_back(row.Int(0), row.Id(1)); }, after,
      kRecordsPerSlice));
  const double kept_fraction = static_cast<double>(limit_bytes) / static_cast<double>(used_bytes_);
  std::set<uint64_t> visited;
  for (const auto& [record, job] : records) {
    if (!visited.insert(job).second) continue;
    ASSIGN_OR_RETURN(const auto found, db.Find(kExpendableEpisode, job));
    if (!found) continue;
    const auto run = static_cast<uint64_t>(*found);
    if (spares_tenants_ && usage_.IsBelowShare(run, kept_fraction)) {
      has_spared_ = true;
      continue;
    }
    ASSIGN_OR_RETURN(const bool expendable, IsExpendable(db, run, job));
    if (!expendable) continue;
    RETURN_IF_ERROR(usage_.Subtract(db, run, job));
    if (archives_) {
      RETURN_IF_ERROR(outgoing_.Add(db, job));
      if (IsPartFull(limit_bytes)) return record;
      continue;
    }
    RETURN_IF_ERROR(DeleteRecords(db, job, job));
    if (reported_runs_.insert(run).second)
      LogWarn("steps_deleted", {{"run", run}, {"limit_bytes", limit_bytes}});
    ASSIGN_OR_RETURN(const int64_t used_bytes, db.UsedBytes());
    if (used_bytes <= limit_bytes) return record;
  }
  return records.empty() ? after : records.back().first;
}

// A part frees at least a tenth of the limit, because many small objects are slow to read.
bool StepPruner::IsPartFull(int64_t limit_bytes) const {
  return outgoing_.bytes() >=
         std::min(kMaxPartBytes, std::max(used_bytes_ - limit_bytes, limit_bytes / 10));
}

int64_t StoreLimit::BytesIn(const std::filesystem::path& directory) const {
  if (percent == 0) return bytes;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (error || space.capacity == 0) return bytes;
  const int64_t share = static_cast<int64_t>(space.capacity / 100) * percent;
  return bytes == 0 ? share : std::min(bytes, share);
}

Result<bool> StepPruner::Prune(Database& database, int64_t limit_bytes) {
  if (limit_bytes == 0) return false;
  ASSIGN_OR_RETURN(const int64_t used_bytes, database.UsedBytes());
  received_bytes_ += std::max<int64_t>(used_bytes - std::exchange(used_bytes_, used_bytes), 0);
  if (used_bytes_ <= limit_bytes) return false;
  if (archives_) {
    ASSIGN_OR_RETURN(const auto waiting, OutgoingPart(database));
    if (waiting) return false;
  }
  ASSIGN_OR_RETURN(const bool is_counted, usage_.CatchUp(database));
  if (!is_counted) return true;
  outgoing_ = {};
  if (received_bytes_ >= limit_bytes / 10) {
    last_record_ = 0;
    received_bytes_ = 0;
    exhausted_ = has_spared_ = false;
    spares_tenants_ = true;
    settings_.clear();
    reported_runs_.clear();
  }
  for (int slice = 0; slice < kSlicesPerCall && !exhausted_ && used_bytes_ > limit_bytes; ++slice) {
    ASSIGN_OR_RETURN(const int64_t last, PruneSlice(database, last_record_, limit_bytes));
    ASSIGN_OR_RETURN(used_bytes_, database.UsedBytes());
    exhausted_ = last == std::exchange(last_record_, last);
    if (exhausted_ && has_spared_) {
      exhausted_ = has_spared_ = spares_tenants_ = false;
      last_record_ = 0;
      if (outgoing_.bytes() > 0) return false;
    }
    if (outgoing_.bytes() > 0 && (exhausted_ || IsPartFull(limit_bytes))) return false;
    if (exhausted_)
      LogWarn("store_over_limit", {{"bytes", used_bytes_}, {"limit_bytes", limit_bytes}});
  }
  return !exhausted_ && used_bytes_ > limit_bytes;
}

}  // namespace warpsmith
