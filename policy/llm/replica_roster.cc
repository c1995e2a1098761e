#include "policy/llm/replica_roster.h"

#include <algorithm>

namespace warpsmith {

void ReplicaRoster::Update(std::span<const Replica> replicas) {
  listed_.clear();
  for (const Replica& replica : replicas) {
    size_t number = 0;
    while (number < size() &&
           (replicas_[number] != replica || std::ranges::count(listed_, number) > 0))
      ++number;
    if (number == size()) replicas_.push_back(replica);
    names_.resize(size());
    const std::string& address = replica.server.address;
    names_[number] = address.empty() ? std::to_string(listed_.size()) : address;
    listed_.push_back(number);
  }
}

std::vector<size_t> ReplicaRoster::InOrderOf(std::span<const size_t> preferred) const {
  std::vector<size_t> ordered = listed_;
  std::ranges::stable_sort(ordered, {}, [&](size_t replica) {
    return std::ranges::find(preferred, replica) - preferred.begin();
  });
  return ordered;
}

}  // namespace warpsmith
