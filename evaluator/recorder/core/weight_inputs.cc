#include "evaluator/recorder/core/weight_inputs.h"

#include <algorithm>

#include "common/wire/json.h"

namespace warpsmith {

bool IsWeight(const Task& task, std::string_view input) {
  if (!task.problem) return false;
  const Json binding = ParseJson(task.problem->binding);
  const auto arguments = binding.find("arguments");
  // A source is an input's name, or a name and an offset.
  const auto supplies = [&](const Json& source) {
    return (source.is_array() && !source.empty() ? source.front() : source) == Json(input);
  };
  return arguments != binding.end() && std::none_of(arguments->begin(), arguments->end(), supplies);
}

bool TimesWorkOnWeights(const Task& task) {
  return task.problem && ParseJson(task.problem->binding).contains("times_weights");
}

}  // namespace warpsmith
