#include "learner/core/task_place.h"

#include <algorithm>
#include <iterator>

namespace warpsmith {
namespace {

// A corrupt group number must not fill the memory with the places before it.
constexpr uint64_t kMaxOvertakenPlaces = 1'000'000;

}  // namespace

void TaskPlace::Consume(const std::set<GroupId>& groups, uint64_t step, uint64_t staleness) {
  if (!groups.empty()) {
    const uint64_t end = groups.rbegin()->value() + 1;
    for (next = std::max(next, end - std::min(end, kMaxOvertakenPlaces)); next < end; ++next)
      if (!std::ranges::binary_search(inherited, next)) overtaken.emplace(next, step);
  }
  std::erase_if(overtaken, [&](const auto& open) {
    return groups.contains(GroupId(open.first)) || open.second + staleness < step;
  });
}

TaskPlace TaskPlace::Successor() const {
  const uint64_t start = overtaken.empty() ? next : overtaken.begin()->first;
  TaskPlace successor{.first = start, .next = start};
  for (uint64_t place = start; place < next; ++place)
    if (!overtaken.contains(place)) successor.inherited.push_back(place);
  std::copy(std::ranges::lower_bound(inherited, next), inherited.end(),
            std::back_inserter(successor.inherited));
  return successor;
}

}  // namespace warpsmith
