// The figures of scores.h as the records that the coordinator stores and the dashboard shows. Pure.
#pragma once

#include <span>
#include <string>

#include "common/model/scores.h"
#include "schema/client.h"

namespace warpsmith {

// The samples of `eager` hold speed-ups over eager PyTorch, and those of `compile` over
// torch.compile. Without any sample, the row has no figures.
[[nodiscard]] ScoreRow ScoreRowOf(std::string level, std::span<const ProblemSamples> eager,
                                  std::span<const ProblemSamples> compile = {});

}  // namespace warpsmith
