#include "coordinator/shell/sqlite_histories.h"

#include <map>
#include <utility>

namespace warpsmith {

Result<std::vector<RunHistory>> ReadRunHistories(Database& db) {
  std::map<uint64_t, RunHistory> runs;
  RETURN_IF_ERROR(
      db.Each("SELECT run, state, (SELECT max(publish_seq) + 1 FROM trajectories "
              "WHERE trajectories.run = runs.run AND publish_seq IS NOT NULL) FROM runs",
              [&](const Row& row) {
                runs[row.Id(0)] = {.run = RunId(row.Id(0)),
                                   .end_seq = row.Id(2),
                                   .live = static_cast<RunState>(row.Int(1)) < RunState::kComplete};
              }));
  // A fork's checkpoint has no report, and neither may the checkpoint from which it continues.
  RETURN_IF_ERROR(db.Each(
      "SELECT run, incarnation, max(step) FROM (SELECT run, incarnation, step FROM checkpoints "
      "UNION ALL SELECT run, incarnation, from_step FROM forks "
      "UNION ALL SELECT run, from_incarnation, from_step FROM forks WHERE from_incarnation > 0) "
      "AS known GROUP BY run, incarnation ORDER BY run, incarnation",
      [&](const Row& row) {
        if (const auto run = runs.find(row.Id(0)); run != runs.end())
          run->second.recorded.push_back({row.Id(1), row.Id(2)});
      }));
  std::vector<RunHistory> histories;
  histories.reserve(runs.size());
  for (auto& [id, history] : runs) histories.push_back(std::move(history));
  return histories;
}

}  // namespace warpsmith
