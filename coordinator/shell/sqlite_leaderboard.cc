#include "coordinator/shell/sqlite_leaderboard.h"

#include <string_view>
#include <unordered_set>
#include <vector>

#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "common/wire/meaning.h"
#include "coordinator/core/leaderboard.h"
#include "coordinator/core/tenant_views.h"
#include "coordinator/shell/sqlite_blobs.h"

namespace warpsmith {
namespace {

constexpr size_t kMostBytes = 32 << 20;  // of boards that are told at once
constexpr uint64_t kNoJob = 0;  // whose records are those of the leaderboard, by their kernel

}  // namespace

Status WriteKernel(Database& db, const Board& board) {
  const std::string key = Sha256Hex(MeaningText(KeyOf(board)));
  std::vector<RankedKernel> kernels;
  std::vector<int64_t> rows;
  RETURN_IF_ERROR(db.Each(
      "SELECT kernel, candidate, speedup, low, high, tenant FROM kernels WHERE board = ? "
      "ORDER BY kernel",
      [&](const Row& row) {
        rows.push_back(row.Int(0));
        kernels.push_back({.speedup = row.Real(2),
                           .speedup_low = row.Real(3),
                           .speedup_high = row.Real(4),
                           .tenant = row.Text(5),
                           .candidate = row.Text(1)});
      },
      key));
  RankedKernel newest = board.kernels.at(0);
  newest.candidate = Sha256Hex(newest.candidate);
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!kernels[i].tenant.empty()) continue;
    // A row from before format 15 has its tenant only in the record. A damaged record counts as
    // this tenant's, so that the new one can replace it.
    const auto stored = ReadRecord(db, kNoJob, rows[i]).and_then([](const std::string& bytes) {
      return Decode<Board>(bytes);
    });
    if (!stored && stored.error().code == ErrorCode::kUnavailable)
      return tl::unexpected(stored.error());
    kernels[i].tenant = stored ? stored->kernels.at(0).tenant : newest.tenant;
    RETURN_IF_ERROR(
        db.Run("UPDATE kernels SET tenant = ? WHERE kernel = ?", kernels[i].tenant, rows[i]));
  }
  kernels.push_back(newest);
  bool stays = true;
  for (const size_t i : LeavingBoard(kernels)) {
    if (i == rows.size()) {
      stays = false;
      continue;
    }
    RETURN_IF_ERROR(db.Run("DELETE FROM kernels WHERE kernel = ?", rows[i]));
    RETURN_IF_ERROR(DeleteRecord(db, kNoJob, rows[i]));
  }
  if (!stays) return {};
  ASSIGN_OR_RETURN(const int64_t row,
                   db.Insert("INSERT INTO kernels (task, board, candidate, speedup, low, high, "
                             "tenant) VALUES (?, ?, ?, ?, ?, ?, ?)",
                             board.task.id.value(), key, newest.candidate, newest.speedup,
                             newest.speedup_low, newest.speedup_high, newest.tenant));
  return WriteRecord(db, kNoJob, row, Encode(board));
}

Result<Leaderboard> ReadLeaderboard(Database& db, const GetLeaderboard& ask,
                                    const std::string& tenant) {
  Leaderboard found;
  // Grouping in SQL would read the table in the random order of the boards' digests.
  ASSIGN_OR_RETURN(const auto keys,
                   db.Column<std::string>("SELECT board FROM kernels WHERE ?1 = '' OR task = ?1 "
                                          "OR substr(task, length(task) - length(?1)) = '/' || ?1 "
                                          "ORDER BY kernel DESC",
                                          ask.task));
  std::unordered_set<std::string_view> seen(keys.size());
  size_t bytes = 0;
  for (const std::string& key : keys) {
    if (!seen.insert(key).second) continue;
    if (bytes > kMostBytes || found.boards.size() == kMostBoards) {
      ++found.left_out;
      continue;
    }
    Board board;
    const auto add = [&](int64_t kernel) -> Status {
      ASSIGN_OR_RETURN(const std::string record, ReadRecord(db, kNoJob, kernel));
      ASSIGN_OR_RETURN(Board one, Decode<Board>(record));
      if (!TenantSees(tenant, one.kernels.at(0))) return {};
      board.kernels.push_back(std::move(one.kernels.at(0)));
      one.kernels = std::move(board.kernels);
      board = std::move(one);
      return {};
    };
    RETURN_IF_ERROR(db.Each(
        "SELECT kernel FROM kernels WHERE board = ? ORDER BY kernel",
        [&](const Row& row) { return UnlessBroken(add(row.Int(0))); }, key));
    if (!tenant.empty() && board.kernels.empty()) continue;
    Rank(board, ask.task.empty());
    bytes += Encode(board).size();
    found.boards.push_back(std::move(board));
  }
  return found;
}

}  // namespace warpsmith
