// Answers the clients' submissions and queries, and routes operators' requests to their handlers.
#pragma once

#include <cstdint>
#include <optional>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/dispatch.h"
#include "coordinator/core/fleet_control.h"
#include "coordinator/core/learner_handler.h"
#include "coordinator/core/lifecycle.h"
#include "coordinator/core/operator_handler.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/repeats.h"
#include "coordinator/core/retention.h"
#include "coordinator/core/status_reporter.h"
#include "coordinator/core/task_pack_cache.h"
#include "coordinator/core/training_notifier.h"
#include "coordinator/core/wait_reasons.h"

namespace warpsmith {

class ClientHandler {
 public:
  ClientHandler(ClusterState& state, Outbox& outbox, const WaitReasons& waits, FleetControl& fleet,
                Retention& retention, TrainingNotifier& notifier, Lifecycle& lifecycle,
                Dispatcher& dispatcher, LearnerHandler& learner_handler,
                const StatusReporter& reporter, OperatorHandler& operator_handler,
                uint64_t last_run)
      : state_(state),
        outbox_(outbox),
        waits_(waits),
        fleet_(fleet),
        retention_(retention),
        notifier_(notifier),
        lifecycle_(lifecycle),
        dispatcher_(dispatcher),
        learner_handler_(learner_handler),
        reporter_(reporter),
        operator_handler_(operator_handler),
        task_packs_(state.settings.max_submitted_bytes / 2, state.settings.open_task_pack),
        last_run_(last_run) {}

  void On(TimePoint now, ClientAsked& event);
  // Keeps the task packs of a live run that was restored from the store.
  void KeepPacksOf(const TrainingRun& run) {
    task_packs_.Keep(run.packs(), "", TenantOf(run.claim()));
  }

 private:
  // These return nothing if the store sends the reply.
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SubmitRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, SubmitEvaluation&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CancelRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked,
                                      const CancelEvaluation&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const DeleteRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const RestartRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetCluster&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetJob&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const AskSteps&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const Unrecognized&);
  std::optional<ClientReply> QueryRun(TimePoint now, const ClientAsked& asked, RunId run);
  void AskStore(const ClientAsked& asked, QueryStore query);

  ClusterState& state_;
  Outbox& outbox_;
  const WaitReasons& waits_;
  FleetControl& fleet_;
  Retention& retention_;
  TrainingNotifier& notifier_;
  Lifecycle& lifecycle_;
  Dispatcher& dispatcher_;
  LearnerHandler& learner_handler_;
  const StatusReporter& reporter_;
  OperatorHandler& operator_handler_;

  TaskPackCache task_packs_;
  Repeats repeats_;
  uint64_t last_run_;
};

}  // namespace warpsmith
