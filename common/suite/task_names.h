// Suggestions for a task name that matches no task. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// Returns up to three of the "suite/task" `ids` that resemble `name`, the nearest first. `name` may
// omit the suite. Case and the difference between "-" and "_" are ignored.
[[nodiscard]] std::vector<std::string_view> NearestTasks(std::string_view name,
                                                         const std::vector<std::string_view>& ids);

// Returns the end of an error message: "did you mean a/b or a/c?". If no id is near, the text lists
// the ids of a small suite, or the count and a few ids of a large one.
[[nodiscard]] std::string SuggestTasks(std::string_view name,
                                       const std::vector<std::string_view>& ids);

}  // namespace warpsmith
