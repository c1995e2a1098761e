// Passes the load of the model servers, which comes with the policy's moves, to the coordinator.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class ServerLoadReporter {
 public:
  ServerLoadReporter(WorkerState& state, WorkerOutbox& outbox) : state_(state), outbox_(outbox) {}

  void On(const ServerLoad& load) { models_[load.model].latest = load; }
  // Repeats all reports, because a coordinator that has restarted does not know them.
  void SendAgain();
  // Sends each model's latest load if it differs from the last one sent.
  void Poll();

 private:
  struct Reports {
    ServerLoad latest;
    std::optional<ServerLoad> sent;
  };

  WorkerState& state_;
  WorkerOutbox& outbox_;
  std::map<std::string, Reports> models_;
};

}  // namespace warpsmith
