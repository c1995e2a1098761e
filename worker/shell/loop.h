// The worker's loop: feeds its core what happens and does what the core asks. One thread, which
// owns the transport; everybody else tells it through an inbox.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "common/net/transport.h"
#include "evaluator/evaluator.h"
#include "worker/core/worker_core.h"
#include "worker/shell/metrics.h"

namespace warpsmith {

// Where other threads leave events for the loop. Thread-safe; never blocks.
class WorkerInbox {
 public:
  explicit WorkerInbox(Transport& transport) : transport_(transport) {}
  void Tell(WorkerEvent event);
  // Appends all that was told.
  void TakeInto(std::vector<WorkerEvent>& events);

 private:
  Transport& transport_;
  std::mutex mutex_;
  std::vector<WorkerEvent> events_;  // bounded by what the core has asked for
};

// The parts that the loop drives; they outlive it.
struct WorkerParts {
  Transport& transport;
  WorkerInbox& inbox;
  Evaluator& evaluator;
  std::function<void(AskPolicy)> ask_policy;
  std::function<void(PullWeights)> pull_weights;
  std::function<bool()> stop_requested;  // looked at after each wake
  Duration drain_grace{};
  WorkerMetrics* metrics = nullptr;  // null: nobody asks for any
  // It may replace an evaluation's outcome, and is called on the evaluator's threads.
  std::function<void(Evaluation&)> review = {};
};

// Runs until the core ends; gives its reason.
Exit RunWorker(WorkerCoreOptions options, const WorkerParts& parts);

}  // namespace warpsmith
