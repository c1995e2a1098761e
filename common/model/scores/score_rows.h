// The figures of scores.h as the records that the coordinator stores and the dashboard shows. Pure.
#pragma once

#include <span>
#include <string>

#include "common/model/scores/scores.h"
#include "schema/client.h"

namespace warpsmith {

// The samples of `eager` hold speed-ups over eager PyTorch, those of `compile` over torch.compile,
// and those of `faster` over the faster of the two. Without any sample, the row has no figures.
[[nodiscard]] ScoreRow ScoreRowOf(std::string level, std::span<const ProblemSamples> eager,
                                  std::span<const ProblemSamples> compile = {},
                                  std::span<const ProblemSamples> faster = {});

}  // namespace warpsmith
