#include "worker/core/server_load_reporter.h"

#include <utility>

namespace warpsmith {

void ServerLoadReporter::SendAgain() {
  for (auto& [model, reports] : models_) reports.sent.reset();
}

void ServerLoadReporter::Poll() {
  if (!state_.link.registered()) return;
  for (auto& [model, reports] : models_)
    if (std::exchange(reports.sent, reports.latest) != reports.latest) outbox_.Send(reports.latest);
}

}  // namespace warpsmith
