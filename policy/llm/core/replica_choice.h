// Spreads episodes over a model's replicas with prefix affinity. Episodes of one task share their
// prompt's prefix, so every worker ranks the replicas for a task alike, by rendezvous hashing. A
// replica that already has 1.25 times its share of the open episodes is passed over (Mirrokni et
// al., "Consistent Hashing with Bounded Loads", 2018). Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace warpsmith {

// Returns all replicas' indices in order of preference. `open_episodes` has one count per replica.
std::vector<size_t> RankReplicas(std::string_view task, std::span<const size_t> open_episodes);

// Returns `listed` in order of preference. `first_choices` has the replica of each open episode.
[[nodiscard]] std::vector<size_t> RankListedReplicas(std::string_view task,
                                                     std::span<const size_t> listed,
                                                     std::span<const size_t> first_choices);

}  // namespace warpsmith
