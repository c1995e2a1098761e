#include "coordinator/shell/postgres_identity.h"

#include <fmt/format.h>

#include <string>

#include "coordinator/shell/postgres_schema.h"

namespace warpsmith {
namespace {

// A restore elsewhere cannot know this directory's epoch, so such a store may have a lower one.
bool IsRestoredSince(const StoreMeta& meta, const StoreIdentity& known) {
  return meta.identity.epoch == meta.lost.epoch || meta.lost.learner > known.highest.learner;
}

// Returns an empty text if the store is the known one.
std::string MismatchOf(const std::optional<StoreMeta>& found, const StoreIdentity& known) {
  if (!found) return "is empty";
  if (found->identity.cluster != known.cluster)
    return "holds the store of cluster " + found->identity.cluster;
  if (found->identity.epoch < known.epoch && !IsRestoredSince(*found, known))
    return "holds an older copy of the store, which `warpsmith backup FILE --database URL` can "
           "save";
  return "";
}

}  // namespace

Result<std::optional<StoreMeta>> FindPostgresStore(Database& db) {
  ASSIGN_OR_RETURN(const auto format, PostgresFormat(db));
  if (!format) return std::nullopt;
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(db));
  return meta;
}

Status ExpectedStore::Check(Database& db) const {
  if (directory.empty()) return {};
  ASSIGN_OR_RETURN(const auto known, ReadStoreIdentity(directory));
  ASSIGN_OR_RETURN(const auto found, FindPostgresStore(db));
  if (!known && found)
    return Remember(
        {found->identity.cluster, found->identity.epoch, {.learner = found->lost.learner}});
  if (!known) {
    const Status allowed = may_create();
    // Another coordinator of a first installation may have created the store meanwhile.
    ASSIGN_OR_RETURN(const auto format, PostgresFormat(db));
    return format ? Check(db) : allowed;
  }
  const std::string mismatch = MismatchOf(found, *known);
  if (mismatch.empty()) return {};
  return Fail(ErrorCode::kCorrupt,
              fmt::format("{} belongs to cluster {}, but the database {}: correct the setting "
                          "`database`, or run `warpsmith restore BACKUP --database URL` with an "
                          "empty database; to use the database as it is, remove {}",
                          directory.string(), known->cluster, mismatch,
                          (directory / "store.identity").string()));
}

Status ExpectedStore::SkipKnownEpochs(Database& db) const {
  if (directory.empty()) return {};
  ASSIGN_OR_RETURN(const auto known, ReadStoreIdentity(directory));
  if (!known) return {};
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(db));
  if (meta.identity.epoch >= known->epoch) return {};
  return db.Run("UPDATE meta SET value = ? WHERE key IN ('epoch', 'lost_epoch')", known->epoch);
}

Status ExpectedStore::Remember(const StoreIdentity& identity) const {
  return directory.empty() ? Status() : WriteStoreIdentity(directory, identity);
}

}  // namespace warpsmith
