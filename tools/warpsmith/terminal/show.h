// Records as people read them on a terminal.
#pragma once

#include <map>
#include <string>

#include "schema/client.h"
#include "tools/warpsmith/terminal/headline.h"

namespace warpsmith {

// Outcome, measurements, resources and times of one evaluation; several lines.
std::string ShowEvaluation(const JudgedCandidate& judged);

// Returns `text` with the compilers' source locations, "candidate.cu:7" and "candidate.cu(7)",
// pointing at `file`. Standard input ("-") has no name and leaves the text unchanged.
std::string WithFileName(std::string text, const std::string& file);

// "library steps: conv2d, linear": what of its plan PyTorch did. Empty: nothing.
std::string LibraryText(const Evaluation& evaluation);

// What counters said of each launch, as a table, or why they did not. Empty: nobody asked.
std::string ShowProfile(const Evaluation& evaluation);

// Runs, workers and servers. A run that is in `headlines` shows its confirmed speed-up.
std::string ShowCluster(const ClusterStatus& cluster,
                        const std::map<RunId, Headline>& headlines = {});

// One job: how far it is, why it waits, and how its attempts failed.
std::string ShowJob(const JobStatus& job);

// What of a worker gets no new work, and why. Empty: it gets all that it can take.
std::string ShowCordons(const WorkerStatus& worker);

// A row a task: outcomes, and the best candidate with its figures. Its speed-up is that of the
// confirmation, beside the one that it was chosen by; where there is none a line says why.
std::string ShowBest(const BestTable& best);
// Returns ShowBest of at most `count` rows, and a line that names the command for the others.
[[nodiscard]] std::string ShowFirstBest(BestTable best, size_t count);

// Kernels with who wrote them; `whole`: not only the first of each board.
std::string ShowLeaderboard(const Leaderboard& leaderboard, bool whole);

// "NVIDIA H200 (cuda)".
// "eager", or "eager, tf32" where the task states another precision than PyTorch's own.
std::string BaselineText(const Measurement& measurement);
// Speed-ups over each baseline, where there are several, and why one has no figure.
std::string OverBaselines(const Correct& correct);
// Returns a table of the energy per call, or nothing if the energy was not measured.
std::string ShowEnergy(const Correct& correct);
// Returns a table that splits the candidate's times, or "" if the device charges no fixed cost.
[[nodiscard]] std::string ShowFixedCharge(const Correct& correct);
std::string DeviceName(const DeviceFacts& device);

// The exit status that an evaluation's outcome gives: see commands.h.
int EvaluationStatus(const Outcome& outcome);

// Returns a line for each caveat of the verdict.
[[nodiscard]] std::string ShowNotes(const Evaluation& evaluation);

}  // namespace warpsmith
