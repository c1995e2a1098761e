// A policy that computes here and now, all open questions together.
#pragma once

#include <map>
#include <vector>

#include "policy/core/history.h"
#include "policy/core/policy.h"

namespace warpsmith {

// What such a policy sees before a move. Derived from records alone, so that a learner sees exactly
// what the policy saw. References outlive the call.
struct Observation {
  const Task& task;
  const DeviceFacts& device;
  const EpisodeHistory& history;
  uint64_t seed = 0;  // of this move's sampling: the same seed and weights, the same move
};

class BatchPolicy : public Policy {
 public:
  // `spec` was checked (common/model/runs/policy_kind.h).
  BatchPolicy(const PolicySpec& spec, Answer answer);

  void Open(uint64_t episode, const Task& task, const DeviceFacts& device) override;
  void Tell(uint64_t episode, std::span<const Step> steps) override;
  void Ask(const AskMove& question) override;
  void Close(uint64_t episode) override;
  void Work() override;

  // One move an observation, in order. Every task was found writable.
  virtual std::vector<Generation> Act(std::span<const Observation> observations) = 0;
  // kInvalidInput: this policy cannot write for such a task; the message says why.
  virtual Status CanWrite(const Task& task) const = 0;

 private:
  struct Episode {
    const Task* task = nullptr;
    DeviceFacts device;
    EpisodeHistory history;
  };

  const Answer answer_;
  const int64_t ballast_;  // tokens that each move carries besides
  std::map<uint64_t, Episode> episodes_;
  std::vector<AskMove> asked_;
};

}  // namespace warpsmith
