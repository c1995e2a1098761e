// Numbers the replicas that a model has had since this worker started. Pure.
//
// A replica keeps its number while the model list changes, so open requests, loaded weights and
// health records can refer to it. A number is never given to another replica.
#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "common/serving/model_list.h"

namespace warpsmith {

class ReplicaRoster {
 public:
  explicit ReplicaRoster(std::span<const Replica> replicas) { Update(replicas); }

  void Update(std::span<const Replica> replicas);

  // Returns the numbers of the listed replicas, in the list's order.
  [[nodiscard]] const std::vector<size_t>& listed() const { return listed_; }
  // The reference stays valid.
  [[nodiscard]] const Replica& at(size_t replica) const { return replicas_.at(replica); }
  // Returns a discovered replica's address, or else its last index in the model's `url`.
  [[nodiscard]] const std::string& name(size_t replica) const { return names_.at(replica); }
  [[nodiscard]] size_t size() const { return replicas_.size(); }
  // Returns the listed replicas, those of `preferred` first and in that order.
  [[nodiscard]] std::vector<size_t> InOrderOf(std::span<const size_t> preferred) const;

 private:
  std::deque<Replica> replicas_;
  std::vector<std::string> names_;
  std::vector<size_t> listed_;
};

}  // namespace warpsmith
