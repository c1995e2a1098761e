// A run's trajectories on their way from the queue into batches, and the acknowledgements back once
// a durable checkpoint has passed them. Thread-compatible.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/queue/trajectory_queue.h"
#include "learner/core/batches.h"
#include "learner/core/unsaved_steps.h"
#include "schema/learner.h"

namespace warpsmith {

// One look at a run's stream, and what it brought. Made and taken by the loop, done by whoever may
// wait for the queue.
struct QueueVisit {
  struct Unreadable {
    QueuedTrajectory item;
    std::string why;
  };
  RunId run;
  uint64_t opening = 0;  // of the run by its learner; what is left of an earlier one is ignored
  std::string stream;
  size_t limit = 0;                      // of what is read
  std::vector<std::string> acknowledge;  // entries
  std::vector<Unreadable> unreadable;

  Status status;  // of an error: nothing was acknowledged
  std::vector<QueuedTrajectory> items = {};
};
void Visit(TrajectoryQueue& queue, QueueVisit& visit);

class RunIntake {
 public:
  // `consumed` and `line` are those of a checkpoint, and `repeats` are the journal's later steps.
  RunIntake(const TrainRun& order, const TrainingWatermark& consumed, TrainedLine line,
            const std::vector<CheckpointDurable>& repeats);

  // What is to be asked of the queue next; one visit at a time.
  QueueVisit NextVisit(size_t limit) const;
  void Take(QueueVisit visit);

  // Everything the run will ever publish lies below `end`.
  void Close(uint64_t end);
  void SetOpenGroups(OpenGroups report);

  // Returns the next batch: first those to repeat, and at the end, when all is here, the rest. It
  // is not called again before Trained.
  std::optional<Batch> Cut();
  // Records the step that trained the batch that was cut last.
  void Trained(CheckpointDurable report);
  // Records a durable checkpoint, and returns the reports of the steps that it is the first to
  // hold.
  [[nodiscard]] std::vector<CheckpointDurable> Durable(const PolicyVersion& version,
                                                       const TrainingWatermark& watermark);

  bool repeating() const { return !repeats_.empty(); }
  bool saved() const { return unsaved_.empty(); }
  [[nodiscard]] const UnsavedSteps& unsaved() const { return unsaved_; }
  // Returns whether the run is closed and no further batch will be cut.
  bool drained() const;
  // Closed, and everything is in durable checkpoints.
  bool complete() const;
  TrainingWatermark watermark() const { return batches_.watermark(); }
  // Returns the trajectories that no longer wait for a step, including those that dynamic
  // sampling has replaced. A batch in training still waits.
  const TrainingWatermark& taken() const { return taken_; }
  [[nodiscard]] const GroupSignals& signals() const { return batches_.signals(); }
  // Returns the trajectories that the newest checkpoint has passed.
  const TrainingWatermark& consumed() const { return consumed_; }
  // Returns what a coordinator must know of the run.
  [[nodiscard]] LearnerRunState State() const;
  const TrainedLine& line() const { return line_; }

 private:
  // Returns false while a pause or a quota forbids the next step.
  [[nodiscard]] bool MayStep() const;

  const RunId run_;
  const std::string stream_;
  // A run on chat demonstrations makes this many steps with empty batches. Others have 0.
  const uint64_t conversation_steps_;
  const uint64_t budget_steps_;  // It is UINT64_MAX without such a limit.
  Batches batches_;
  TrainedLine line_;
  std::optional<uint64_t> end_;
  OpenGroups limit_;  // This is the newest report, without its groups.
  std::map<uint64_t, std::vector<std::string>> entries_;  // of what is not consumed yet
  std::deque<CheckpointDurable> repeats_;                 // The first stays until it is trained.
  bool cut_ = false;                                      // A batch is in training.
  UnsavedSteps unsaved_;
  TrainingWatermark taken_;
  TrainingWatermark consumed_;
  std::vector<std::string> durable_;                // to be acknowledged
  std::vector<QueueVisit::Unreadable> unreadable_;  // to be set aside
};

}  // namespace warpsmith
