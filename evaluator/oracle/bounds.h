// Content of cases and the error bounds that a strict baseline sets for them.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"
#include "devices/device/oracle_device.h"
#include "evaluator/judgement/device_memory.h"
#include "evaluator/judgement/verdict.h"
#include "evaluator/oracle/arrangement.h"
#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/reference.h"

namespace warpsmith {

constexpr int kBoundSeeds = 8;
// Widening patterns look for missing operations, and signed terms cancel. This tolerance admits
// TF32 products and the tanh approximation of GELU there.
constexpr double kWidenedRtol = 2e-2;

// A number for a case that follows from its dims alone: what is drawn for it does not depend on
// what other cases the task has.
uint32_t CaseNumber(const Dims& dims);

// Fills `buffer`, which holds input number `input` of `inputs`, from that input's distribution.
// `buffers` are the task's for these dims. With kDrawnConstants, a floating-point constant c
// becomes uniform between c / 2 and c, or in [0, 0.5) if c is 0. Variances and probabilities thus
// stay valid. The gaps of a strided input are filled with the word `poison`.
[[nodiscard]] Status DrawInput(OracleDevice& device, const OracleBuffer& buffer,
                               const Values& inputs, const Task& task, const Dims& dims,
                               std::span<const BufferSpec> buffers, size_t input, uint64_t seed,
                               const Pattern& pattern, uint32_t poison);

// One set of a case's inputs, filled: released when it goes out of scope.
class DrawnInputs {
 public:
  DrawnInputs(OracleDevice& device, const Task& task, const Dims& dims,
              std::span<const BufferSpec> buffers)
      : device_(device), task_(task), dims_(dims), buffers_(buffers.begin(), buffers.end()) {}
  DrawnInputs(const DrawnInputs&) = delete;
  DrawnInputs& operator=(const DrawnInputs&) = delete;
  ~DrawnInputs();

  Status Allocate();
  Status Fill(uint64_t seed, const Pattern& pattern = {});
  // Another content for one input alone.
  Status Refill(size_t input, uint64_t seed, const Pattern& pattern = {});
  Result<uint64_t> Digest(size_t input) const;
  const std::vector<TensorView>& views() const { return views_; }

 private:
  OracleDevice& device_;
  const Task& task_;
  const Dims& dims_;
  std::vector<BufferSpec> buffers_;
  std::vector<OracleBuffer> held_;
  std::vector<TensorView> views_;
  Values values_;
};

// What a case's outputs are held to, one entry an output, from up to kBoundSeeds contents that
// depend on nothing but the case.
struct CaseBounds {
  std::vector<ErrorStats> errors;    // of the strict baseline, against fp64
  std::vector<double> expected_rms;  // of the exact values
  // Where a default atol would hide a part of the output.
  std::vector<std::optional<LocalTolerance>> local;
  double baseline_us = 0;  // wall time of one call, roughly
  // A widening pattern has one entry per output: the absolute tolerance that goes with
  // kWidenedRtol. Any other has none.
  std::vector<double> widened_atol;
  // A pattern that enlarges an output enlarges its explicit `atol` by this factor, and
  // CapTolerances shrinks it. It may be empty.
  std::vector<double> atol_factor;
  bool tf32 = false;  // The task allows TF32, and its reference has a product that could use it.
  // The inputs have an offset. A product can magnify it, so that rare draws exceed these bounds.
  bool has_offset = false;
  // A large case's measurement ends when two successive draws agree, and perturbs only its first
  // draw. PyTorch's error on the inputs of a failed output then counts too.
  bool few_draws = false;
  bool eager_is_strict = false;  // The eager baseline uses no TF32, so it gives the native result.
  Slicing slicing;               // Every fp64 run of the case uses it.
  ReferencePeaks peaks;
};
// `begins_round` is called before the reference runs on each new input data.
Result<CaseBounds> MeasureBounds(const Task& task, size_t case_index, const Reference& reference,
                                 OracleDevice& device, std::function<void()> begins_round = {});
// The same for dims that no case lists. Nothing: the reference is not defined there, or not so well
// behaved that an honest kernel could be held to the task's tolerance: eager PyTorch leaves it, or
// inputs off by a rounding error do. An error means that the device could not tell.
Result<std::optional<CaseBounds>> MeasureUnlistedBounds(const Task& task, const Dims& dims,
                                                        const Reference& reference,
                                                        OracleDevice& device);

// Returns bounds from two draws, or nothing if the reference is not defined at these
// dims. An error means that the device could not tell.
[[nodiscard]] Result<std::optional<CaseBounds>> MeasureThinBounds(const Task& task,
                                                                  const Dims& dims,
                                                                  const Reference& reference,
                                                                  OracleDevice& device);

// An input pattern on which candidates are verified.
struct PatternCheck {
  Pattern pattern;
  uint32_t runs = 1;  // This many runs cover all variants.
  CaseBounds bounds;
};
// Returns whether the case gets the pattern, which must change some input. A large case of an
// elementwise reference gets kMixedRows in place of the patterns that it covers.
[[nodiscard]] bool HasPattern(const Task& task, const Reference& reference, const Dims& dims,
                              Arrangement how, const DeviceFacts& device);
// Returns the pattern if the reference is well behaved on it, for a case whose bounds on the task's
// own distribution are `drawn`. A widening pattern has the largest scale at which no exponential
// can overflow. An error means that the device could not tell.
[[nodiscard]] Result<std::optional<PatternCheck>> MeasurePattern(const Task& task, const Dims& dims,
                                                                 Arrangement how,
                                                                 const CaseBounds& drawn,
                                                                 const Reference& reference,
                                                                 OracleDevice& device);

}  // namespace warpsmith
