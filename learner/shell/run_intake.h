// A run's trajectories on their way from the queue into batches, and the acknowledgements back once
// a durable checkpoint has passed them. Thread-compatible.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/queue/trajectory_queue.h"
#include "learner/core/batches.h"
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
  RunIntake(const TrainRun& order, const TrainingWatermark& consumed, TrainedLine line);

  // What is to be asked of the queue next; one visit at a time.
  QueueVisit NextVisit(size_t limit) const;
  void Take(QueueVisit visit);

  // Everything the run will ever publish lies below `end`.
  void Close(uint64_t end) { end_ = end; }

  // The next batch; at the end, when all is here, the rest. Not called again before Durable.
  std::optional<Batch> Cut();
  // The batch that was cut last is in a durable checkpoint of this version.
  void Durable(PolicyVersion version);

  // Returns whether the run is closed and no further batch will be cut.
  bool drained() const;
  // Closed, and everything is in durable checkpoints.
  bool complete() const;
  TrainingWatermark watermark() const { return batches_.watermark(); }
  const TrainedLine& line() const { return line_; }

 private:
  const RunId run_;
  const std::string stream_;
  Batches batches_;
  TrainedLine line_;
  std::optional<uint64_t> end_;
  std::map<uint64_t, std::vector<std::string>> entries_;  // of what is not consumed yet
  std::optional<std::vector<ConsumedTrajectory>> cut_;    // on its way into a checkpoint
  std::vector<std::string> durable_;                      // to be acknowledged
  std::vector<QueueVisit::Unreadable> unreadable_;        // to be set aside
};

}  // namespace warpsmith
