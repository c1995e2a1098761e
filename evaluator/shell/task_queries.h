// Answers the queries about a task that need no device slot: Inductor's code and the generator's
// kernel. Each takes seconds in a Python process, so one thread answers them and caches the
// answers.
#pragma once

#include <filesystem>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "common/runtime/bounded_queue.h"
#include "evaluator/evaluator.h"
#include "evaluator/shell/lru_cache.h"

namespace warpsmith {

// Thread-safe.
class TaskQueries {
 public:
  struct Options {
    std::filesystem::path oracle;  // This is warpsmith-oracle, which describes a task to Inductor.
    std::vector<int> cores;        // Inductor may use any core if this is empty.
    std::function<GenerateKernel()> open_generator;
    std::filesystem::path own_locks = {};  // See DeviceLockStem.
  };
  struct Query {
    TaskQuery kind = TaskQuery::kNone;
    SharedTask task;
    DeviceFacts device;
    // It is called once, also if the object is destroyed first. The outcome is `correct` if there
    // is an answer, and `rejected` if the task has none.
    std::function<void(Outcome, std::string answer)> done;
  };

  explicit TaskQueries(Options options);
  ~TaskQueries();
  TaskQueries(const TaskQueries&) = delete;
  TaskQueries& operator=(const TaskQueries&) = delete;

  void Submit(Query query);

 private:
  void Serve(const std::stop_token& stop);
  [[nodiscard]] Result<std::string> Answer(const Query& query, const std::stop_token& stop);
  [[nodiscard]] Result<std::string> InductorCode(const Query& query,
                                                 const std::stop_token& stop) const;

  const Options options_;
  LruCache<std::string> answers_;
  GenerateKernel generate_;
  BoundedQueue<Query> queue_;
  std::jthread thread_;
};

}  // namespace warpsmith
