// The core's thread: events from the port, the store and the publisher go to the core, and its
// effects to them.
#pragma once

#include "common/base/clock.h"
#include "coordinator/core/coordinator.h"
#include "coordinator/shell/inbox.h"
#include "coordinator/shell/job_store.h"
#include "coordinator/shell/metrics.h"
#include "coordinator/shell/port.h"
#include "coordinator/shell/stream_publisher.h"

namespace warpsmith {

struct CoordinatorParts {
  CoordinatorPort& port;
  JobStore& store;
  StreamPublisher& publisher;
  CoordinatorInbox& inbox;
  const Clock& clock;
  CoordinatorMetrics* metrics = nullptr;  // null: nobody asks for any
};

// Thread-compatible.
class CoordinatorLoop {
 public:
  CoordinatorLoop(CoordinatorSettings settings, Snapshot snapshot, CoordinatorParts parts);

  // One step of the core with all that has come; waits for it up to `patience`.
  void Turn(Duration patience);

 private:
  void Step();

  void Do(StoreRecords& effect) { parts_.store.Write(std::move(effect)); }
  void Do(SendWorker&) {}  // these three are the port's
  void Do(SendLearner&) {}
  void Do(AnswerClient&) {}
  void Do(QueryStore& effect) { parts_.store.Query(std::move(effect)); }
  void Do(ReadSteps& effect) { parts_.store.Read(std::move(effect)); }
  void Do(ReadArchive& effect) { parts_.store.LoadArchive(std::move(effect)); }
  void Do(OpenStream& effect) { parts_.publisher.Do(std::move(effect)); }
  void Do(ExtendStream& effect) { parts_.publisher.Do(effect); }
  void Do(TrimStream& effect) { parts_.publisher.Do(effect); }
  void Do(CloseStream& effect) { parts_.publisher.Do(effect); }
  void Do(LogLine& effect);

  CoordinatorParts parts_;
  Coordinator core_;
  CoordinatorInbox::Mail mail_;
  bool time_asked_ = false;  // of the port, which has not told it yet
};

}  // namespace warpsmith
