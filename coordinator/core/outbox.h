// Collects the records and effects of a step, and holds back each effect that promises something
// until the store reports its batch as durable.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "coordinator/core/cluster_state.h"

namespace warpsmith {

struct GrantStored {
  JobId job;
  Fence fence;
};
struct JobEndStored {
  JobId job;
};
struct RunEndStored {
  RunId run;
};
struct RunDeletionStored {
  RunId run;
};
// An action that waits for a batch. The Coordinator performs it.
using AfterStored =
    std::variant<Effect, GrantStored, JobEndStored, RunEndStored, RunDeletionStored>;

class Outbox {
 public:
  explicit Outbox(const ClusterState& state) : state_(state) {}

  // Effects and records are large, so these functions construct them in place.
  template <typename E>
  void Emit(E&& effect) {
    effects_.emplace_back(std::forward<E>(effect));
  }
  template <typename R>
  void Put(R&& record) {
    records_.emplace_back(std::forward<R>(record));
  }
  template <typename R>
  void PutAll(std::vector<R> records) {
    for (R& record : records) Put(std::move(record));
  }
  // Also counts the record towards the limit on results that are not durable yet.
  template <typename R>
  void PutResult(R&& record, size_t bytes) {
    Put(std::forward<R>(record));
    record_bytes_ += bytes;
    unstored_bytes_ += bytes;
  }
  // Delays the action until all records of this step and of earlier ones are durable.
  template <typename A>
  void Durably(A&& action) {
    after_.emplace_back(std::forward<A>(action));
  }
  void Reserve(size_t records) { records_.reserve(records); }

  using Fields = std::vector<std::pair<std::string, std::string>>;
  void Say(std::string event, Fields fields) {
    Emit(LogLine{false, std::move(event), std::move(fields)});
  }
  void Warn(std::string event, Fields fields) {
    Emit(LogLine{true, std::move(event), std::move(fields)});
  }

  void Acknowledge(const WorkerId& worker, CoordinatorToWorker ack);
  // Merges the acknowledgement into the job's previous one if their candidates are consecutive.
  void AcknowledgeEvaluation(const Worker& worker, const AckEvaluation& ack);

  // Closes the step's batch. If nothing awaits the store, it returns the step's delayed actions.
  [[nodiscard]] std::vector<AfterStored> Flush();
  Effects TakeEffects();
  // Returns the actions that waited for this batch or for an earlier one, in order.
  [[nodiscard]] std::vector<AfterStored> On(const Stored& event);
  void On(StoreHealth& event);

  bool store_ok() const { return store_.ok; }
  // Returns true if the store cannot write or is late. Reads are then answered without waiting.
  bool StoreLags() const;
  // Returns true if the store cannot write or has made no progress for long. Changes are then
  // refused.
  bool StoreStands() const;
  // Returns an empty string if new work may be admitted and assigned.
  std::string WhyNoAdmission() const;
  // Returns true, and counts the message, if its results must stay with their worker for now.
  bool Defers();
  uint64_t results_deferred() const { return results_deferred_; }

 private:
  struct Waiting {
    uint64_t batch = 0;
    TimePoint since{};
    size_t bytes = 0;
    std::vector<AfterStored> actions;
  };

  bool TooMuchUnstored() const { return unstored_bytes_ >= state_.settings.max_unstored_bytes; }
  bool JoinsTheLast(const Worker& worker, const AckEvaluation& ack);

  const ClusterState& state_;
  StoreHealth store_;

  // These members describe the current step.
  Effects effects_;
  std::vector<Record> records_;
  size_t record_bytes_ = 0;
  std::vector<AfterStored> after_;
  std::map<JobId, size_t> last_ack_;  // The values are indices into `after_`.

  uint64_t last_batch_ = 0;
  std::deque<Waiting> waiting_;  // These batches are not durable yet.
  TimePoint stored_at_{};        // The last batch became durable at this time.
  size_t unstored_bytes_ = 0;    // This counts the results in `waiting_` and in `records_`.
  uint64_t results_deferred_ = 0;
};

}  // namespace warpsmith
