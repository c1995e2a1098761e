#include "coordinator/shell/sqlite_blobs.h"

#include <fmt/format.h>

#include <optional>

#include "common/runtime/compression.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/wire/leaves.h"
#include "common/wire/packed.h"

namespace warpsmith {
namespace {

// Eight bytes of its digest stand behind each record's payload: SQLite itself does not see a bit
// that flips on the disk. Records of release 0.1 have none.
constexpr size_t kChecksumBytes = 8;

std::string ChecksumOf(std::string_view record) {
  return Sha256Hex(record).substr(0, kChecksumBytes);
}

Result<int64_t> BlobOf(Database& db, std::string_view bytes) {
  const std::string digest = Sha256Hex(bytes);
  ASSIGN_OR_RETURN(const auto blob, db.Find("SELECT blob FROM blobs WHERE digest = ?", digest));
  if (blob) return *blob;
  ASSIGN_OR_RETURN(const std::string packed, Compress(bytes));
  db.CountStored(packed.size());
  return db.Insert("INSERT INTO blobs (digest, size, bytes) VALUES (?, ?, ?)", digest,
                   uint64_t{bytes.size()}, Blob{packed});
}

}  // namespace

Status WriteRecord(Database& db, uint64_t job, int64_t place, const std::string& record) {
  constexpr const char* kInsert =
      "INSERT INTO records (job, place, size, payload) VALUES (?, ?, ?, ?)";
  const auto sealed = [&](std::string payload) {
    payload += ChecksumOf(record);
    db.CountStored(payload.size());
    return payload;
  };
  if (record.size() <= kLeastBlobBytes)
    return db.Run(kInsert, job, place, record.size(), Blob{sealed(Pack(record))});
  ASSIGN_OR_RETURN(const std::vector<Leaf> leaves, LeavesOf(record, kLeastBlobBytes));
  std::string rest;  // the record without its leaves
  size_t copied = 0;
  for (const Leaf& leaf : leaves) {
    rest.append(record, copied, leaf.at - copied);
    copied = leaf.at + leaf.bytes.size();
  }
  rest.append(record, copied);
  ASSIGN_OR_RETURN(const int64_t number,
                   db.Insert(kInsert, job, place, record.size(), Blob{sealed(std::move(rest))}));
  for (const Leaf& leaf : leaves) {
    ASSIGN_OR_RETURN(const int64_t blob, BlobOf(db, leaf.bytes));
    RETURN_IF_ERROR(db.Run("INSERT INTO leaves VALUES (?, ?, ?)", number, uint64_t{leaf.at}, blob));
  }
  return {};
}

Result<std::string> ReadRecord(Database& db, uint64_t job, int64_t place) {
  std::optional<int64_t> number;
  std::string rest, record;
  uint64_t size = 0;
  RETURN_IF_ERROR(db.Each(
      "SELECT record, payload, size FROM records WHERE job = ? AND place = ?",
      [&](const Row& row) {
        number = row.Int(0);
        rest = row.Text(1);
        size = row.Id(2);
      },
      job, place));
  if (!number)
    return Fail(ErrorCode::kNotFound, fmt::format("job {} has no record at index {}", job, place));
  const auto broken = [&] {
    return Fail(
        ErrorCode::kCorrupt,
        fmt::format("the record of job {}, index {} is damaged: restore the store from a backup",
                    job, place));
  };
  if (IsPacked(rest)) {
    std::string_view left = rest;
    Result<std::string> whole = Unpack(left, kLeastBlobBytes);
    if (!whole || whole->size() != size || left != ChecksumOf(*whole)) return broken();
    return whole;
  }
  size_t copied = 0;  // of `rest`
  // Whether that is possible: a bit may have flipped in any of these numbers.
  const auto copy_up_to = [&](uint64_t end) {
    if (end < record.size() || end - record.size() > rest.size() - copied) return false;
    const size_t between = end - record.size();
    record.append(rest, copied, between);
    copied += between;
    return true;
  };
  const bool has_leaves = rest.size() < size;  // each is longer than a checksum
  if (has_leaves)
    RETURN_IF_ERROR(db.Each(
        "SELECT at, size, bytes FROM leaves JOIN blobs USING (blob) WHERE record = ? ORDER BY at",
        [&](const Row& row) -> Status {
          if (!copy_up_to(row.Id(0)) || !Decompress(row.Text(2), row.Id(1), record))
            return broken();
          return {};
        },
        *number));
  if (!copy_up_to(size)) return broken();
  const std::string checksum = rest.substr(copied);
  if (!checksum.empty() && checksum != ChecksumOf(record)) return broken();
  return record;
}

Status DeleteRecord(Database& db, uint64_t job, int64_t place) {
  RETURN_IF_ERROR(db.Run(
      "DELETE FROM leaves WHERE record = (SELECT record FROM records WHERE job = ? AND place = ?)",
      job, place));
  return db.Run("DELETE FROM records WHERE job = ? AND place = ?", job, place);
}

Status DeleteRecords(Database& db, uint64_t first, uint64_t last) {
  RETURN_IF_ERROR(
      db.Run("DELETE FROM leaves WHERE record IN (SELECT record FROM records CROSS JOIN leaves "
             "USING (record) WHERE job BETWEEN ? AND ?)",
             first, last));
  return db.Run("DELETE FROM records WHERE job BETWEEN ? AND ?", first, last);
}

Status UnlessBroken(const Status& read) {
  if (read || read.error().code != ErrorCode::kCorrupt) return read;
  LogWarn("record_left_out", {{"why", read.error().message}});
  return {};
}

}  // namespace warpsmith
