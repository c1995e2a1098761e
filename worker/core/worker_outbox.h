// Collects the effects of one step of the worker's core, in order.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "worker/core/worker_state.h"

namespace warpsmith {

class WorkerOutbox {
 public:
  void Send(WorkerMessage&& message);
  void Log(std::string event, std::vector<std::pair<std::string, std::string>> fields);
  void LogJob(const char* event, const WorkerJob& job, const std::string& why = {});
  void LogWeights(const char* event, RunId run, PolicyVersion version, const std::string& why = {});
  // Ends the process. Later calls have no effect.
  void End(int status, std::string why);
  void Ask(ToPolicy request) { Add(AskPolicy{std::move(request), policy_restarts_}); }
  template <typename Effect>
  void Add(Effect&& effect) {
    effects_.emplace_back(std::forward<Effect>(effect));
  }
  // Addresses later requests to the policy's next process.
  void PolicyRestarted() { ++policy_restarts_; }
  void Reserve(size_t effects) { effects_.reserve(effects); }
  [[nodiscard]] WorkerEffects Take() { return std::exchange(effects_, {}); }
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  WorkerEffects effects_;
  uint64_t policy_restarts_ = 0;
  bool ended_ = false;
};

}  // namespace warpsmith
