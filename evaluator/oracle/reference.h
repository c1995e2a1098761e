// A task's reference: TorchScript text, compiled once and called on buffers. What it computes is
// the truth (in fp64, or its own dtypes without TF32) and, bound, the baseline (as eager PyTorch
// would, at the task's precision). Calls are eager: no profiling, no fusion. Thread-compatible: the
// oracle's one thread.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

// libtorch's settings for an oracle: `threads` for one operation, one operation at a time. Once,
// before anything else here.
void ConfigureTorch(int threads);

// A scalar as the task's kernels get it: rounded to its own type.
double Rounded(double value, Dtype dtype);

// From now on the process's matrix products and convolutions round float32 as `precision` says.
void KeepPrecision(Precision precision);

// A reference with its arguments, ready to be called again and again: the eager baseline.
class BoundReference {
 public:
  // What the reference updates in place has the inputs' content again, as it must before each run.
  void Renew() const;
  // The outputs, in order. kInvalidInput: the reference failed, with its own words; kExhausted: the
  // device's memory.
  Result<Values> Run() const;
  [[nodiscard]] bool runs_in_python() const;

 private:
  friend class Reference;
  struct Impl;
  std::shared_ptr<const Impl> impl_;
};

// What inputs are off by.
struct Nudge {
  double share = 0;        // of each element
  bool rises = false;      // all of them up, which no sum averages out; else up, down or not at all
  bool truncates = false;  // The mantissa loses its bits below `share`, a power of two.
};

// Says how an fp64 run is divided (reference_slices.h).
struct Slicing {
  std::string extent;  // Each tensor is cut along its first axis with this size expression.
  int64_t count = 1;
};

// These facts decide which checks a task gets. They come from the operators in the TorchScript
// graphs of `reference` and `reference64`, so variable names and comments have no effect.
struct ReferenceOperators {
  bool elementwise = true;  // An output element depends on one element of each input.
  bool ranks_or_scans = false;
  bool uses_indices = false;
  bool has_softmax = false;
  // An operator may assert that a floating-point value lies in a range. A cast to an integer
  // counts, because its result may become an index. So does a Python reference, which has no graph.
  bool may_assert_range = false;
  bool may_be_unspecified = false;  // See unspecified_values.h.
};

// Input `input` of the task was drawn anew: what its `then` makes of the numbers takes their place.
// kInvalidInput: `then` fails, or gives another shape.
Status MakeOfDrawn(const Task& task, size_t input, const Values& inputs, const Dims& dims,
                   uint64_t seed);

class Reference {
 public:
  // kInvalidInput names the task and says what the compiler said, or which parameter is nothing of
  // the task's.
  static Result<Reference> Compile(const Task& task, DeviceKind kind, int device_index);

  [[nodiscard]] const ReferenceOperators& operators() const;

  // Inputs are views in the order of the task's. The views stay valid as long as the bound call.
  // It computes the task's `constants`, which the bound call then reuses.
  Result<BoundReference> Bind(const Dims& dims, std::span<const TensorView> inputs) const;

  // One call, its outputs checked: number, dtypes, shapes, dense memory of their own. `buffers` are
  // the task's inputs, then its outputs, for these dims. At full precision, whatever the task says:
  // error bounds are taken from it, and values that must be met exactly.
  Result<Values> Run(const Dims& dims, std::span<const TensorView> inputs,
                     std::span<const BufferSpec> buffers) const;
  // In fp64: floating inputs are cast, or `reference64` is called with them. Values that the
  // output's dtype cannot hold are infinite. Quantized outputs are not rounded.
  // Nudged, floating inputs are off a little, as if they had been rounded on the way.
  Result<Values> RunExact(const Dims& dims, std::span<const TensorView> inputs,
                          std::span<const BufferSpec> buffers, const Nudge& nudge = {},
                          const Slicing& slicing = {}) const;
  // Evaluates the `index_into` expressions in the task's own dtypes. The result has one entry per
  // output, and is empty if the task has no such expression.
  [[nodiscard]] Result<Values> RunIntermediates(const Dims& dims,
                                                std::span<const TensorView> inputs) const;

 private:
  struct Impl;
  std::shared_ptr<const Impl> impl_;
};

}  // namespace warpsmith
