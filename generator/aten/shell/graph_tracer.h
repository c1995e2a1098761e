// Turns tasks into fusion graphs. A Python process traces each reference into ATen operations, and
// the traces are cached on disk by the task's meaning and the tracer's version.
//
// The process compiles references as TorchScript and never executes a task author's Python.
#pragma once

#include <chrono>
#include <filesystem>
#include <memory>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "generator/fusion/graph.h"

namespace warpsmith {

struct GraphTracerOptions {
  // The default is the folder "graphs" in CacheDirectory().
  std::filesystem::path cache_directory;
  // A task that takes longer to trace is refused, and the next task gets a new process.
  Duration task_time_limit = std::chrono::minutes(2);
};

// Thread-compatible. The first task that is not in the cache starts the Python process, which ends
// with the tracer or with the calling thread.
class GraphTracer {
 public:
  explicit GraphTracer(GraphTracerOptions options = {});
  ~GraphTracer();
  GraphTracer(const GraphTracer&) = delete;
  GraphTracer& operator=(const GraphTracer&) = delete;

  // kInvalidInput: the task is not supported, and the message is the reason.
  // kMissing: there is no Python with PyTorch.
  [[nodiscard]] Result<fusion::Graph> Trace(const Task& task);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace warpsmith
