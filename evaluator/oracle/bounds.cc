#include "evaluator/oracle/bounds.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <iterator>

#include "common/base/random.h"
#include "common/model/tensors/precision.h"
#include "common/suite/expression.h"
#include "common/suite/index_kinds.h"
#include "common/suite/task_shapes.h"
#include "devices/device/buffer_content.h"
#include "evaluator/oracle/distinct_indices.h"
#include "evaluator/oracle/guesses.h"
#include "evaluator/oracle/operator_observer.h"
#include "evaluator/oracle/reference_slices.h"
#include "evaluator/oracle/tolerances.h"
#include "evaluator/oracle/torch_cache.h"
#include "evaluator/oracle/torch_memory.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {

uint32_t CaseNumber(const Dims& dims) {
  uint64_t number = 0;
  for (const auto& [name, size] : dims) number = MixSeed({number, static_cast<uint64_t>(size)});
  return static_cast<uint32_t>(number);
}

Status DrawInput(OracleDevice& device, const OracleBuffer& buffer, const Values& inputs,
                 const Task& task, const Dims& dims, std::span<const BufferSpec> buffers,
                 size_t input, uint64_t seed, const Pattern& pattern, uint32_t poison) {
  ASSIGN_OR_RETURN(const InputSpec spec, InputFor(task.inputs[input], dims));
  const Init& init = spec.init;
  Content content{.dtype = spec.dtype,
                  .elements = ElementsOf(buffers[input]),
                  .init = DistributionOf(task, buffers, input, spec, pattern),
                  .seed = seed,
                  .case_number = CaseNumber(dims),
                  .tensor_number = static_cast<uint32_t>(input)};
  if (!buffers[input].shape.empty()) content.last_dim = buffers[input].shape.back();
  const int64_t distinct = DistinctCount(init.kind, buffers[input].shape);
  if (IsIndex(init.kind)) {
    ASSIGN_OR_RETURN(const int64_t bound, EvaluateExpression(init.bound, dims));
    if (bound < distinct && content.elements > 0)
      return Fail(ErrorCode::kInvalidInput, "task " + task.id.value() + ": input `" + spec.name +
                                                "`: its bound must be at least " +
                                                std::to_string(distinct));
    content.init.kind = InitKind::kIndex;
    content.bound = bound - distinct + 1;
  }
  if (pattern.how == Arrangement::kDrawnConstants && init.kind == InitKind::kConstant &&
      IsFloating(spec.dtype) && init.then.empty()) {
    const double other = init.value == 0 ? 0.5 : init.value / 2;
    content.init = {.kind = InitKind::kUniform,
                    .low = std::min(init.value, other),
                    .high = std::max(init.value, other)};
  }
  RETURN_IF_ERROR(device.Fill(buffer, content));
  if (!buffers[input].strides.empty()) {
    // The device drew the elements contiguously at the start of the buffer.
    const TensorView drawn[] = {{buffer.data, spec.dtype, buffers[input].shape}};
    const Values dense = CloneOf(ViewOf(drawn, device.facts().kind, device.facts().index), 0);
    RETURN_IF_ERROR(device.PoisonInside(buffer, poison));
    CopyInto(inputs, input, dense, 0);
  }
  if (distinct > 1) RETURN_IF_ERROR(MakeDistinct(inputs, input, distinct, seed));
  return MakeOfDrawn(task, input, inputs, dims, seed);
}

DrawnInputs::~DrawnInputs() {
  for (const OracleBuffer& buffer : held_) device_.Release(buffer);
}

Status DrawnInputs::Allocate() {
  device_.RetireLent();  // what is found out here holds for all candidates to come
  for (size_t i = 0; i < task_.inputs.size(); ++i) {
    ASSIGN_OR_RETURN(
        OracleBuffer buffer,
        AllocateBuffer(device_, BytesOf(buffers_[i]), Access::kReadOnly, Placement::kAligned256));
    views_.push_back(ViewOfBuffer(buffer.data, buffers_[i]));
    held_.push_back(buffer);
  }
  values_ = ViewOf(views_, device_.facts().kind, device_.facts().index);
  return {};
}

Status DrawnInputs::Refill(size_t input, uint64_t seed, const Pattern& pattern) {
  if (BytesOf(buffers_[input]) == 0) return {};
  return DrawInput(device_, held_[input], values_, task_, dims_, buffers_, input, seed, pattern,
                   PoisonWord(PoisonKind::kNotANumber, buffers_[input].dtype, 0));
}

Result<uint64_t> DrawnInputs::Digest(size_t input) const {
  if (BytesOf(buffers_[input]) == 0) return 0;
  return device_.Digest(held_[input]);
}

Status DrawnInputs::Fill(uint64_t seed, const Pattern& pattern) {
  for (size_t i = 0; i < held_.size(); ++i) RETURN_IF_ERROR(Refill(i, seed, pattern));
  return Arrange(values_, task_, dims_, buffers_, pattern, seed);
}

namespace {

// The operators of a reference that can round their operands to TF32.
struct Products {
  bool any = false;
  bool float32_in_cudnn = false;  // PyTorch's default gives these TF32 on a GPU.
};

Products ProductsOf(const std::function<void()>& run) {
  constexpr auto kMatrixProducts = std::to_array<std::string_view>(
      {"addbmm", "addmm", "baddbmm", "bmm", "matmul", "mm", "scaled_dot_product_attention"});
  constexpr auto kCudnnOperators =
      std::to_array<std::string_view>({"convolution", "gru", "lstm", "rnn_relu", "rnn_tanh"});
  Products found;
  ObserveOperators(run, [&](std::string_view name, std::span<const c10::IValue> arguments) {
    const bool in_cudnn = std::ranges::count(kCudnnOperators, name) > 0;
    found.any = found.any || in_cudnn || std::ranges::count(kMatrixProducts, name) > 0;
    if (in_cudnn && arguments.front().toTensor().scalar_type() == at::kFloat)
      found.float32_in_cudnn = true;
  });
  return found;
}

// Returns whether one draw samples PyTorch's errors well: the case is large, each output has many
// elements, and no single random number can scale them all. Each output must be compared by value,
// because only those bounds can follow PyTorch's error on a later draw (case_judge.cc).
bool MayUseFewDraws(const Task& task, std::span<const BufferSpec> buffers,
                    const DeviceFacts& device) {
  constexpr int64_t kManyElements = 4096;
  for (size_t i = 0; i < buffers.size(); ++i) {
    const int64_t elements = ElementsOf(buffers[i]);
    if (i < task.inputs.size() ? elements == 1 : elements < kManyElements) return false;
  }
  const auto by_value = [](const OutputSpec& spec) { return spec.compare == CompareKind::kValue; };
  return std::ranges::all_of(task.outputs, by_value) && IsLargeCase(buffers, device);
}

// The factors are far below those by which the bounds exceed PyTorch's errors.
bool DrawsAgree(const Deviation& a, const Deviation& b) {
  const auto within = [](double factor, double x, double y) {
    return x <= factor * y && y <= factor * x;
  };
  return a.finite && b.finite && within(1.25, a.exact_rms, b.exact_rms) &&
         within(1.25, a.errors.rms(), b.errors.rms()) &&
         within(2.5, a.errors.max_abs, b.errors.max_abs);
}

// One content after the other, and what the strict baseline makes of each.
struct Measuring {
  const Task& task;
  const Dims& dims;
  Pattern pattern;
  const Reference& reference;
  OracleDevice& device;
  std::optional<Slicing> slicing = {};  // The first round chooses one if none is given.
  std::vector<BufferSpec> buffers = {};
  CaseBounds bounds = {};
  std::vector<StripeMeter> stripes = {};
  std::vector<ErrorStats> tf32_errors = {}, unperturbed_errors = {};
  std::function<void()> begins_round = {};

  // Errors per stripe are costly and rarely needed, so a draw may leave them out.
  bool needs_stripe_errors = false;
  bool has_nan = false;  // An output that may hold no NaN had one.
  std::vector<bool> adds_stripe_errors = {}, lacks_stripe_errors = {};

  // One error is added to what an output is held to.
  void Add(const Values& got, const Values& exact, size_t output, const Deviation& deviation) {
    bounds.errors[output].Merge(deviation.errors);
    if (adds_stripe_errors[output]) stripes[output].AddErrors(got, exact, output);
  }

  Result<std::vector<Deviation>> DeviationsOf(const Values& got, const Values& exact) const {
    std::vector<Deviation> deviations;
    for (size_t i = 0; i < task.outputs.size(); ++i) {
      ASSIGN_OR_RETURN(const Deviation deviation, DeviationOf(got, exact, i, device));
      deviations.push_back(deviation);
    }
    return deviations;
  }

  // False: the reference leaves its own tolerance. By bits or places alone nothing can be said.
  Result<bool> Keeps(const Values& got, const Values& exact, size_t output,
                     const Deviation& deviation) const {
    const OutputSpec& spec = task.outputs[output];
    if (spec.compare == CompareKind::kExact || spec.compare == CompareKind::kIndexByValue)
      return true;
    const ElementRule rule = MakeRule(spec, deviation.exact_rms, ErrorStats{});
    // The last condition excludes a result of zeros.
    if (spec.compare == CompareKind::kValue && deviation.finite &&
        deviation.errors.max_abs <= rule.atol && deviation.errors.rms() < deviation.exact_rms / 2)
      return true;
    return Passes({.spec = &spec,
                   .timed_case = {},
                   .rule = rule,
                   .expected = &exact,
                   .got = &got,
                   .expected_index = output,
                   .got_index = output,
                   .device = &device});
  }

  // kInvalidInput, when `demanding`: this content asks too much of the reference.
  Status Measure(uint64_t rounds, bool demanding) {
    try {
      RETURN_IF_ERROR(MeasureRounds(rounds, demanding));
      for (size_t i = 0; i < task.outputs.size(); ++i) {
        if (!bounds.local[i] || !lacks_stripe_errors[i]) continue;
        needs_stripe_errors = true;
        return MeasureRounds(rounds, demanding);
      }
      return {};
    } catch (const std::exception& exception) {
      return Wrap(FromException(exception), "measuring the baseline's errors");
    }
  }

  // Returns whether the reference is well behaved, or why the device could not tell.
  Result<bool> IsWellBehaved(uint64_t rounds) {
    const Status measured = Measure(rounds, true);
    if (measured || measured.error().code == ErrorCode::kInvalidInput) return measured.has_value();
    return tl::unexpected(measured.error());
  }

  Result<Values> RunStrict(const DrawnInputs& inputs, bool first) {
    RETURN_IF_ERROR(device.Synchronize());
    TorchPeak peak(device.facts());
    const auto began = std::chrono::steady_clock::now();
    ASSIGN_OR_RETURN(Values strict, reference.Run(dims, inputs.views(), buffers));
    RETURN_IF_ERROR(device.Synchronize());
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
    // The first call also makes the library ready.
    bounds.baseline_us = first ? took.count() : std::min(bounds.baseline_us, took.count());
    bounds.peaks.native_bytes = peak.Added();
    return strict;
  }

  Result<Values> RunExact(const DrawnInputs& inputs, const Nudge& nudge = {}) {
    TorchPeak peak(device.facts());
    auto exact = reference.RunExact(dims, inputs.views(), buffers, nudge, bounds.slicing);
    bounds.peaks.fp64_bytes = peak.Added();
    return exact;
  }

  Products ProductsOn(const DrawnInputs& inputs) const {
    return ProductsOf([&] { (void)reference.Run(dims, inputs.views(), buffers); });
  }

  bool OnGpu() const { return device.facts().kind == DeviceKind::kCuda; }

  // A candidate gets TF32's tolerance wherever its library steps and the baselines may use TF32.
  bool AllowsTf32(const DrawnInputs& inputs) const {
    const Precision precision = CandidatePrecision(task);
    if (precision == Precision::kTf32) return ProductsOn(inputs).any;
    return precision == Precision::kPytorch && OnGpu() && ProductsOn(inputs).float32_in_cudnn;
  }

  // Returns eager PyTorch's result with TF32. A CPU has none, so it truncates the inputs.
  Result<Values> RunWithTf32(const DrawnInputs& inputs) {
    constexpr double kTf32Epsilon = 0x1p-10;
    if (!OnGpu()) return RunExact(inputs, {.share = kTf32Epsilon, .truncates = true});
    ASSIGN_OR_RETURN(const BoundReference eager, reference.Bind(dims, inputs.views()));
    return eager.Run();
  }

  // A tolerance that is relative to the result does not cover TF32's error where the terms cancel,
  // as in a row of small results or before a normalization.
  Status AddTf32Errors(const DrawnInputs& inputs, const Values& exact) {
    ASSIGN_OR_RETURN(const Values rounded, RunWithTf32(inputs));
    ASSIGN_OR_RETURN(const std::vector<Deviation> deviations, DeviationsOf(rounded, exact));
    if (OnGpu() && IsOffset(pattern.how)) RETURN_IF_ERROR(Admit(rounded, exact, deviations, true));
    for (size_t i = 0; i < task.outputs.size(); ++i) {
      if (task.outputs[i].compare != CompareKind::kValue) continue;
      tf32_errors[i].Merge(deviations[i].errors);
      if (adds_stripe_errors[i]) stripes[i].AddErrors(rounded, exact, i);
    }
    return {};
  }

  // Takes the larger of each two errors, because a mean over both kinds of run would shrink one.
  void WidenTo(std::span<const ErrorStats> others) {
    for (size_t i = 0; i < others.size(); ++i) {
      if (others[i].elements == 0) continue;
      ErrorStats& errors = bounds.errors[i];
      const double rms = std::max(errors.rms(), others[i].rms());
      errors.sum_squares = rms * rms * static_cast<double>(errors.elements);
      errors.max_abs = std::max(errors.max_abs, others[i].max_abs);
    }
  }

  // TF32 may leave one draw's product exact, and it also affects operators that are no product.
  Result<bool> EagerIsStrict(const DrawnInputs& inputs) const {
    if (task.precision == Precision::kFull) return true;
    if (task.python_reference || ProductsOn(inputs).any) return false;
    ASSIGN_OR_RETURN(const Values strict, reference.Run(dims, inputs.views(), buffers));
    ASSIGN_OR_RETURN(const BoundReference eager, reference.Bind(dims, inputs.views()));
    ASSIGN_OR_RETURN(const Values got, eager.Run());
    for (size_t i = 0; i < got.size(); ++i)
      if (!at::equal(BitsOf(TensorOf(got, i)), BitsOf(TensorOf(strict, i)))) return false;
    return true;
  }

  // Adds the sizes of one draw's stripes, and decides whether their errors are worth measuring.
  void AddStripeSizes(const Values& exact, uint64_t rounds) {
    for (size_t i = 0; i < task.outputs.size(); ++i) {
      if (!HasDefaultAtol(i)) continue;
      stripes[i].AddSizes(exact, i);
      adds_stripe_errors[i] =
          needs_stripe_errors || stripes[i].MayNeedTolerance(ToleratedOutput(task, bounds, i).rtol,
                                                             static_cast<int64_t>(rounds));
      if (!adds_stripe_errors[i]) lacks_stripe_errors[i] = true;
    }
  }

  Status MeasureRounds(uint64_t rounds, bool demanding) {
    ASSIGN_OR_RETURN(buffers, TaskBuffers(task, dims));
    DrawnInputs inputs(device, task, dims, buffers);
    RETURN_IF_ERROR(inputs.Allocate());
    const uint32_t runs = std::max(RunsOf(task, buffers, pattern.how), 1u);
    rounds = std::max<uint64_t>(rounds, runs);
    const size_t outputs = task.outputs.size();
    bounds = {.errors = std::vector<ErrorStats>(outputs)};
    tf32_errors = unperturbed_errors = bounds.errors;
    stripes.assign(outputs, {});
    adds_stripe_errors = lacks_stripe_errors = std::vector<bool>(outputs);
    const bool may_end_early = runs == 1 && MayUseFewDraws(task, buffers, device.facts());
    const bool caps_tolerances = task.problem && pattern.how == Arrangement::kAsDrawn;
    std::vector<double> means(outputs);
    std::vector<std::vector<Deviation>> draws;
    for (bool settled = false; draws.size() < rounds && !settled;) {
      if (begins_round) begins_round();
      const uint64_t round = draws.size(), seed = MixSeed({0xB0D5, round});
      const auto run = static_cast<uint32_t>(round % runs);
      RETURN_IF_ERROR(inputs.Fill(runs == 1 ? seed : SeedOfRun(seed, run, runs), pattern));
      RETURN_IF_ERROR(device.Synchronize());
      if (round == 0) bounds.tf32 = AllowsTf32(inputs);
      ASSIGN_OR_RETURN(Values strict, RunStrict(inputs, round == 0));
      if (!slicing)
        slicing = ChooseSlicing(task, reference, {dims, inputs.views(), buffers}, strict,
                                SlicesWanted(buffers, bounds.peaks.native_bytes, device.facts()),
                                device.facts());
      bounds.slicing = *slicing;
      ASSIGN_OR_RETURN(const Values exact, RunExact(inputs));
      ASSIGN_OR_RETURN(const std::vector<Deviation> drawn, DeviationsOf(strict, exact));
      for (size_t i = 0; i < outputs; ++i)
        has_nan = has_nan || (!drawn[i].finite && !task.outputs[i].equal_nan && HasNan(exact, i));
      for (size_t i = 0; i < outputs && caps_tolerances; ++i)
        if (task.outputs[i].atol) means[i] += SummaryOf(exact, i).mean;
      AddStripeSizes(exact, rounds);
      // A tolerance per stripe rests on far fewer elements, so it gets all draws.
      const bool confirms =
          may_end_early && round > 0 && std::ranges::count(adds_stripe_errors, true) == 0;
      settled = confirms && std::ranges::equal(drawn, draws.back(), DrawsAgree);
      bounds.few_draws = bounds.few_draws || settled || (confirms && demanding);
      draws.push_back(drawn);
      if (demanding) {
        RETURN_IF_ERROR(Demand(inputs, std::move(strict), exact, drawn, !confirms));
      } else {
        for (size_t i = 0; i < outputs; ++i) Add(strict, exact, i, drawn[i]);
      }
      strict = {};  // The next runs need its memory.
      if (bounds.tf32) RETURN_IF_ERROR(AddTf32Errors(inputs, exact));
    }
    WidenTo(unperturbed_errors);
    WidenTo(tf32_errors);
    // Only the task's own distribution is timed.
    if (!demanding) {
      ASSIGN_OR_RETURN(bounds.eager_is_strict, EagerIsStrict(inputs));
    }
    for (size_t i = 0; i < outputs; ++i) {
      double squares = 0;
      for (const auto& drawn : draws) squares += drawn[i].exact_rms * drawn[i].exact_rms;
      bounds.expected_rms.push_back(std::sqrt(squares / static_cast<double>(draws.size())));
      bounds.local.push_back(stripes[i].Tolerance(ToleratedOutput(task, bounds, i).rtol));
    }
    if (!caps_tolerances) return {};
    for (double& sum : means) sum /= static_cast<double>(draws.size());
    CapTolerances(task, means, bounds);
    return {};
  }

  // If `required`, the result must be within tolerance.
  Status Require(const Values& got, const Values& exact, std::span<const Deviation> deviations,
                 bool required) const {
    for (size_t i = 0; i < deviations.size(); ++i) {
      if (!required && task.outputs[i].compare == CompareKind::kValue) continue;
      ASSIGN_OR_RETURN(const bool keeps, Keeps(got, exact, i, deviations[i]));
      if (!keeps) return Unstable();
    }
    return {};
  }

  // Does the same, and adds the result's errors to the bounds.
  Status Admit(const Values& got, const Values& exact, std::span<const Deviation> deviations,
               bool required) {
    RETURN_IF_ERROR(Require(got, exact, deviations, required));
    for (size_t i = 0; i < deviations.size(); ++i) Add(got, exact, i, deviations[i]);
    return {};
  }

  static Status Unstable() {
    return Fail(ErrorCode::kInvalidInput, "the reference is numerically unstable");
  }

  // An offset makes every task ill-conditioned on purpose. There, perturbed inputs only widen the
  // bounds: they grow with the offset, and the error of a cancellation grows with its square. Drawn
  // constants are ordinary inputs, on which even eager PyTorch may exceed the tolerance.
  Status Demand(const DrawnInputs& inputs, Values strict, const Values& exact,
                std::span<const Deviation> deviations, bool perturbs) {
    if (!std::ranges::all_of(deviations, &Deviation::finite)) return Unstable();
    const bool ordinary = pattern.how == Arrangement::kDrawnConstants;
    const bool offset = IsOffset(pattern.how);
    if (!perturbs) {
      for (size_t i = 0; i < deviations.size(); ++i)
        unperturbed_errors[i].Merge(deviations[i].errors);
      return Require(strict, exact, deviations, !ordinary);
    }
    RETURN_IF_ERROR(Admit(strict, exact, deviations, !ordinary));
    if (ordinary) return {};
    strict = {};  // The next runs need its memory.
    for (const Nudge& nudge :
         {Nudge{offset ? SummingError() : RoundingError(), false}, Nudge{SummingError(), true}}) {
      ASSIGN_OR_RETURN(const Values off, RunExact(inputs, nudge));
      ASSIGN_OR_RETURN(const std::vector<Deviation> nudged, DeviationsOf(off, exact));
      RETURN_IF_ERROR(Admit(off, exact, nudged, !offset));
    }
    return {};
  }

  // A few of the last places, as a share of a number.
  double RoundingError() const {
    const bool wide = std::ranges::none_of(task.inputs, [](const InputSpec& input) {
      return IsFloating(input.dtype) && input.dtype != Dtype::kFloat64;
    });
    return wide ? 0x1p-50 : 0x1p-21;
  }

  // What a plain sum of a row may lose. Where small and large come in no order it is a rounding
  // error or two; where the large ones come first, the sum is far from its end for a long way, and
  // rounded there at each step.
  double SummingError() const {
    const Arrangement how = pattern.how;
    const bool any_axis = IsOffset(how) || how == Arrangement::kOtherAxis;
    if (!any_axis && how != Arrangement::kSorted && how != Arrangement::kStrided)
      return RoundingError();
    int64_t widest = 1;
    for (size_t i = 0; i < task.inputs.size(); ++i) {
      const std::vector<int64_t>& shape = buffers[i].shape;
      if (shape.empty() || ElementsOf(buffers[i]) == 0) continue;
      // A sum may run over the first dimension or over all others.
      widest = any_axis ? std::max({widest, shape[0], ElementsOf(buffers[i]) / shape[0]})
                        : std::max(widest, shape.back());
    }
    return RoundingError() * std::max(1.0, std::sqrt(static_cast<double>(widest)) / 8);
  }

  bool HasDefaultAtol(size_t output) const {
    const OutputSpec& spec = task.outputs[output];
    return spec.compare == CompareKind::kValue && IsFloating(spec.dtype) && !spec.atol;
  }
};

constexpr uint64_t kUnlistedRounds = 4;

// Returns whether the pattern may drive all outputs toward zero, as in a saturated sigmoid. A
// positive offset on uniform values only narrows their spread, and small results are then the point
// of it.
bool MaySaturate(const Task& task, Arrangement how) {
  const auto shifts = [](const InputSpec& input) {
    return input.init.kind == InitKind::kNormal && input.init.fan.empty();
  };
  return how == Arrangement::kNegativeOffset ||
         (how == Arrangement::kOffset && std::ranges::any_of(task.inputs, shifts));
}

// Applies the absolute tolerance of the task's own distribution to saturated outputs.
void KeepAbsoluteTolerance(const Task& task, const CaseBounds& drawn, CaseBounds& bounds) {
  for (size_t i = 0; i < task.outputs.size(); ++i) {
    const double atol = MakeRule(ToleratedOutput(task, drawn, i), drawn.expected_rms[i], {}).atol;
    bounds.expected_rms[i] = std::max(bounds.expected_rms[i], drawn.expected_rms[i]);
    bounds.errors[i].max_abs = std::max(bounds.errors[i].max_abs, atol / kMaxFactor);
    bounds.local[i].reset();
  }
}

class Widener {
 public:
  Widener(const Task& task, const Dims& dims, const CaseBounds& drawn, const Reference& reference,
          OracleDevice& device)
      : task_(task), dims_(dims), drawn_(drawn), reference_(reference), device_(device) {}

  // Returns the pattern at the largest usable scale. If some input must keep its range, as a
  // logarithm's argument must, the others are widened without it.
  Result<std::optional<PatternCheck>> Widest(Arrangement how, InputSet inputs) {
    // A kernel must be safe already for the exponents of the task's own distribution.
    ASSIGN_OR_RETURN(const double drawn_exponent, ExponentOn({}));
    max_exponent_ = std::max(kSafeExponent, drawn_exponent);
    ASSIGN_OR_RETURN(std::optional<PatternCheck> best, Largest(how, inputs));
    if (best || inputs.count() == 1) return best;
    for (size_t input = 0; input < inputs.size(); ++input) {
      if (!inputs[input]) continue;
      InputSet more = best ? best->pattern.widened : InputSet();
      if (more.set(input) == inputs) continue;
      ASSIGN_OR_RETURN(auto check, Largest(how, more));
      if (check) best = std::move(check);
    }
    return best;
  }

 private:
  Result<std::optional<PatternCheck>> Largest(Arrangement how, InputSet inputs) const {
    constexpr uint64_t kRounds = 2;
    for (const double scale : {32, 8, 4, 2, 1}) {
      if (scale == 1 && how == Arrangement::kWide) break;
      Measuring measuring{task_,      dims_,   {.how = how, .widened = inputs, .scale = scale},
                          reference_, device_, drawn_.slicing};
      ASSIGN_OR_RETURN(const double exponent, ExponentOn(measuring.pattern));
      if (exponent > max_exponent_) continue;
      ASSIGN_OR_RETURN(const bool well_behaved, measuring.IsWellBehaved(kRounds));
      if (!well_behaved) continue;
      for (const double rms : measuring.bounds.expected_rms)
        measuring.bounds.widened_atol.push_back(kWidenedRtol * rms);
      KeepAbsoluteTolerance(task_, drawn_, measuring.bounds);
      return PatternCheck{measuring.pattern, 1, std::move(measuring.bounds)};
    }
    return std::nullopt;
  }

  Result<double> ExponentOn(const Pattern& pattern) const {
    ASSIGN_OR_RETURN(const std::vector<BufferSpec> buffers, TaskBuffers(task_, dims_));
    DrawnInputs inputs(device_, task_, dims_, buffers);
    RETURN_IF_ERROR(inputs.Allocate());
    RETURN_IF_ERROR(inputs.Fill(CaseNumber(dims_), pattern));
    RETURN_IF_ERROR(device_.Synchronize());
    return LargestExponent([&] { (void)reference_.Run(dims_, inputs.views(), buffers); });
  }

  const Task& task_;
  const Dims& dims_;
  const CaseBounds& drawn_;
  const Reference& reference_;
  OracleDevice& device_;
  double max_exponent_ = 0;
};

}  // namespace

Result<CaseBounds> MeasureBounds(const Task& task, size_t case_index, const Reference& reference,
                                 OracleDevice& device, std::function<void()> begins_round) {
  Measuring measuring{
      task, CasesOf(task, device.facts().kind)[case_index].dims, {}, reference, device};
  measuring.begins_round = std::move(begins_round);
  RETURN_IF_ERROR(measuring.Measure(kBoundSeeds, false));
  return std::move(measuring.bounds);
}

Result<std::optional<CaseBounds>> MeasureUnlistedBounds(const Task& task, const Dims& dims,
                                                        const Reference& reference,
                                                        OracleDevice& device) {
  Measuring measuring{task, dims, {}, reference, device};
  ASSIGN_OR_RETURN(const bool well_behaved, measuring.IsWellBehaved(kUnlistedRounds));
  if (!well_behaved) return std::nullopt;
  return std::move(measuring.bounds);
}

Result<std::optional<CaseBounds>> MeasureThinBounds(const Task& task, const Dims& dims,
                                                    const Reference& reference,
                                                    OracleDevice& device) {
  // A thin case may have many more threads than elements, so its time limit has a lower bound.
  constexpr double kLeastBaselineUs = 20'000;
  Measuring measuring{task, dims, {}, reference, device};
  if (const Status measured = measuring.Measure(2, false); !measured) {
    if (measured.error().code == ErrorCode::kInvalidInput) return std::nullopt;
    return tl::unexpected(measured.error());
  }
  if (measuring.has_nan) return std::nullopt;
  measuring.bounds.few_draws = true;
  measuring.bounds.baseline_us = std::max(measuring.bounds.baseline_us, kLeastBaselineUs);
  return std::move(measuring.bounds);
}

bool HasPattern(const Task& task, const Reference& reference, const Dims& dims, Arrangement how,
                const DeviceFacts& device) {
  if (IsWidening(how)) return WidenableInputs(task, reference).any();
  // Orders along every axis take one run per axis, so only the tasks that need them pay for them.
  if (how == Arrangement::kOtherAxis && !reference.operators().ranks_or_scans) return false;
  const auto buffers = TaskBuffers(task, dims);
  if (!buffers) return false;
  const bool mixed = reference.operators().elementwise && IsLargeCase(*buffers, device) &&
                     RunsOf(task, *buffers, Arrangement::kMixedRows) > 0;
  if (how == Arrangement::kMixedRows) return mixed;
  return !(mixed && MixedRowsCover(task, *buffers, how)) && RunsOf(task, *buffers, how) > 0;
}

Result<std::optional<PatternCheck>> MeasurePattern(const Task& task, const Dims& dims,
                                                   Arrangement how, const CaseBounds& drawn,
                                                   const Reference& reference,
                                                   OracleDevice& device) {
  if (!HasPattern(task, reference, dims, how, device.facts())) return std::nullopt;
  if (IsWidening(how))
    return Widener(task, dims, drawn, reference, device)
        .Widest(how, WidenableInputs(task, reference));
  ASSIGN_OR_RETURN(const std::vector<BufferSpec> buffers, TaskBuffers(task, dims));
  for (const double offset : OffsetsOf(task, buffers, how)) {
    Measuring measuring{task, dims, {how, offset}, reference, device, drawn.slicing};
    ASSIGN_OR_RETURN(const bool well_behaved, measuring.IsWellBehaved(kUnlistedRounds));
    if (!well_behaved) continue;
    for (size_t output = 0; output < task.outputs.size(); ++output) {
      const double before = drawn.expected_rms[output];
      measuring.bounds.atol_factor.push_back(
          before > 0 ? std::max(1.0, measuring.bounds.expected_rms[output] / before) : 1);
    }
    if (MaySaturate(task, how)) KeepAbsoluteTolerance(task, drawn, measuring.bounds);
    measuring.bounds.has_offset = IsOffset(how);
    return PatternCheck{measuring.pattern, RunsOf(task, buffers, how), std::move(measuring.bounds)};
  }
  return std::nullopt;
}

}  // namespace warpsmith
