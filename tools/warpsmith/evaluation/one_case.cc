#include "tools/warpsmith/evaluation/one_case.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "common/base/parse.h"
#include "common/suite/scalar_bits.h"
#include "common/suite/task_shapes.h"
#include "tools/warpsmith/evaluation/explain.h"

namespace warpsmith {
namespace {

std::vector<Case> ListedCases(const Task& task) {
  std::vector<Case> cases = task.host_cases;
  cases.insert(cases.end(), task.cuda_cases.begin(), task.cuda_cases.end());
  return cases;
}

std::optional<CaseRole> RoleOf(std::string_view word) {
  for (const auto role : {CaseRole::kTrain, CaseRole::kHoldout, CaseRole::kEdge})
    if (word == ToString(role)) return role;
  return std::nullopt;
}

// A constant of the task; null: it has none of that name.
ScalarSpec* FindScalar(Task& task, std::string_view name) {
  const auto found = std::ranges::find_if(task.scalars, [&](const ScalarSpec& scalar) {
    return scalar.name == name && scalar.expression.empty();
  });
  return found == task.scalars.end() ? nullptr : &*found;
}

std::vector<std::string_view> Words(std::string_view text) {
  constexpr const char* kBetween = " ,\t";
  std::vector<std::string_view> words;
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(kBetween), text.size()));
    if (text.empty()) return words;
    words.push_back(text.substr(0, text.find_first_of(kBetween)));
    text.remove_prefix(words.back().size());
  }
}

}  // namespace

Result<Task> WithOneCase(Task task, std::string_view text) {
  const std::vector<Case> listed = ListedCases(task);
  const auto refused = [&](const std::string& why) {
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("--case: {}; write it as \"{}\"", why, CaseText(listed.front())));
  };
  std::optional<CaseRole> role;
  Dims dims;
  for (const std::string_view word : Words(text)) {
    const size_t equals = word.find('=');
    const std::string name(word.substr(0, equals));
    if (equals == std::string_view::npos) {
      role = RoleOf(word);
      if (!role) return refused(fmt::format("`{}` is not train, holdout or edge", name));
      continue;
    }
    const std::string_view value = word.substr(equals + 1);
    if (listed.front().dims.contains(name)) {
      const auto size = ParseWhole<int64_t>(value);
      if (!size || *size < 0) return refused(fmt::format("{} is not a size", word));
      dims[name] = *size;
    } else if (ScalarSpec* scalar = FindScalar(task, name)) {
      const auto number = ParseWhole<double>(value);
      if (!number || !RealBits(*number, ParameterTypeOf(scalar->dtype)))
        return refused(fmt::format("{} is not a valid {}", word, ToString(scalar->dtype)));
      scalar->value = *number;
    } else {
      return refused(fmt::format("the task has no dim or constant scalar `{}`", name));
    }
  }
  for (const auto& [name, size] : listed.front().dims)
    if (!dims.contains(name)) return refused(fmt::format("it lacks {}", name));
  if (const auto buffers = TaskBuffers(task, dims); !buffers)
    return refused(buffers.error().message);
  const auto known = std::ranges::find(listed, dims, &Case::dims);
  const CaseRole usual = known == listed.end() ? CaseRole::kTrain : known->role;
  task.cuda_cases = task.host_cases = {{role.value_or(usual), std::move(dims)}};
  return task;
}

std::string OneCase(const Task& task, const Trial& failed_on) {
  std::string text = CaseText(failed_on.judged_case);
  for (const ScalarSpec& scalar : task.scalars) {
    const auto value = failed_on.scalars.find(scalar.name);
    if (scalar.expression.empty() && value != failed_on.scalars.end() &&
        value->second != scalar.value)
      text += fmt::format(" {}={}", scalar.name, value->second);
  }
  return text;
}

}  // namespace warpsmith
