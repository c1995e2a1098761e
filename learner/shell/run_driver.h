// Takes a run through its states: it opens the run, fetches a batch, trains, saves, publishes and
// waits for validation. The trainer's calls run on the executor, and their results return to the
// loop's thread.
#pragma once

#include <functional>
#include <memory>

#include "common/runtime/bounded_queue.h"
#include "learner/shell/registration.h"
#include "learner/shell/weights_table.h"

namespace warpsmith {

class RunDriver {
 public:
  // The references must outlive the object, and `transport` also the executor's work.
  RunDriver(const LearnerOptions& options, Transport& transport, const Clock& clock,
            WeightsTable& weights, LearnerRegistration& link, const Executor& executor)
      : options_(options),
        transport_(transport),
        clock_(clock),
        weights_(weights),
        link_(link),
        executor_(executor) {}
  RunDriver(const RunDriver&) = delete;
  RunDriver& operator=(const RunDriver&) = delete;
  ~RunDriver() { finished_->Close(); }

  // Applies the results of the trainers' calls. Returns whether more can be done at once.
  [[nodiscard]] bool TakeFinished(LearnerRuns& runs);
  // Starts the run's next action, if one is due.
  void Advance(LearnerRun& run);
  // Repeats the work that failed, if the run is paused by that failure.
  void RetryStep(LearnerRun& run, uint32_t failure);
  // Returns an error after which the process must end.
  [[nodiscard]] const Status& fatal() const { return fatal_; }

 private:
  using Run = LearnerRun;
  using Work = std::function<void(Run&)>;  // what to do, back on the loop's thread
  struct Finished {
    RunId run;
    uint64_t order;
    Work work;
    bool trainer_failed;
  };

  // Pauses the run if this attempt was the last that a failing trainer gets.
  void CountAttempt(Run& run, bool trainer_failed);
  void PauseRun(Run& run, std::string why);
  // Asks for the run's task packs, and opens the run once it has all of them.
  void FetchTasks(Run& run);
  void Open(Run& run);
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

  const LearnerOptions& options_;
  Transport& transport_;
  const Clock& clock_;
  WeightsTable& weights_;
  LearnerRegistration& link_;
  const Executor& executor_;
  uint32_t failures_ = 0;  // Each pause has its own number.
  bool busy_ = false;
  Status fatal_;
  // Shared with work that outlives this object.
  std::shared_ptr<BoundedQueue<Finished>> finished_ =
      std::make_shared<BoundedQueue<Finished>>(1000);
};

}  // namespace warpsmith
