#include "evaluator/judgement/accepted_sizes.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace warpsmith {
namespace {

constexpr int kMaxSizeProbes = 40;  // Each probe runs the host code once.

// Returns the sets of dimensions to shrink together. Equal sizes come first, because a solution may
// assert that a matrix is square.
std::vector<std::vector<std::string>> DimensionGroups(const Dims& own) {
  std::map<int64_t, std::vector<std::string>> by_size;
  for (const auto& [name, size] : own) by_size[size].push_back(name);
  std::vector<std::vector<std::string>> groups;
  for (auto& [size, names] : by_size)
    if (names.size() > 1) groups.push_back(std::move(names));
  for (const auto& [name, size] : own) groups.push_back({name});
  return groups;
}

// Tries each group at its target, and otherwise halves it, which keeps its smaller factors.
Dims ShrunkToward(Dims dims, const Dims& target, const std::function<bool(const Dims&)>& accepts) {
  int probes = 0;
  const auto try_sizes = [&](const std::vector<std::string>& group, const auto& size_of) {
    Dims smaller = dims;
    for (const std::string& name : group) smaller[name] = std::min(dims[name], size_of(name));
    if (smaller == dims || ++probes > kMaxSizeProbes || !accepts(smaller)) return false;
    dims = std::move(smaller);
    return true;
  };
  const auto wanted = [&](const std::string& name) { return target.at(name); };
  const auto half = [&](const std::string& name) {
    return dims[name] > wanted(name) ? (dims[name] + 1) / 2 : dims[name];
  };
  const auto whole_tiles = [&](const std::string& name) {
    return dims[name] > wanted(name) ? HalfInWholeTiles(dims[name]) : dims[name];
  };
  const auto halve = [&](const std::vector<std::string>& group) {
    const bool differs = std::ranges::any_of(
        group, [&](const std::string& name) { return whole_tiles(name) != half(name); });
    return (differs && try_sizes(group, whole_tiles)) || try_sizes(group, half);
  };
  for (const std::vector<std::string>& group : DimensionGroups(dims))
    for (bool goes_on = !try_sizes(group, wanted); goes_on;) goes_on = halve(group);
  return dims;
}

}  // namespace

int64_t HalfInWholeTiles(int64_t size) {
  constexpr int64_t kTile = 128;
  return size > kTile && size % kTile == 0 ? size / 2 / kTile * kTile : (size + 1) / 2;
}

std::optional<std::vector<Case>> AcceptedCases(const Task& task,
                                               const std::function<bool(const Dims&)>& accepts) {
  const Dims& own = task.cuda_cases.front().dims;
  const auto train = std::ranges::find(task.host_cases, CaseRole::kTrain, &Case::role);
  if (train == task.host_cases.end() || !accepts(own)) return std::nullopt;
  std::vector<Case> cases = task.host_cases;
  std::erase_if(cases, [&](const Case& listed) { return !accepts(listed.dims); });
  if (std::ranges::count(cases, CaseRole::kTrain, &Case::role) == 0)
    cases.push_back({CaseRole::kTrain, ShrunkToward(own, train->dims, accepts)});
  return cases;
}

}  // namespace warpsmith
