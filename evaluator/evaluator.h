// What judges candidates, as a worker's shell and `warpsmith eval` see it. Real: child processes
// (evaluator/shell/process_evaluator.h). For learning and chaos tests: evaluator/simulated.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

struct EvaluationOrder {
  SharedTask task;
  std::string candidate;  // text
  Depth depth = Depth::kScreen;
  int device_index = 0;
  // To judge again as before: the seed of that evaluation, and what it failed on. 0: a fresh seed.
  uint64_t seed = 0;
  std::optional<Trial> failed_on = std::nullopt;
  bool profile = false;            // with the device's counters, where the candidate is correct
  bool compile_only = false;       // what compiles is `correct`, and nothing else is known of it
  std::vector<int64_t> look = {};  // a wrong output is shown from this element on
  std::vector<std::string> baselines = {};  // These are timed too; see PrepareBaseline.
  bool holdout = false;  // A screening also verifies and times the holdout cases.
  ExtraFigures extra = {};
  // If it is not 0, only this case is evaluated. The train and edge cases count from 1, in the
  // task's order. `correct` then says nothing about the other cases.
  uint32_t only_case = 0;
  TaskQuery query = TaskQuery::kNone;  // With a query, the candidate is ignored.
};

// Returns a task's generated kernel. kInvalidInput: the generator does not support the task.
using GenerateKernel = std::function<Result<std::string>(const SharedTask&, const DeviceFacts&)>;

class Evaluator {
 public:
  virtual ~Evaluator() = default;

  // The lanes it has, in the order of device_index.
  virtual std::vector<DeviceFacts> Devices() const = 0;

  // Judges one candidate. `done` is called exactly once, on a thread of the evaluator's, also when
  // the evaluator is destroyed before (Infrastructure kWorkerLost). Orders overlap: one compiles
  // while another runs; orders of one lane run in the order given. May be called from any thread.
  virtual void Submit(EvaluationOrder order, std::function<void(Evaluation)> done) = 0;

  // Builds the named baselines' packages for a task's timed cases unless they exist, while
  // evaluations go on. `done` is called at most once, on any thread. An error means that this
  // evaluator cannot time the baseline for any run; a reference that fails to compile is only
  // missing from the records. The holdout cases get packages only with `holdout`.
  virtual void PrepareBaseline(SharedTask /*task*/, int /*device_index*/,
                               const std::vector<std::string>& /*baselines*/, bool /*holdout*/,
                               const std::function<void(Status)>& done) {
    done({});
  }
};

}  // namespace warpsmith
