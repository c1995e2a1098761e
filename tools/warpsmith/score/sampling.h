// Samples a model's answers in runs, and keeps them so that no reply is requested twice.
//
// `out`/replies.jsonl has one line per episode, written when its run has ended. Until then, the
// coordinator stores the replies, and `out`/sampling.json names the run. That file also holds the
// settings and the model's identity, because replies from different ones must not be mixed. A reply
// outlives a change of the device or the sizes, but its verdict does not.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "tools/warpsmith/score/cluster.h"
#include "tools/warpsmith/score/options.h"
#include "tools/warpsmith/score/records.h"
#include "tools/warpsmith/score/served_model.h"

namespace warpsmith {

// Returns whether `out` has an unfinished run on its private cluster.
[[nodiscard]] bool HasPrivateRun(const std::filesystem::path& out);

// kInvalidInput: a setting is invalid, or `out` holds replies from other settings or another model.
// If nothing shows whether the model is the same, the user must vouch for it.
[[nodiscard]] Status CheckSampling(const ScoreOptions& options, const ScoredModel& model,
                                   const std::filesystem::path& out);

// Gives each usable problem `options.samples` answers, and samples only those that `out` lacks. An
// episode whose server failed is an answer without a candidate, which the next call replaces.
// kUnavailable: the run failed, and the replies so far are kept.
[[nodiscard]] Status SampleAnswers(const ScoreOptions& options, const ScoredModel& model,
                                   const std::filesystem::path& out, ScoreCluster& cluster,
                                   ScoreSheet& sheet);

// Returns the words for the command that continues this score.
[[nodiscard]] std::string ResumingCommand(const ScoreOptions& options, const ScoredModel& model);

}  // namespace warpsmith
