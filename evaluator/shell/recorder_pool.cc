#include "evaluator/shell/recorder_pool.h"

#include <limits>

namespace warpsmith {

// Compilers and recorders submit work to each other, so a full queue here could deadlock them. The
// evaluator's callers bound the number of orders.
RecorderPool::RecorderPool(int threads) : queue_(std::numeric_limits<size_t>::max()) {
  for (int i = 0; i < threads; ++i)
    threads_.emplace_back([this] {
      while (const auto job = queue_.Pop()) (*job)();
    });
}

void RecorderPool::Submit(const std::function<void()>& job) {
  if (!queue_.Push(job)) job();
}

void RecorderPool::Stop() {
  stopping_ = true;
  queue_.Close();
  threads_.clear();
}

}  // namespace warpsmith
