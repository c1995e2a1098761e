// What a candidate is timed against: the reference, run in one of several ways. Verdicts and scores
// are relative to eager PyTorch alone; the others are timed beside it when a candidate is
// confirmed, or when its job names them. Thread-compatible: the oracle's one thread.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"
#include "evaluator/oracle/reference.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

// One case, on every set of buffers that a block of runs has.
struct BaselineCase {
  const Task& task;
  const Case& timed_case;
  const Reference& reference;
  std::span<const BufferSpec> buffers;  // the task's inputs, then its outputs
  std::vector<std::span<const TensorView>>
      inputs;  // one entry a set; valid as long as the baseline
};

// A case made ready.
class Baseline {
 public:
  virtual ~Baseline() = default;
  // What it updates in place has the set's content again. Not to be timed.
  virtual void Renew(size_t set) = 0;
  // Once renewed. Has the device run it on a set, and waits for nothing. The next run on the same
  // set may write where these outputs lie.
  virtual Result<Values> Run(size_t set) = 0;
  // If so, Run waits for another process, which python_reference.h times.
  virtual bool runs_in_python() const { return false; }
  Result<Values> RunAnew(size_t set) {
    Renew(set);
    return Run(set);
  }
};

// One way to run references.
class BaselineKind {
 public:
  virtual ~BaselineKind() = default;
  virtual std::string name() const = 0;  // as in Measurement::baseline
  // Returns whether a confirmation times this baseline although its request does not name it.
  virtual bool is_default() const { return true; }
  // An error's message says what there is to do about it.
  virtual Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) = 0;
};

struct BaselineKinds {
  std::unique_ptr<BaselineKind> eager;  // what verdicts and scores are relative to
  std::vector<std::unique_ptr<BaselineKind>> others;
  // Each of a candidate's runs is charged this call's time (empty_call.h). It is null on a GPU.
  std::unique_ptr<BaselineKind> empty_call = nullptr;
};

// Each operation as it is written.
std::unique_ptr<BaselineKind> EagerBaseline();

}  // namespace warpsmith
