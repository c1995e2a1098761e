// Published scores in the store, and the scores of runs.
//
// A published score is a record of job 0 at a negative place, and a row of `meta` maps its name to
// that place. Newer scores have lower places.
#pragma once

#include "coordinator/shell/database.h"
#include "schema/client.h"

namespace warpsmith {

// Replaces the score of the same name, and deletes the oldest ones beyond kMaxScores.
[[nodiscard]] Status WriteScore(Database& db, const ScoreSummary& score);
// Returns the newest first. A damaged score is logged and left out.
[[nodiscard]] Result<ScoreList> ReadScores(Database& db, const std::string& tenant = {});

// Scores all episodes of a run that have an evaluation.
[[nodiscard]] Result<ScoreRow> ReadRunScores(Database& db, RunId run);

}  // namespace warpsmith
