#include "coordinator/shell/sqlite_scores.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/model/scores/score_rows.h"
#include "common/wire/codec.h"
#include "coordinator/core/record.h"
#include "coordinator/core/tenant_views.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_queries.h"

namespace warpsmith {
namespace {

constexpr uint64_t kJobOfScores = 0;

struct StoredScore {
  std::string key;
  int64_t place = 0;
};

// Returns the key's part before the line break, or an empty string for an unbound publisher.
std::string_view TenantOfScoreKey(std::string_view key) {
  return key.substr(0, key.find('\n') + 1);
}

// Returns the newest first.
Result<std::vector<StoredScore>> FindScores(Database& db) {
  std::vector<StoredScore> scores;
  RETURN_IF_ERROR(db.Each(
      "SELECT key, value FROM meta WHERE key >= 'score:' AND key < 'score;' ORDER BY value",
      [&](const Row& row) { scores.push_back({.key = row.Text(0), .place = row.Int(1)}); }));
  return scores;
}

}  // namespace

Status WriteScore(Database& db, const ScoreSummary& score) {
  ASSIGN_OR_RETURN(const auto earlier, FindScores(db));
  const std::string key = "score:" + QualifiedName(score.tenant, score.name);
  size_t kept = 1;
  for (const StoredScore& other : earlier) {
    if (TenantOfScoreKey(other.key) != TenantOfScoreKey(key)) continue;
    if (other.key != key && kept++ < kMaxScores) continue;
    RETURN_IF_ERROR(DeleteRecord(db, kJobOfScores, other.place));
    RETURN_IF_ERROR(db.Run("DELETE FROM meta WHERE key = ?", other.key));
  }
  const int64_t place = (earlier.empty() ? kBodyPlace : earlier.front().place) - 1;
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES (?, ?)", key, place));
  return WriteRecord(db, kJobOfScores, place, Encode(score));
}

Result<ScoreList> ReadScores(Database& db, const std::string& tenant) {
  ASSIGN_OR_RETURN(const auto stored, FindScores(db));
  ScoreList list;
  const auto add = [&](int64_t place) -> Status {
    const Result<std::string> record = ReadRecord(db, kJobOfScores, place);
    // The writer may have replaced the score since it was found.
    if (!record && record.error().code == ErrorCode::kNotFound) return {};
    if (!record) return tl::unexpected(record.error());
    ASSIGN_OR_RETURN(ScoreSummary score, Decode<ScoreSummary>(*record));
    list.scores.push_back(std::move(score));
    return {};
  };
  const std::string prefix = "score:" + QualifiedName(tenant, "");
  for (const StoredScore& score : stored)
    if (score.key.starts_with(prefix) && list.scores.size() < kMaxScores)
      RETURN_IF_ERROR(UnlessBroken(add(score.place)));
  return ScoresFor(tenant, std::move(list));
}

Result<ScoreRow> ReadRunScores(Database& db, RunId run) {
  // A run can be huge, so only one task at a time has whole points.
  struct Verdict {
    uint64_t job;
    double speedup;
    const std::string* outcome;
    bool compile_timeout;
  };
  std::set<std::string> outcomes;
  using TaskVerdicts = std::pair<std::string, std::vector<Verdict>>;
  std::vector<TaskVerdicts> by_task;
  std::unordered_map<std::string, size_t> indices;
  // The order of acceptance is that of the table's pages, so each page is read once.
  RETURN_IF_ERROR(db.Each(
      "SELECT task, outcome, speedup, job, coalesce(place, -1) FROM evaluations "
      "INDEXED BY evaluations_in_order WHERE run = ? ORDER BY ord",
      [&](const Row& row) -> Status {
        const std::string& outcome = *outcomes.insert(row.Text(1)).first;
        ASSIGN_OR_RETURN(const bool compile_timeout,
                         ReadCompileTimeout(db, JobId(row.Id(3)), row.Int(4), outcome));
        const auto [index, is_new] = indices.try_emplace(row.Text(0), by_task.size());
        if (is_new) by_task.emplace_back().first = index->first;
        by_task[index->second].second.push_back(
            {row.Id(3), row.Real(2), &outcome, compile_timeout});
        return {};
      },
      run.value()));
  std::ranges::sort(by_task, {}, &TaskVerdicts::first);
  std::vector<ProblemSamples> problems;
  for (const auto& [task, verdicts] : by_task) {
    std::vector<EvaluationPoint> points;
    points.reserve(verdicts.size());
    // Each episode is one job, so its job number identifies it without a join.
    for (const Verdict& verdict : verdicts)
      points.push_back({.task = TaskId(task),
                        .outcome = *verdict.outcome,
                        .speedup = verdict.speedup,
                        .group = GroupId(verdict.job),
                        .compile_timeout = verdict.compile_timeout});
    std::ranges::move(SamplesOfRun(points), std::back_inserter(problems));
  }
  return ScoreRowOf("", problems);
}

}  // namespace warpsmith
