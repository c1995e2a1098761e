// Speaks for the worker with a coordinator of release 0.1, which grants a whole group's episodes as
// one job and takes each of them whole: here every episode is a job of its own and is reported step
// by step. With any other coordinator messages pass as they are. Pure.
#pragma once

#include <map>
#include <vector>

#include "schema/worker.h"

namespace warpsmith {

class EarlierCoordinator {
 public:
  // The worker's lanes, which trajectories name.
  explicit EarlierCoordinator(std::vector<DeviceFacts> devices) : devices_(std::move(devices)) {}

  // The coordinator that spoke last is of release 0.1.
  bool is_earlier() const { return earlier_; }

  std::vector<CoordinatorToWorker> Heard(CoordinatorToWorker&& message);
  // Makes of the message what is to be sent. False: nothing is.
  bool Say(WorkerMessage& message);

 private:
  struct Group {
    RolloutJob job;
    Fence fence;
    int32_t device_index = 0;
    std::map<uint32_t, std::vector<Step>> steps;  // by episode, until it is acknowledged
  };

  std::vector<CoordinatorToWorker> Grant(const AssignJob& grant, const RolloutJob& job);
  WorkerMessage Whole(const StepsDone& last);

  std::vector<DeviceFacts> devices_;
  bool earlier_ = false;
  std::map<JobId, Group> groups_;
};

}  // namespace warpsmith
