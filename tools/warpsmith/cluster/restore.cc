// `warpsmith restore` puts a backup of the store in place, and reports the training that is
// repeated. It only reads object storage, from which the learner takes the matching checkpoints at
// its next start (learner/shell/restored_checkpoints.h).
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <limits>
#include <string>
#include <utility>

#include "common/objects/cluster_names.h"
#include "common/objects/prefix_owner.h"
#include "common/objects/resumable_folder.h"
#include "common/runtime/files.h"
#include "coordinator/shell/sqlite_histories.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/store_care.h"
#include "coordinator/shell/store_identity.h"
#include "learner/shell/restored_checkpoints.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {
namespace {

struct BackupSource {
  std::string name;    // This is the file's path or the object's URL.
  std::string prefix;  // It is empty if the cluster's object storage is unknown.
  std::filesystem::path file;
};

Result<std::string> NewestScheduledBackup(const ObjectStore& objects) {
  ASSIGN_OR_RETURN(const auto owners, OwnersOfPrefix(objects));
  ASSIGN_OR_RETURN(auto names, objects.List("backups"));
  std::erase_if(names, [&](const auto& name) {
    return !ScheduledBackupTimeMs(name) || !owners.contains(ClusterOfObject(name).value_or(""));
  });
  if (names.empty())
    return Fail(ErrorCode::kNotFound,
                objects.url() + " is neither a backup nor a prefix with scheduled backups");
  if (owners.size() > 1)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{0} holds the state of several clusters: name one backup, such as "
                            "{0}/backups/{1}",
                            objects.url(), names.back()));
  return "backups/" + names.back();
}

Result<BackupSource> FetchBackup(const std::string& given, const std::filesystem::path& scratch) {
  if (!IsObjectUrl(given)) return BackupSource{given, "", given};
  ASSIGN_OR_RETURN(const ObjectStore objects, ObjectStore::Open(given));
  BackupSource source{objects.url(), "", scratch / "store.sqlite"};
  ASSIGN_OR_RETURN(const bool is_backup, objects.IsObject());
  std::string object;
  if (!is_backup) {
    ASSIGN_OR_RETURN(object, NewestScheduledBackup(objects));
    source.name += "/" + object;
  }
  ASSIGN_OR_RETURN(const ResumableFolder partial,
                   ResumableFolder::Open("restore " + objects.url()));
  RETURN_IF_ERROR(objects.Get(object, partial.path() / "backup", partial.path() / "journal"));
  RETURN_IF_ERROR(CommitFile(partial.path() / "backup", source.file));
  partial.Discard();
  const std::string folder = source.name.substr(0, source.name.rfind('/'));
  const std::string above = folder.substr(0, folder.rfind('/'));
  if (folder.ends_with("/backups") && IsObjectUrl(above)) source.prefix = above;
  return source;
}

// These are the facts that a learner will get from the restored store.
Result<ClusterFacts> FactsOfBackup(Database& backup) {
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(backup));
  ClusterFacts facts{.cluster = meta.identity.cluster,
                     .restored_below = std::numeric_limits<uint64_t>::max()};
  ASSIGN_OR_RETURN(facts.runs, ReadRunHistories(backup));
  return facts;
}

struct RestorePlan {
  HighestNumbers used;
  std::string report;
};

Result<std::string> DescribeResumption(const ObjectStore& objects, const StoredCheckpoints& stored,
                                       const ClusterFacts& facts, const RunHistory& history) {
  const std::string folder = FoldersOfRun(history.run)[0];
  const std::vector<PolicyVersion> versions = stored.VersionsIn(folder);
  if (history.recorded.empty() && versions.empty()) return std::string();
  const uint64_t run = history.run.value();
  const uint64_t saved = history.recorded.empty() ? 0 : history.recorded.back().step;
  ASSIGN_OR_RETURN(const auto usable,
                   NewestUsableCheckpoint(objects, stored, facts, history.run, folder));
  if (!usable && saved > 0)
    return fmt::format(
        "run {0} has no checkpoint of step {1} or earlier in {2}: give the learner a copy of its "
        "directory from that time, or train from the start with `warpsmith restart {0}`\n",
        run, saved, objects.url());
  const uint64_t start = usable ? usable->step : 0;
  const uint64_t reached = std::max({saved, start, versions.empty() ? 0 : versions.back().step});
  return fmt::format("run {} resumes from step {}, and repeats the training up to step {}\n", run,
                     start, reached);
}

Result<RestorePlan> PlanRestore(const BackupSource& source) {
  ASSIGN_OR_RETURN(const auto backup, Database::Open(source.file.string(), true));
  ASSIGN_OR_RETURN(const ClusterFacts facts, FactsOfBackup(*backup));
  RestorePlan plan;
  if (source.prefix.empty()) {
    for (const RunHistory& history : facts.runs)
      if (history.live && !history.recorded.empty())
        plan.report += fmt::format("run {} needs a checkpoint of step {} or earlier\n",
                                   history.run.value(), history.recorded.back().step);
    return plan;
  }
  ASSIGN_OR_RETURN(const ObjectStore objects, ObjectStore::Open(source.prefix));
  ASSIGN_OR_RETURN(const auto owners, OwnersOfPrefix(objects));
  if (!owners.empty() && !owners.contains(facts.cluster))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} is a backup of cluster {}, but {} holds the state of cluster {}: "
                            "name the backup's own prefix with --object-store",
                            source.name, facts.cluster, objects.url(), *owners.begin()));
  ASSIGN_OR_RETURN(const auto stored, StoredCheckpoints::List(objects));
  for (const RunHistory& history : facts.runs) {
    if (!history.live) continue;
    ASSIGN_OR_RETURN(const std::string line, DescribeResumption(objects, stored, facts, history));
    plan.report += line;
  }
  ASSIGN_OR_RETURN(const HighestNumbers highest, ReadHighest(*backup));
  plan.used.learner = stored.HighestIncarnation();
  for (const RunId run : stored.Runs()) {
    plan.used.run = run.value();
    if (run.value() > highest.run)
      plan.report += fmt::format("run {} began after the backup: submit it again\n", run.value());
  }
  return plan;
}

}  // namespace

Result<int> RunRestore(const BackupOptions& options) {
  if (!options.database.empty() && !IsPostgresUrl(options.database))
    return Fail(ErrorCode::kInvalidInput, "write --database postgresql://USER@HOST/DATABASE");
  TempDirectory scratch;
  if (IsObjectUrl(options.file)) {
    ASSIGN_OR_RETURN(scratch, TempDirectory::Make("backup"));
  }
  ASSIGN_OR_RETURN(BackupSource source, FetchBackup(options.file, scratch.path()));
  if (!options.object_store.empty()) source.prefix = options.object_store;
  const Result<RestorePlan> planned = PlanRestore(source);
  if (!planned) RETURN_IF_ERROR(CheckStore(source.file));  // Its message explains a bad file.
  if (!planned) return tl::unexpected(planned.error());
  const RestorePlan& plan = *planned;
  std::string outcome = source.name + " is the store in the database now";
  if (options.database.empty()) {
    ASSIGN_OR_RETURN(const auto aside, RestoreStore(source.file, options.directory, plan.used));
    outcome = fmt::format("{} is the store of {} now{}", source.name, options.directory,
                          aside.empty() ? "" : "; the previous store is " + aside.string());
  } else {
    RETURN_IF_ERROR(
        RestoreStoreToPostgres(source.file, options.directory, options.database, plan.used));
  }
  return PrintResult(outcome + "\n" + plan.report);
}

}  // namespace warpsmith
