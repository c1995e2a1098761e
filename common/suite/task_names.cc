#include "common/suite/task_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>

#include "common/base/edit_distance.h"
#include "common/suite/yaml_fields.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxSuggestedTasks = 3;
constexpr size_t kMaxListedTasks = 10;
constexpr size_t kMaxTaskIdBytes = 160;  // No valid id is this long.
constexpr size_t kMinNameFragment = 3;

// Returns the name without its suite, in lower case and with "_" for each separator.
std::string ComparableTaskName(std::string_view id) {
  std::string name(id.substr(id.rfind('/') + 1));
  for (char& c : name)
    c = c == '-' || c == ' ' ? '_' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return name;
}

// Returns whether `wanted` is within `max_distance` of one word of `known`, or of its first words.
bool ResemblesWordsOf(std::string_view wanted, std::string_view known, size_t max_distance) {
  for (size_t begin = 0, end = 0; begin < known.size(); begin = end + 1) {
    end = std::min(known.find('_', begin), known.size());
    if (EditDistance(wanted, known.substr(begin, end - begin)) <= max_distance ||
        EditDistance(wanted, known.substr(0, end)) <= max_distance)
      return true;
  }
  return false;
}

}  // namespace

std::vector<std::string_view> NearestTasks(std::string_view name,
                                           const std::vector<std::string_view>& ids) {
  if (name.size() > kMaxTaskIdBytes) return {};
  const std::string wanted = ComparableTaskName(name);
  const bool names_suite = name.find('/') != std::string_view::npos;
  // The ids are ordered by the distance of the task's name, and then by that of the whole id.
  std::set<std::pair<std::pair<size_t, size_t>, std::string_view>> nearest;
  for (const std::string_view id : ids) {
    const std::string known = ComparableTaskName(id);
    const bool fragment =
        std::min(wanted.size(), known.size()) >= kMinNameFragment &&
        (known.find(wanted) != std::string::npos || wanted.find(known) != std::string::npos);
    if (!fragment && !ResemblesWordsOf(wanted, known, (wanted.size() + 1) / 3)) continue;
    nearest.insert({{EditDistance(wanted, known), names_suite ? EditDistance(name, id) : 0}, id});
    if (nearest.size() > kMaxSuggestedTasks) nearest.erase(std::prev(nearest.end()));
  }
  std::vector<std::string_view> found;
  found.reserve(nearest.size());
  for (const auto& [distances, id] : nearest) found.push_back(id);
  return found;
}

std::string SuggestTasks(std::string_view name, const std::vector<std::string_view>& ids) {
  if (const auto nearest = NearestTasks(name, ids); !nearest.empty())
    return "did you mean " + Alternatives(nearest) + "?";
  if (ids.empty()) return "there are no tasks";
  if (ids.size() <= kMaxListedTasks) return fmt::format("there are: {}", fmt::join(ids, ", "));
  return fmt::format("there are {} tasks, such as {}", ids.size(),
                     Alternatives({ids.begin(), ids.begin() + kMaxSuggestedTasks}));
}

}  // namespace warpsmith
