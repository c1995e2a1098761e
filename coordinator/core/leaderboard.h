// The leaderboard's rules, for every store: which confirmations count, what can be compared, who is
// first, and who stays. It outlives runs and lists. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/core/record.h"

namespace warpsmith {

// Boards that are told at once.
constexpr size_t kMostBoards = 1000;

// Returns a board that holds only this candidate of an evaluation job. A failed candidate has no
// speed-up. The result is empty if the evaluation was no confirmation, was not timed on the board's
// cases, ended in an infrastructure failure, or is correct on input data that the author may have
// known.
std::optional<Board> BoardOf(const Task& task, const EvaluationJob& list, uint32_t index,
                             const Evaluation& evaluation);

// What two kernels must have in common to be compared: a board without any, whose task has
// neither prose nor the cases of other devices.
Board KeyOf(const Board& board);

// Places of those that leave a board when the last one has come, ascending. Only texts and
// speed-ups are looked at. A text keeps the figure of its first confirmation, however often it is
// judged, unless a later one lies wholly below, and goes when it fails one. Records stay, and of
// the others the 10 fastest. These rules apply to each tenant's kernels separately.
std::vector<size_t> LeavingBoard(const std::vector<RankedKernel>& in_order);

// Of kernels in the order in which they came: fills in rank and record, and puts the fastest
// first. `brief`: without texts, logs and single blocks.
void Rank(Board& board, bool brief);

}  // namespace warpsmith
