#include "coordinator/shell/sqlite_outgoing.h"

#include "coordinator/shell/sqlite_blobs.h"

namespace warpsmith {

Result<bool> OutgoingEpisodes::Add(Database& db, uint64_t job) {
  ASSIGN_OR_RETURN(const auto bytes,
                   db.Find("SELECT sum(size) FROM records WHERE job = ?1 "
                           "AND NOT EXISTS (SELECT 1 FROM outgoing WHERE job = ?1)",
                           job));
  if (bytes.value_or(0) == 0) return false;
  bytes_ += bytes.value_or(0);
  RETURN_IF_ERROR(db.Run("INSERT INTO outgoing VALUES (?)", job));
  return true;
}

Result<std::optional<int64_t>> OutgoingPart(Database& db) {
  return db.Find("SELECT job FROM outgoing ORDER BY job LIMIT 1");
}

Status DeleteArchivedPart(Database& db, int64_t part) {
  ASSIGN_OR_RETURN(const auto waiting, OutgoingPart(db));
  if (waiting != part) return {};
  RETURN_IF_ERROR(db.Each("SELECT job FROM outgoing",
                          [&](const Row& row) { return DeleteRecords(db, row.Id(0), row.Id(0)); }));
  return db.Run("DELETE FROM outgoing");
}

}  // namespace warpsmith
