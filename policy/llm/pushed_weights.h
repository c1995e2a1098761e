// Keeps the newest weights of one run loaded in each replica of its model. A thread per replica
// passes the learner's announcement to that replica's puller (puller/README.md), and repeats it
// while the run has episodes here. The repetition renews the puller's lease, restores the weights
// after a server's restart, and retries a failed update.
//
// While a puller downloads the newest weights, its replica goes on sampling with those that it has,
// if they are within the run's staleness and the request accepts them.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "policy/llm/served_weights.h"
#include "schema/worker.h"

namespace warpsmith {

// Thread-safe.
class PushedWeights {
 public:
  // Returns when the replica serves the weights. kInvalidInput means that it rejects them.
  using Push =
      std::function<Status(size_t replica, const WeightsAnnouncement&,
                           const std::vector<uint64_t>& steps_in_use, const std::stop_token&)>;

  // While a copy of a version's pin exists, every push lists the version in `steps_in_use`.
  // The puller then keeps its adapter, however long a reply takes.
  using Pin = std::shared_ptr<const ServedWeights>;

  // Where a request can go now. With neither replicas nor a problem, it has to wait for a push.
  struct Route {
    WeightsAnnouncement weights;
    std::vector<size_t> replicas;  // that serve them, in order of preference
    std::string problem;           // Each replica has rejected them or cannot be reached.
    Pin pin;
  };

  // `changed` is called after each push, on that push's thread and with no lock held.
  PushedWeights(Push push, std::function<void()> changed,
                Duration repeat = std::chrono::seconds(2));

  // Only these replicas get pushes from now on.
  void SetReplicas(std::span<const size_t> replicas);
  void Follow(const WeightsAnnouncement& weights);
  // Keeps the pushes going for a few repetitions.
  void KeepAlive();
  // Pushes again before the next request, because a server has answered without the weights.
  void Recheck();
  // Returns nothing before the first Follow. The weights are those of the first preferred replica
  // that has acceptable ones. Without `oldest`, the request accepts only the newest weights.
  [[nodiscard]] std::optional<Route> RouteFor(std::span<const size_t> preferred,
                                              std::optional<PolicyVersion> oldest = {}) const;

 private:
  struct Loaded {
    WeightsAnnouncement weights;
    Pin pin;
  };
  struct ReplicaState {
    std::optional<Status> pushed;  // nothing: not known for these weights
    TimePoint due{};
    std::optional<Loaded> loaded;  // by the last push, if that is within the staleness
    bool is_used = true;
  };

  void Run(size_t replica, const std::stop_token& stop);
  void PushAgain(bool keep_unreachable);
  void ForgetLoaded();
  // Takes the weights that the replica has loaded, or null if it serves none for certain.
  void UpdatePins(size_t replica, const WeightsAnnouncement* loaded);
  [[nodiscard]] bool IsWithinStaleness(const PolicyVersion& version) const;
  [[nodiscard]] std::vector<uint64_t> PinnedSteps() const;

  const Push push_;
  const std::function<void()> changed_;
  const Duration repeat_;
  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable_any wake_;
  std::optional<WeightsAnnouncement> weights_;
  Pin pin_;                                                     // of `weights_`
  std::multimap<uint64_t, std::weak_ptr<ServedWeights>> pins_;  // by step
  uint64_t round_ = 0;            // The result of a push that began in an earlier round is dropped.
  uint64_t forgotten_round_ = 0;  // A push that began in an earlier round does not set `loaded`.
  TimePoint alive_until_{};
  std::map<size_t, ReplicaState> replicas_;
  std::vector<std::jthread> threads_;
};

}  // namespace warpsmith
