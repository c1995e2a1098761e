// The learner's loop: registers with the coordinator, trains the runs it is told to train, and
// tells what became of every trajectory. One thread owns it and the transport; training and talking
// to the queue happen where their executors say (threads of their own, or at once in tests), so
// that neither a long step nor a server that hangs keeps the learner from speaking.
//
// For each step, in this order: the step is in the journal; its weights are announced; a durable
// checkpoint holds it; it is reported until acknowledged, and the queue is told. If the process is
// killed anywhere, the next one loads the newest checkpoint and repeats the journal's later steps
// (learner/core/unsaved_steps.h). Its weights then hold each trajectory once.
//
// At a validation step it saves a checkpoint, and trains no further until the coordinator has
// scored the weights, and until it has kept them if they are the best.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/clock.h"
#include "common/net/transport.h"
#include "common/queue/trajectory_queue.h"
#include "learner/shell/found_runs.h"
#include "learner/shell/queue_reader.h"
#include "learner/shell/registration.h"
#include "learner/shell/run_driver.h"
#include "learner/shell/weights_table.h"
#include "schema/coordinator.h"

namespace warpsmith {

using MakeQueue =
    std::function<Result<std::unique_ptr<TrajectoryQueue>>(const std::string& address)>;

class Learner {
 public:
  // References must outlive it, and the executor's work too.
  Learner(LearnerOptions options, Transport& transport, const Clock& clock, WeightsTable& weights,
          MakeQueue make_queue, MakeTrainer make_trainer, Executor executor, Executor ask_queue);

  // One turn of the loop: waits up to `wait` for a message, then does what is due. On an error the
  // process must end: the coordinator refuses it for good (kInvalidInput), or was told of a
  // checkpoint that is not its run's (kCorrupt).
  Status Turn(Duration wait);
  // Has the executor save each run's unsaved steps, so that the next process need not repeat them.
  void SaveBeforeStopping();

 private:
  using Run = LearnerRun;

  Status Handle(CoordinatorToLearner message);
  Status On(const WelcomeLearner& message);
  void On(const ClusterFacts& message);
  Status On(const Refused& message);
  void On(const Unknown& message);
  void On(const HeartbeatReply& message);
  Status On(const TrainRun& message);
  void On(const CloseRun& message);
  void On(OpenGroups message);
  void On(const AckCheckpoint& message);
  void On(const RetryStep& message);
  void On(const ForgetRun& message);
  void On(StepsPage message);
  void On(TaskPacksPage message);
  void On(const WeightsValidated& message);
  void On(RelayedRequest message);
  void On(const Unrecognized& message);

  void SayWhatIsDue();

  const LearnerOptions options_;
  Transport& transport_;
  const Clock& clock_;
  WeightsTable& weights_;
  MakeQueue make_queue_;
  MakeTrainer make_trainer_;
  Executor executor_;
  QueueReader queue_;
  FoundRuns found_;
  LearnerRegistration link_;
  RunDriver driver_;

  LearnerRuns runs_;
  uint64_t next_order_ = 1;
  bool busy_ = false;  // more can be done at once: the next turn does not wait
};

}  // namespace warpsmith
