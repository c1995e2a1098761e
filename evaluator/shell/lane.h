// The exclusive right to one device's time: an oracle child, its active runner and a warm spare.
// Orders are judged one after another, in the order given, on the lane's own thread, which owns the
// children.
//
//   stage limits  the oracle says when a runner's stage begins and how long it may take; past that
//                 the runner is killed, and the oracle calls the stage timed out
//   runners       are started while nothing is timed: between orders, or when the oracle waits; who
//                 waits behind a fault is judged first
//   deaths        an oracle that dies or falls silent ends the order as infrastructure and is
//                 started again with a growing delay; after several in a row, a control task
//                 decides whether the device or the task is quarantined
//   clock         is locked while an order is judged, where somebody can (measuring_clock.h)
//   memory        a runner is killed if a direct solution or a host kernel exceeds its limit
//   undead        a child that SIGKILL does not end may hold the device: it is not waited for, but
//                 the device stays in quarantine until it is gone
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/runtime/bounded_queue.h"
#include "evaluator/core/evaluation_steps.h"
#include "evaluator/shell/case_recorder.h"
#include "evaluator/shell/measuring_clock.h"
#include "evaluator/shell/memory_watch.h"
#include "evaluator/shell/runner_child.h"
#include "evaluator/shell/task_quarantine.h"
#include "schema/child.h"

namespace warpsmith {

class Lane {
 public:
  // Begins to start the children; Ready waits for the oracle.
  explicit Lane(LaneOptions options);
  // Ends the children; what waits is done with Infrastructure(worker_lost).
  ~Lane();

  // The device's facts, or why the lane cannot work. Once.
  Result<DeviceFacts> Ready() { return ready_.get_future().get(); }
  void Submit(LaneOrder order) { queue_.Push(std::move(order)); }
  std::vector<int> ChildPids() const;

 private:
  void Run();
  // Judges while it holds the device's lock against training and sampling.
  EvaluateReply JudgeAlone(const LaneOrder& order);
  EvaluateReply Judge(const LaneOrder& order);
  EvaluateReply Converse(const LaneOrder& order, uint32_t locked_clock_mhz);
  // The task's number with this oracle, which is given the task where it does not have it.
  Result<uint64_t> NumberOf(const SharedTask& task);

  Status StartOracle();
  Status EnsureOracle();
  // Gives the oracle a runner: the spare, or a fresh one; with a flag one that was started for it,
  // if such a one comes up.
  Status AttachRunner(const std::string& flag = "");
  // Limits the active runner's memory until FinishMemoryGuard, if its candidate could exhaust it.
  void GuardRunnerMemory();
  // Sets `killed_for_memory_` if the guarded runner exceeded its limit.
  void FinishMemoryGuard();
  // With `library`, a spare without PyTorch is replaced.
  void EnsureSpare(bool library = false);
  void EndOracle();
  // False: it would not die.
  bool KillRunner(std::optional<RunnerChild>& runner);
  void KeepUndead(Subprocess child, const std::string& why);
  // Why the device may not be used now; empty: it may.
  std::string HeldBack();
  // The oracle failed the lane: counts it, and quarantines the device when that is due.
  void Died(const std::string& why);
  // The oracle died or hung during this order. Returns the order's outcome.
  EvaluateReply DiedDuring(const LaneOrder& order, const std::string& why);
  // Returns whether a fresh oracle can admit the control task.
  bool DeviceWorks();
  EvaluateReply QuarantineTask(const SharedTask& task, const std::string& why);
  void Quarantine(const std::string& why);
  // Waits, unless the lane is stopped. False: stopped.
  bool Sleep(Duration time);
  Status Send(const ToOracle& message, std::vector<int> fds = {});
  void Note(int* place, int pid);

  const LaneOptions options_;
  std::promise<Result<DeviceFacts>> ready_;
  BoundedQueue<LaneOrder> queue_;

  // Of the lane's thread.
  std::optional<Subprocess> oracle_;
  std::vector<SharedTask> given_;  // to it; the number is the place, from 1 on
  size_t next_given_ = 0;          // the place to use again, once there are many
  std::optional<RunnerChild> active_;
  std::optional<RunnerChild> spare_;
  uint64_t last_runner_ = 0;
  uint64_t oracles_started_ = 0;
  bool library_runner_lost_ = false;  // Once this has happened, spares have PyTorch too.
  uint64_t last_id_ = 0;
  MeasuringClock clock_;
  std::string uuid_;  // of the device; empty unless it is a GPU
  std::vector<Subprocess> undead_;
  int deaths_ = 0;  // in a row
  int quarantines_ = 0;
  TimePoint quarantined_until_{};
  std::string quarantine_why_;
  MemoryWatch memory_watch_;
  std::optional<MemoryWatch::Guard> memory_guard_;
  uint64_t guarded_runner_ = 0;
  uint64_t killed_for_memory_ = 0;  // This is a runner's number, or 0.
  TaskQuarantine tasks_;
  const SharedTask control_task_ = ControlTask();

  // Shared with the thread that destroys the lane.
  std::atomic<bool> stopping_ = false;
  mutable std::mutex mutex_;
  std::condition_variable stopped_;
  FrameSocket socket_;  // to the oracle; replaced under the mutex
  int oracle_pid_ = -1, active_pid_ = -1, spare_pid_ = -1;

  std::jthread thread_;
};

}  // namespace warpsmith
