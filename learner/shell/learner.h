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

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "common/base/clock.h"
#include "common/net/transport.h"
#include "common/queue/trajectory_queue.h"
#include "common/runtime/bounded_queue.h"
#include "learner/shell/metrics.h"
#include "learner/shell/queue_reader.h"
#include "learner/shell/transfer_service.h"
#include "learner/shell/weights_table.h"
#include "schema/coordinator.h"

namespace warpsmith {

struct LearnerOptions {
  std::string name;                           // for people
  std::filesystem::path directory;            // a folder a run below it
  std::string weights_endpoint;               // where workers reach the publisher
  size_t keep = 3;                            // checkpoints a run
  size_t read_limit = 256;                    // trajectories at once
  Duration repeat = std::chrono::seconds(2);  // of what was not answered
  LearnerMetrics* metrics = nullptr;          // null: nobody asks for any
  TransferService* transfers = nullptr;       // Without it, clients can neither upload nor export.
  // Returns why uploads to object storage fail, or an empty string.
  std::function<std::string()> upload_error = [] { return std::string(); };
  // A learner with object storage has chosen its checkpoints for this cluster and this restore.
  std::string cluster = {};
  uint64_t restored_below = 0;
};

using MakeQueue =
    std::function<Result<std::unique_ptr<TrajectoryQueue>>(const std::string& address)>;

class Learner {
 public:
  // References must outlive it, and the executor's work too.
  Learner(LearnerOptions options, Transport& transport, const Clock& clock, WeightsTable& weights,
          MakeQueue make_queue, MakeTrainer make_trainer, Executor executor, Executor ask_queue);
  ~Learner();

  // One turn of the loop: waits up to `wait` for a message, then does what is due. On an error the
  // process must end: the coordinator refuses it for good (kInvalidInput), or was told of a
  // checkpoint that is not its run's (kCorrupt).
  Status Turn(Duration wait);
  // Has the executor save each run's unsaved steps, so that the next process need not repeat them.
  void SaveBeforeStopping();

 private:
  using Run = LearnerRun;
  using Work = std::function<void(Run&)>;  // what to do, back on the loop's thread

  Status Handle(CoordinatorToLearner message);
  Status On(const WelcomeLearner& message);
  Status On(const ClusterFacts& message);
  Status On(const Refused& message);
  Status On(const Unknown& message);
  Status On(const HeartbeatReply& message);
  Status On(const TrainRun& message);
  Status On(const CloseRun& message);
  Status On(OpenGroups message);
  Status On(const AckCheckpoint& message);
  Status On(const RetryStep& message);
  Status On(const ForgetRun& message);
  Status On(StepsPage message);
  Status On(TaskPacksPage message);
  Status On(const WeightsValidated& message);
  Status On(RelayedRequest message);
  Status On(const Unrecognized& message);

  // kCorrupt: what was found of this run, and told, cannot be of this coordinator, and is set
  // aside; or it was not there to be told.
  Status CheckFound(RunId run);

  void Register();
  void SayWhatIsDue();
  void TellMetrics() const;
  bool Say(const LearnerMessage& message);

  // Asks for the run's task packs, and opens the run once it has all of them.
  void FetchTasks(Run& run);
  void Open(Run& run);
  void Advance(Run& run);
  // Asks for the steps of the batch that are not here, and trains once all are.
  void FetchSteps(Run& run);
  // Calls the run's reward function, if it has one, and then starts the step.
  void ScoreBatch(Run& run);
  void StartStep(Run& run);
  void Save(Run& run, RunTrainer::When when);
  void OnOpened(Run& run, Result<OpenedRun> opened);
  void OnTrained(Run& run, TrainedStep trained);
  // Ends a step or a save, and handles the errors of both.
  void OnSaved(Run& run, const SaveProgress& progress);
  void SetWeightsAside(Run& run);
  void ServeAside(Run& run, const PolicyVersion& version,
                  std::shared_ptr<const PublishedWeights> published);
  void ApplyVerdict(Run& run);
  void OnKept(Run& run, const WeightsValidated& verdict, const Status& kept);
  // Queues the reports of the steps that a durable checkpoint is the first to hold.
  void Report(Run& run, const Checkpoint& checkpoint);
  void Offer(Run& run, const PolicyVersion& version,
             std::shared_ptr<const PublishedWeights> published);
  // Runs `work` on the executor and then what it returns on this thread, if the run is still there.
  void Submit(Run& run, std::function<Work(RunTrainer&)> work);
  std::filesystem::path FolderOf(RunId run) const;

  const LearnerOptions options_;
  Transport& transport_;
  const Clock& clock_;
  WeightsTable& weights_;
  MakeQueue make_queue_;
  MakeTrainer make_trainer_;
  Executor executor_;
  QueueReader queue_;

  std::vector<LearnerRunState> found_;  // in the directory, when this process started
  std::optional<WelcomeLearner> welcome_;
  bool registered_ = false;
  TimePoint next_register_{};
  TimePoint next_heartbeat_{};
  LearnerRuns runs_;
  std::set<RunId> opened_;  // ever, by this process
  uint64_t next_order_ = 1;
  uint32_t failures_ = 0;  // of reward functions
  bool busy_ = false;      // more can be done at once: the next turn does not wait
  Status fatal_;

  struct Finished {
    RunId run;
    uint64_t order;
    Work work;
  };
  // Shared with work that outlives this object.
  std::shared_ptr<BoundedQueue<Finished>> finished_;
};

}  // namespace warpsmith
