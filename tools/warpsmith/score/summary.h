// Computes the scores of a sheet whose answers have their verdicts. Pure.
#pragma once

#include <string>

#include "schema/client.h"
#include "tools/warpsmith/score/records.h"

namespace warpsmith {

struct ScoreResult {
  std::string json;      // This is score.json (docs/scoring.md#output), on one line.
  std::string text;      // These are the tables and warnings for a terminal.
  ScoreSummary summary;  // The dashboard lists it.
};

// `samples` is the number of answers that each problem should have, or 0 if it is not known.
[[nodiscard]] ScoreResult Summarize(const ScoreSheet& sheet, size_t samples);

}  // namespace warpsmith
