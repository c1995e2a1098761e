#include "coordinator/shell/sqlite_validations.h"

#include <cstdint>

namespace warpsmith {

Status WriteValidation(Database& db, const ValidationChanged& record) {
  const ValidationRound& round = record.round;
  return db.Run(
      "INSERT OR REPLACE INTO validations "
      "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
      record.run.value(), round.number, round.version.incarnation, round.version.step,
      static_cast<int>(round.state), round.tasks, round.episodes, round.finished_episodes,
      round.evaluations, round.masked_evaluations, round.timed_evaluations, round.mean_reward,
      round.correct_rate, round.fast_p, round.fast_threshold, round.speedup, round.spent.tokens,
      round.spent.cost, round.spent.calls, round.best_round);
}

Result<std::vector<ValidationRound>> ReadValidations(Database& db, RunId run) {
  std::vector<ValidationRound> rounds;
  const auto add = [&](const Row& row) -> Status {
    const auto count = [&](int column) { return static_cast<uint32_t>(row.Int(column)); };
    rounds.push_back({.number = count(1),
                      .version = {row.Id(2), row.Id(3)},
                      .state = static_cast<ValidationState>(row.Int(4)),
                      .tasks = count(5),
                      .episodes = row.Int(6),
                      .finished_episodes = row.Int(7),
                      .evaluations = row.Int(8),
                      .masked_evaluations = row.Int(9),
                      .timed_evaluations = row.Int(10),
                      .mean_reward = row.Real(11),
                      .correct_rate = row.Real(12),
                      .fast_p = row.Real(13),
                      .fast_threshold = row.Real(14),
                      .speedup = row.Real(15),
                      .spent = {row.Int(16), row.Real(17), row.Int(18)},
                      .best_round = count(19)});
    return {};
  };
  RETURN_IF_ERROR(
      db.Each("SELECT * FROM validations WHERE run = ? ORDER BY number", add, run.value()));
  return rounds;
}

}  // namespace warpsmith
