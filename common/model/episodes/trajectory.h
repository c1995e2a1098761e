// How a trajectory and a policy's version are named, what follows from an episode's steps, and how
// large they may be. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "schema/trajectory.h"

namespace warpsmith {

std::string ToString(const PolicyVersion& version);  // "2.140"
std::string ToString(const TrajectoryId& id);        // "run/group/episode"

using Steps = std::vector<Step>;

// Looked at where a step is made, so that nothing is made that cannot be sent or kept.
constexpr uint32_t kMaxSteps = 1000;           // of an episode
constexpr size_t kMaxStepBytes = 16ull << 20;  // of one of them
size_t BytesOf(const Step& step);              // its texts and lists

// {0, 0} where nothing was sampled.
PolicyVersion OldestVersion(const Generation& generation);

void Count(const Step& step, EpisodeSummary& summary);
void Count(const Step& step, Spending& spent);
// Of all its steps, those that were left out too.
EpisodeSummary Summarize(const Trajectory& trajectory);

// The text that it wants judged; empty where it wants something else.
const std::string& CandidateOf(const Generation& generation);

// Returns whether the evaluator caught a cheat in the candidate, or in a tool call that led to it.
[[nodiscard]] bool HasCheated(const Judged& judged);

// One generation, and the evaluation of its candidate. Points into the steps.
struct TurnView {
  const Generation* generation = nullptr;
  const Judged* judged = nullptr;  // null: it wrote no candidate, or none was judged
};
std::vector<TurnView> TurnsOf(const Steps& steps);

}  // namespace warpsmith
