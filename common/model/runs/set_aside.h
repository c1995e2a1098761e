// Counts the replies, tasks and rows that cannot be used. Each one costs only itself: it is counted
// by reason, and its run goes on. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/trajectory.h"

namespace warpsmith {

// A status is stored with each change of its run, so it must stay small.
constexpr size_t kMaxSetAsideTasks = 20;  // per reason
constexpr size_t kMaxSetAsideExampleBytes = 500;

// Returns whether the reason lies in the task, so that each of its episodes would meet it.
[[nodiscard]] bool BlamesTask(SetAsideReason reason);

// Adds the items to the entry of their reason, and keeps the entries in the order of the reasons.
// It ignores an unknown reason and a count below 1.
void AddSetAside(const SetAsideItems& items, std::vector<SetAsideItems>& all);

// Returns a generation without a reply, whose turn is masked. It counts itself after
// `failed_tries`.
[[nodiscard]] Generation UnusableGeneration(SetAsideReason reason, const std::string& why,
                                            std::vector<SetAsideItems> failed_tries = {});

// Returns the generation if it fits into a step. Otherwise it returns an unusable one with the same
// cost and the same oldest version.
[[nodiscard]] Generation WithinStepLimit(Generation generation);

// Returns a phrase such as "3 late replies".
[[nodiscard]] std::string CountOfSetAside(const SetAsideItems& items);
// Returns that phrase with the tasks and the example, on one line.
[[nodiscard]] std::string DescribeSetAside(const SetAsideItems& items);
// Returns the phrases of all entries, separated by commas.
[[nodiscard]] std::string ListSetAside(std::span<const SetAsideItems> all);

}  // namespace warpsmith
