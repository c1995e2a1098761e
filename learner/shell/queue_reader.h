// Reads the runs' trajectories from the queue. An executor makes the calls, so a server that hangs
// never blocks the learner's loop.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/net/transport.h"
#include "common/queue/trajectory_queue.h"
#include "common/runtime/bounded_queue.h"
#include "learner/shell/learner_run.h"

namespace warpsmith {

class QueueReader {
 public:
  // The reader wakes `transport` when trajectories arrive. `read_limit` bounds one read of a
  // stream.
  QueueReader(Transport& transport, const Clock& clock, Executor ask_queue, size_t read_limit)
      : transport_(transport),
        clock_(clock),
        ask_queue_(std::move(ask_queue)),
        read_limit_(read_limit) {}
  QueueReader(const QueueReader&) = delete;
  QueueReader& operator=(const QueueReader&) = delete;
  ~QueueReader() { visits_->Close(); }

  void Use(std::shared_ptr<TrajectoryQueue> queue) { queue_ = std::move(queue); }
  [[nodiscard]] bool has_queue() const { return queue_ != nullptr; }
  // Returns why the queue is unreachable or full, or an empty string.
  [[nodiscard]] const std::string& problem() const { return problem_; }

  // Starts a read unless one is running, and gives the runs what has arrived. Returns whether any
  // trajectory did.
  [[nodiscard]] bool Poll(LearnerRuns& runs);

 private:
  using Visits = BoundedQueue<std::vector<QueueVisit>>;

  void StartVisit(const LearnerRuns& runs);
  void Take(QueueVisit visit, LearnerRuns& runs);
  void NoteQueue(const Status& status);

  Transport& transport_;
  const Clock& clock_;
  Executor ask_queue_;
  const size_t read_limit_;
  std::shared_ptr<TrajectoryQueue> queue_;
  bool visiting_ = false;
  std::string problem_;
  TimePoint next_attempt_{};  // It applies after a failure and between pings.
  // The executor's work shares it, and may outlive this object.
  std::shared_ptr<Visits> visits_ = std::make_shared<Visits>(1);
};

}  // namespace warpsmith
