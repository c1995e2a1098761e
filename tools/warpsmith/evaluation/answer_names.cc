#include "tools/warpsmith/evaluation/answer_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

// Removes `prefix` and the digits after it from `text`, and returns their value.
std::optional<uint64_t> TakeNumberAfter(std::string_view prefix, std::string_view& text) {
  if (!text.starts_with(prefix)) return std::nullopt;
  const size_t end = std::min(text.find_first_not_of("0123456789", prefix.size()), text.size());
  const auto number = ParseWhole<uint64_t>(text.substr(prefix.size(), end - prefix.size()));
  if (number) text.remove_prefix(end);
  return number;
}

}  // namespace

std::optional<uint64_t> LevelNumber(std::string_view level) {
  const auto number = TakeNumberAfter("level", level);
  return level.empty() ? number : std::nullopt;
}

std::string LevelOfTask(const TaskId& id, const std::vector<std::string>& tags) {
  for (const std::string& tag : tags)
    if (LevelNumber(tag)) return tag;
  return id.value().substr(0, id.value().find('/'));
}

std::optional<uint64_t> ProblemNumber(const TaskId& id) {
  std::string_view name = id.value();
  name.remove_prefix(name.find('/') + 1);
  const auto number = TakeNumberAfter(TakeNumberAfter("level", name) ? "-" : "", name);
  return name.empty() || name.starts_with('_') ? number : std::nullopt;
}

std::vector<std::string> AnswerNames(const TaskId& id, const std::vector<std::string>& tags) {
  const std::string& full = id.value();
  std::vector<std::string> names{full, full.substr(full.find('/') + 1), full};
  std::ranges::replace(names.back(), '/', '-');
  if (const auto number = ProblemNumber(id)) {
    const auto level = LevelNumber(LevelOfTask(id, tags));
    names.push_back(KernelBenchNames(level.value_or(0), *number).at(level ? 0 : 1));
  }
  return names;
}

std::vector<std::string> KernelBenchNames(uint64_t level, uint64_t problem) {
  return {fmt::format("level_{}_problem_{}", level, problem), fmt::format("problem_{}", problem)};
}

std::vector<std::string> KernelBenchNames(const std::string& stem) {
  std::string_view rest = stem;
  const auto level = TakeNumberAfter("level_", rest);
  const auto problem = TakeNumberAfter("_problem_", rest);
  if (!level || !problem || !TakeNumberAfter("_sample_", rest)) return {};
  return KernelBenchNames(*level, *problem);
}

std::string ImportedTaskName(const std::string& name) {
  constexpr size_t kMaxImportedBytes = 60;
  const size_t start = name.find('/') + 1;
  std::string id;
  bool replaced = false;
  for (const char c : std::string_view(name).substr(start)) {
    const bool allowed = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-';
    if (allowed || !replaced) id += allowed ? c : '_';
    replaced = !allowed;
  }
  id.resize(std::min(id.size(), kMaxImportedBytes));
  id.erase(id.find_last_not_of("_-") + 1);
  id.erase(0, id.find_first_not_of("_-"));
  return name.substr(0, start) + id;
}

}  // namespace warpsmith
