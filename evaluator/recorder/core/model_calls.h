// Turns the successive calls of a ModelNew into lists of steps that run on their own. Pure.
//
// Every run of a plan has new weights and poisoned temps. A later call therefore needs the steps of
// earlier calls that prepared its memory, such as a transposition of a weight. It never gets a step
// that depends on an earlier call's arguments, so a cached result is wrong. Only the first call's
// steps can become setup steps, because work that later calls repeat is not done once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "schema/plan.h"

namespace warpsmith {

struct ModelCall {
  // This is the buffer that holds each input in this call, or -1 for a weight. Two calls' buffers
  // for one input are equally large.
  std::vector<int32_t> arguments;
  std::vector<ResolvedLaunch> steps;
  std::vector<BufferView> results;
};

// Returns whether a step or a result of the call refers to one of its arguments.
[[nodiscard]] bool UsesArguments(ModelCall call);

class ModelCalls {
 public:
  // `buffers` must outlive this object, and there must be at least one call.
  ModelCalls(std::span<const BufferSpec> buffers, std::vector<ModelCall> calls);

  [[nodiscard]] size_t size() const { return calls_.size(); }

  // Returns one call after the earlier steps that it needs, on the first call's arguments. An
  // earlier step that the call repeats is left out, so that it is timed only once. Those of the
  // first call have `setup` set.
  [[nodiscard]] ModelCall Alone(size_t call) const;

  // Returns whether a call can leave values in device memory for a later one.
  [[nodiscard]] bool KeepsDeviceState() const;

  // Returns the first `count` calls in sequence, all on the second call's arguments. A copy refills
  // each argument before each call. The last call's copies read the task's inputs. The source of
  // any other is buffer -1 at an offset that is the input's index, which the caller must replace.
  [[nodiscard]] ModelCall InSequence(size_t count) const;

 private:
  struct StepFacts {
    std::vector<int32_t> buffers;  // It refers to these buffers.
    std::vector<int32_t> written;  // It may write to these buffers.
    int32_t overwritten = -1;      // It replaces all of this buffer's content.
    bool writes_variable = false;  // It may write to a device variable.
    bool independent = false;      // It depends on no call's arguments.
    size_t shape = 0;  // Independent steps share this if they differ only in short-lived buffers.
  };

  StepFacts FactsOf(ResolvedLaunch& step) const;
  void FindLifetimes();
  void FindIndependentSteps();
  void FindRepeatedSteps();
  std::vector<ResolvedLaunch> Preparations(size_t call) const;
  const BufferSpec& Spec(int32_t buffer) const { return buffers_[static_cast<size_t>(buffer)]; }

  std::span<const BufferSpec> buffers_;
  std::vector<ModelCall> calls_;
  std::vector<std::vector<StepFacts>> facts_;  // There is one list per call.
  std::vector<bool> is_argument_;
  std::vector<bool> persists_;  // Several calls refer to this buffer, and it is no argument.
};

}  // namespace warpsmith
