// The names by which an answer refers to its task, including KernelBench's level and number. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/task.h"

namespace warpsmith {

// Returns the task's tag of the form `level1`, or else the name of its suite.
[[nodiscard]] std::string LevelOfTask(const TaskId& id, const std::vector<std::string>& tags);
// Returns 1 for `level1`.
[[nodiscard]] std::optional<uint64_t> LevelNumber(std::string_view level);
// Returns 19 for the tasks `19_ReLU` and `level1-19_ReLU`.
[[nodiscard]] std::optional<uint64_t> ProblemNumber(const TaskId& id);

// Returns the id, the id without its suite, the file name that `best --export` writes, and the
// task's place in KernelBench if it has one.
[[nodiscard]] std::vector<std::string> AnswerNames(const TaskId& id,
                                                   const std::vector<std::string>& tags);

// Returns the names to look up for a place in KernelBench. The second one matches a numbered
// problem outside any level.
[[nodiscard]] std::vector<std::string> KernelBenchNames(uint64_t level, uint64_t problem);
// Does the same for the file stem `level_1_problem_19_sample_0_kernel`. Other stems have no names.
[[nodiscard]] std::vector<std::string> KernelBenchNames(const std::string& stem);

// Returns the id that `warpsmith import` gives a problem file with this stem. A leading `SUITE/`
// is kept. This function follows `slug` in python/src/warpsmith/importer/suite_text.py.
[[nodiscard]] std::string ImportedTaskName(const std::string& name);

// Returns the entry of the first known name, or else of the first that is a problem's file name.
template <typename Map>
[[nodiscard]] typename Map::const_iterator FindByAnswerName(const Map& tasks,
                                                            const std::vector<std::string>& names) {
  for (const std::string& name : names)
    if (const auto found = tasks.find(name); found != tasks.end()) return found;
  for (const std::string& name : names) {
    const std::string id = ImportedTaskName(name);
    // The importer appends `_` to an id that is taken, and the file's name is then ambiguous.
    if (tasks.contains(id) && !tasks.contains(id + "_")) return tasks.find(id);
  }
  return tasks.end();
}

}  // namespace warpsmith
