#include "policy/llm/core/replica_choice.h"

#include <algorithm>
#include <cstdint>
#include <numeric>

#include "common/base/random.h"

namespace warpsmith {

std::vector<size_t> RankReplicas(std::string_view task, std::span<const size_t> open_episodes) {
  uint64_t key = 0;
  for (const char c : task) key = MixSeed({key, static_cast<unsigned char>(c)});
  std::vector<size_t> order(open_episodes.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, {}, [&](size_t replica) { return MixSeed({key, replica}); });
  const size_t total = std::accumulate(open_episodes.begin(), open_episodes.end(), size_t{1});
  std::ranges::stable_partition(
      order, [&](size_t replica) { return 4 * open_episodes[replica] * order.size() < 5 * total; });
  return order;
}

std::vector<size_t> RankListedReplicas(std::string_view task, std::span<const size_t> listed,
                                       std::span<const size_t> first_choices) {
  std::vector<size_t> open;
  for (const size_t replica : listed)
    open.push_back(static_cast<size_t>(std::ranges::count(first_choices, replica)));
  std::vector<size_t> order = RankReplicas(task, open);
  for (size_t& place : order) place = listed[place];
  return order;
}

}  // namespace warpsmith
