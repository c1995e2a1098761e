#include "coordinator/shell/evaluation_numbers.h"

#include <algorithm>

namespace warpsmith {
namespace {

Result<std::optional<uint64_t>> OrdAfter(Database& db, RunId run, uint64_t ord, uint64_t skipped) {
  return db.Find<uint64_t>(
      "SELECT ord FROM evaluations INDEXED BY evaluations_in_order WHERE run = ? AND ord > ? "
      "ORDER BY ord LIMIT 1 OFFSET ?",
      run.value(), ord, skipped);
}

}  // namespace

Result<std::optional<uint64_t>> EvaluationNumbers::OrdAt(Database& db, RunId run, uint64_t index) {
  Marks& marks = MarksOf(run);
  while (marks.size() <= index / kStride) {
    ASSIGN_OR_RETURN(const auto next, OrdAfter(db, run, marks.back(), kStride - 1));
    if (!next) return std::nullopt;
    marks.push_back(*next);
  }
  return OrdAfter(db, run, marks[index / kStride], index % kStride);
}

Result<uint64_t> EvaluationNumbers::NumberOf(Database& db, RunId run, uint64_t ord) {
  Marks& marks = MarksOf(run);
  while (marks.back() + kStride < ord) {
    ASSIGN_OR_RETURN(const auto next, OrdAfter(db, run, marks.back(), kStride - 1));
    if (!next) break;
    marks.push_back(*next);
  }
  const auto mark = std::ranges::upper_bound(marks, ord) - 1;
  ASSIGN_OR_RETURN(
      const auto rest,
      db.Find<uint64_t>("SELECT count(*) FROM evaluations INDEXED BY evaluations_in_order "
                        "WHERE run = ? AND ord > ? AND ord <= ?",
                        run.value(), *mark, ord));
  return (static_cast<uint64_t>(mark - marks.begin()) * kStride) + rest.value_or(0);
}

}  // namespace warpsmith
