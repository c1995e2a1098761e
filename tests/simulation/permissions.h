// A model of who may pause, resume and reprioritize a run, and of each tenant's priority cap. It
// follows the clients' requests, and is compared with the coordinator after every step.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/core/coordinator.h"

namespace warpsmith::sim {

// Returns 0 for the class that is served last.
[[nodiscard]] int LevelOfPriority(Priority priority);

class Permissions {
 public:
  using Check = std::function<void(bool holds, const std::string& what)>;

  explicit Permissions(Check check) : check_(std::move(check)) {}

  // Forgets the changes that a crash has lost. `durable_batches` counts those of all epochs.
  void Restarted(uint64_t durable_batches);
  void BeforeStep(const std::vector<Event>& events);
  void AfterStep(const Coordinator& core, const Effects& effects);

  // Returns the class in which work with this claim must be served.
  [[nodiscard]] Priority ClassOf(const Claim& claim) const;

 private:
  struct RunControls {
    std::string owner;
    std::string tenant;
    Priority priority = Priority::kNormal;
    bool paused = false;
    bool paused_by_operator = false;
    bool operator==(const RunControls&) const = default;
  };
  struct State {
    std::map<RunId, RunControls> runs;
    std::map<std::string, Priority> caps;  // by tenant
    bool operator==(const State&) const = default;
  };

  // Returns the rule that forbids the request, or an empty text.
  [[nodiscard]] static std::string RuleAgainst(const ClientAsked& asked, const RunControls& run);
  // `refusal` is the reply's error code, and is empty if the coordinator accepted the request.
  void Follow(const Coordinator& core, const ClientAsked& asked, const std::string& refusal);
  void Compare(const Coordinator& core) const;

  Check check_;
  State state_;
  std::map<uint64_t, State> history_ = {{0, {}}};  // Each key is the batch that stores the state.
  uint64_t earlier_batches_ = 0;                   // Earlier epochs have stored this many.
  std::vector<ClientAsked> requests_;              // These belong to the current step.
  std::set<uint64_t> accepted_calls_;              // A retransmission of these changes nothing.
};

}  // namespace warpsmith::sim
