// How the supervisor starts `warpsmith-recorder CPU_SECONDS`, which enters the launcher sandbox
// and then executes a candidate's host program with an empty environment.
#pragma once

#include <cstdint>

namespace warpsmith {

constexpr int kRecorderRequestFd = 0;
constexpr int kRecorderAnswerFd = 3;
constexpr int kRecorderProgramFd = 4;
// warpsmith-recorder reports its own failure on this descriptor. It closes the descriptor before
// the candidate's code runs, so a candidate cannot pass off its failure as the machine's.
constexpr int kRecorderFailureFd = 5;

constexpr uint64_t kLauncherMemoryBytes = uint64_t{1} << 30;

}  // namespace warpsmith
