// The threads that wait for recorder processes, so that neither a compiler nor a device slot has
// to. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <thread>
#include <vector>

#include "common/runtime/bounded_queue.h"

namespace warpsmith {

class RecorderPool {
 public:
  explicit RecorderPool(int threads);
  ~RecorderPool() { Stop(); }
  RecorderPool(const RecorderPool&) = delete;
  RecorderPool& operator=(const RecorderPool&) = delete;

  // Runs the job exactly once. After Stop, it runs on the caller's thread.
  void Submit(const std::function<void()>& job);

  // Sets `stopping` and waits for the queued jobs.
  void Stop();
  // A job must end promptly once this flag is set.
  const std::atomic<bool>& stopping() const { return stopping_; }

 private:
  BoundedQueue<std::function<void()>> queue_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::jthread> threads_;
};

}  // namespace warpsmith
