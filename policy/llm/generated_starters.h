// Writes the generator's kernel for the prompts of `policy.starter: generated`. Tracing a task
// takes seconds and the process also serves other runs, so the work has a thread of its own.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "common/runtime/bounded_queue.h"
#include "schema/device.h"

namespace warpsmith {

// One thread calls Request.
class GeneratedStarters {
 public:
  // Returns a task's kernel. kInvalidInput: the generator does not support the task.
  using Generate = std::function<Result<std::string>(const SharedTask&, const DeviceFacts&)>;
  // The thread drops its generator when it is idle, and opens another on demand.
  using OpenGenerator = std::function<Generate()>;
  // The source is empty for a task that the generator does not support.
  using Starter = std::shared_future<Result<std::string>>;

  explicit GeneratedStarters(OpenGenerator open);
  ~GeneratedStarters();
  GeneratedStarters(const GeneratedStarters&) = delete;
  GeneratedStarters& operator=(const GeneratedStarters&) = delete;

  // All tasks must be of one run, because they are told apart by their ids.
  [[nodiscard]] Starter Request(const Task& task, const DeviceFacts& device);

 private:
  struct Order {
    SharedTask task;
    DeviceFacts device;
    std::promise<Result<std::string>> starter;
  };

  void Serve();

  const OpenGenerator open_;
  std::map<std::pair<TaskId, std::string>, Starter> recent_;  // by task and device model
  BoundedQueue<Order> orders_;
  std::jthread thread_;
};

}  // namespace warpsmith
