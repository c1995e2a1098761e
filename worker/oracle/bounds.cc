#include "worker/oracle/bounds.h"

#include <algorithm>
#include <chrono>
#include <cmath>

#include "common/base/random.h"
#include "common/suite/expression.h"
#include "common/suite/task_shapes.h"

namespace warpsmith {

uint32_t CaseNumber(const Dims& dims) {
  uint64_t number = 0;
  for (const auto& [name, size] : dims) number = MixSeed({number, static_cast<uint64_t>(size)});
  return static_cast<uint32_t>(number);
}

Result<Content> ContentOf(const Task& task, const Dims& dims, std::span<const BufferSpec> buffers,
                          size_t input, uint64_t seed) {
  ASSIGN_OR_RETURN(const InputSpec spec, InputFor(task.inputs[input], dims));
  Content content{.dtype = spec.dtype,
                  .elements = ElementsOf(buffers[input]),
                  .init = spec.init,
                  .seed = seed,
                  .case_number = CaseNumber(dims),
                  .tensor_number = static_cast<uint32_t>(input)};
  if (!buffers[input].shape.empty()) content.last_dim = buffers[input].shape.back();
  if (spec.init.kind == InitKind::kIndex) {
    ASSIGN_OR_RETURN(content.bound, EvaluateExpression(spec.init.bound, dims));
    if (content.bound <= 0 && content.elements > 0)
      return Fail(ErrorCode::kInvalidInput, "task " + task.id.value() + ": input `" + spec.name +
                                                "`: its bound must be positive");
  }
  return content;
}

DrawnInputs::~DrawnInputs() {
  for (const OracleBuffer& buffer : held_) device_.Release(buffer);
}

Status DrawnInputs::Allocate() {
  device_.RetireLent();  // what is found out here holds for all candidates to come
  for (size_t i = 0; i < task_.inputs.size(); ++i) {
    ASSIGN_OR_RETURN(OracleBuffer buffer, device_.Allocate(BytesOf(buffers_[i]), Access::kReadOnly,
                                                           Placement::kAligned256));
    views_.push_back({buffer.data, buffers_[i].dtype, buffers_[i].shape});
    held_.push_back(buffer);
  }
  return {};
}

Status DrawnInputs::Refill(size_t input, uint64_t seed) {
  ASSIGN_OR_RETURN(const Content content, ContentOf(task_, dims_, buffers_, input, seed));
  RETURN_IF_ERROR(device_.Fill(held_[input], content));
  if (task_.inputs[input].init.then.empty()) return {};
  return MakeOfDrawn(task_, input, ViewOf(views_, device_.facts().kind, device_.facts().index));
}

Result<uint64_t> DrawnInputs::Digest(size_t input) const {
  if (BytesOf(buffers_[input]) == 0) return 0;
  return device_.Digest(held_[input]);
}

Status DrawnInputs::Fill(uint64_t seed) {
  for (size_t i = 0; i < held_.size(); ++i) RETURN_IF_ERROR(Refill(i, seed));
  return {};
}

namespace {

// One content after the other, and what the strict baseline makes of each.
struct Measuring {
  const Task& task;
  const Dims& dims;
  Arrangement how;
  const Reference& reference;
  OracleDevice& device;
  std::vector<BufferSpec> buffers = {};
  CaseBounds bounds = {};
  std::vector<StripeMeter> stripes = {};

  // One error is added to what an output is held to.
  Status Add(const Values& got, const Values& exact, size_t output) {
    ASSIGN_OR_RETURN(const ErrorStats stats, ErrorsOf(got, exact, output));
    bounds.errors[output].Merge(stats);
    if (HasDefaultAtol(output)) stripes[output].AddErrors(got, exact, output);
    return {};
  }

  // False: the reference leaves its own tolerance. By bits or places alone nothing can be said.
  Result<bool> Keeps(const Values& got, const Values& exact, size_t output) const {
    const OutputSpec& spec = task.outputs[output];
    if (spec.compare == CompareKind::kExact || spec.compare == CompareKind::kIndexByValue)
      return true;
    return Passes({.spec = &spec,
                   .timed_case = {},
                   .rule = MakeRule(spec, RmsOf(exact, output), ErrorStats{}),
                   .expected = &exact,
                   .got = &got,
                   .expected_index = output,
                   .got_index = output,
                   .device = &device});
  }

  // kInvalidInput, when `demanding`: this content asks too much of the reference.
  Status Measure(uint64_t rounds, bool demanding) {
    ASSIGN_OR_RETURN(buffers, TaskBuffers(task, dims));
    DrawnInputs inputs(device, task, dims, buffers);
    RETURN_IF_ERROR(inputs.Allocate());
    const Values values = ViewOf(inputs.views(), device.facts().kind, device.facts().index);
    bounds.errors.resize(task.outputs.size());
    std::vector<double> squares(task.outputs.size(), 0);
    stripes.resize(task.outputs.size());
    for (uint64_t round = 0; round < rounds; ++round) {
      RETURN_IF_ERROR(inputs.Fill(MixSeed({0xB0D5, round})));
      RETURN_IF_ERROR(Arrange(values, InputsFor(task, dims), how, MayTie(task), round));
      RETURN_IF_ERROR(device.Synchronize());
      const auto began = std::chrono::steady_clock::now();
      ASSIGN_OR_RETURN(const Values strict, reference.Run(dims, inputs.views(), buffers));
      RETURN_IF_ERROR(device.Synchronize());
      const std::chrono::duration<double, std::micro> took =
          std::chrono::steady_clock::now() - began;
      // The first call also makes the library ready.
      bounds.baseline_us = round == 0 ? took.count() : std::min(bounds.baseline_us, took.count());
      ASSIGN_OR_RETURN(const Values exact, reference.RunExact(dims, inputs.views(), buffers));
      for (size_t i = 0; i < bounds.errors.size(); ++i) {
        if (!demanding) RETURN_IF_ERROR(Add(strict, exact, i));
        const double rms = RmsOf(exact, i);
        squares[i] += rms * rms / static_cast<double>(rounds);
        if (HasDefaultAtol(i)) stripes[i].AddSizes(exact, i);
      }
      if (demanding) RETURN_IF_ERROR(Demand(inputs, strict, exact));
    }
    for (double square : squares) bounds.expected_rms.push_back(std::sqrt(square));
    for (size_t i = 0; i < stripes.size(); ++i)
      bounds.local.push_back(stripes[i].Tolerance(task.outputs[i].rtol));
    return {};
  }

  Status Demand(const DrawnInputs& inputs, const Values& strict, const Values& exact) {
    ASSIGN_OR_RETURN(const Values nudged,
                     reference.RunExact(dims, inputs.views(), buffers, {RoundingError(), false}));
    ASSIGN_OR_RETURN(const Values risen,
                     reference.RunExact(dims, inputs.views(), buffers, {SummingError(), true}));
    for (size_t i = 0; i < bounds.errors.size(); ++i) {
      bool well_behaved = AllFinite(strict, i) && AllFinite(exact, i);
      for (const Values* off : {&strict, &nudged, &risen}) {
        ASSIGN_OR_RETURN(const bool keeps, Keeps(*off, exact, i));
        well_behaved = well_behaved && keeps;
        RETURN_IF_ERROR(Add(*off, exact, i));
      }
      if (!well_behaved)
        return Fail(ErrorCode::kInvalidInput, "the reference is numerically unstable");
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
    if (how != Arrangement::kSorted && how != Arrangement::kStrided) return RoundingError();
    int64_t widest = 1;
    for (size_t i = 0; i < task.inputs.size(); ++i)
      if (!buffers[i].shape.empty()) widest = std::max(widest, buffers[i].shape.back());
    return RoundingError() * std::max(1.0, std::sqrt(static_cast<double>(widest)) / 8);
  }

  bool HasDefaultAtol(size_t output) const {
    const OutputSpec& spec = task.outputs[output];
    return spec.compare == CompareKind::kValue && IsFloating(spec.dtype) && !spec.atol;
  }
};

}  // namespace

Result<CaseBounds> MeasureBounds(const Task& task, size_t case_index, const Reference& reference,
                                 OracleDevice& device) {
  Measuring measuring{task, CasesOf(task, device.facts().kind)[case_index].dims,
                      Arrangement::kAsDrawn, reference, device};
  RETURN_IF_ERROR(measuring.Measure(kBoundSeeds, false));
  return std::move(measuring.bounds);
}

std::optional<CaseBounds> MeasureUnlistedBounds(const Task& task, const Dims& dims, Arrangement how,
                                                const Reference& reference, OracleDevice& device) {
  constexpr uint64_t kRounds = 4;
  Measuring measuring{task, dims, how, reference, device};
  if (!measuring.Measure(kRounds, true)) return std::nullopt;
  return std::move(measuring.bounds);
}

bool MayTie(const Task& task) {
  const bool floating = std::ranges::any_of(
      task.inputs, [](const InputSpec& input) { return IsFloating(input.dtype); });
  return !floating || std::ranges::all_of(task.outputs, [](const OutputSpec& output) {
    return IsFloating(output.dtype) || output.dtype == Dtype::kBool;
  });
}

}  // namespace warpsmith
