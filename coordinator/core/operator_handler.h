// Answers the requests that pause runs, change priorities and quotas, and cancel suites.
#pragma once

#include <functional>
#include <optional>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/lifecycle.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/status_reporter.h"

namespace warpsmith {

class OperatorHandler {
 public:
  OperatorHandler(ClusterState& state, Outbox& outbox, Lifecycle& lifecycle,
                  const StatusReporter& reporter)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle), reporter_(reporter) {}

  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const PauseRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SetPriority&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SetQuota&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CancelSuite&);

 private:
  // Returns a refusal if a submitter may not make this change to an existing run.
  [[nodiscard]] std::optional<RequestFailed> CheckSubmitter(const ClientAsked& asked,
                                                            RunId id) const;
  // Applies `change` if the run is live, and returns its status in either case.
  std::optional<ClientReply> ChangeRun(TimePoint now, RunId id,
                                       const std::function<void(TrainingRun&)>& change);

  ClusterState& state_;
  Outbox& outbox_;
  Lifecycle& lifecycle_;
  const StatusReporter& reporter_;
};

}  // namespace warpsmith
