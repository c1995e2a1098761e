// Builds a page of a run's evaluations, by the same rules for every store. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "schema/client.h"

namespace warpsmith {

// A store passes the evaluations in order, from the request's `first` on.
class EvaluationPager {
 public:
  explicit EvaluationPager(const GetRunEvaluations& request);

  // Returns the most evaluations that the page covers, including the deleted ones.
  [[nodiscard]] uint32_t capacity() const { return capacity_; }
  [[nodiscard]] bool empty() const { return page_.next == first_; }
  // An empty page is never full, so that a reader always advances.
  [[nodiscard]] bool full() const;
  [[nodiscard]] bool HasTask(const TaskId& task) const { return tasks_.contains(task); }

  // `judged.task` is used only if the page does not have the point's task yet.
  void Add(EvaluationPoint point, JudgedCandidate judged);
  // Counts an evaluation whose steps retention has deleted.
  void SkipDeleted();
  // `known` is the number of evaluations that the store has found from `first` on.
  [[nodiscard]] RunEvaluations Take(size_t known);

 private:
  uint64_t first_;
  uint32_t capacity_;
  size_t bytes_ = 0;
  RunEvaluations page_;
  std::map<TaskId, Task> tasks_;
};

}  // namespace warpsmith
