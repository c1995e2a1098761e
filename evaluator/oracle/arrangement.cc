// The input patterns of docs/evaluation.md follow these rules:
// - Other axes apply only if an operator of the reference ranks or scans, as topk and cumsum do.
// - Where ties are allowed, only the first 2^24 elements of an input are sorted, and then repeated.
// - The rows of an elementwise reference are independent, so a large case of one gets its sorted,
//   strided and equal rows in a single run. That run also replaces a uniform negative offset.
// - A constant c is drawn between c/2 and c, and a zero from [0, 0.5). Drawn constants require only
//   finite results. Distinct indices are only reordered within their rows.
// - The clustered, equal-row and offset patterns create ties. They are skipped if floating-point
//   inputs produce an integer output that is not compared by index_by_value, quantized or ulp.
// - The widened patterns use the largest scale at which the reference is finite and no
//   exponential's argument exceeds 20. Their tolerance is at least 2 %.
// - The baseline's error on a pattern widens the bounds, and an explicit atol grows with the
//   output's RMS. A draw on which eager PyTorch itself exceeds the bounds does not count.
// - An offset goes to the largest floating-point input without `fan`. It is the largest of 1,024,
//   256, 128, 32 and 8 standard deviations at which eager PyTorch stays within the tolerance. The
//   maximum is 256 for float16, 32 for bfloat16, and 8 for fp8 or an index_by_value output, but a
//   negative offset may always reach 128. With an exact, quantized or ulp output, both offsets are
//   8.
// - An offset's bounds allow for a sequential sum's error, which grows linearly with the offset,
//   whereas a one-pass variance's error grows with its square. Where an offset may saturate the
//   outputs, the absolute tolerance of the task's own distribution still applies.
#include "evaluator/oracle/arrangement.h"

#include <c10/core/InferenceMode.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/model/tensors/dtype.h"
#include "common/suite/index_kinds.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/row_orders.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

// Whether elements are drawn one by one from a range, and so may come in any order. What was made
// of them (a triangle, offsets in order) has an order of its own.
bool IsFree(const Init& init) {
  const InitKind kind = init.kind;
  return init.then.empty() &&
         (kind == InitKind::kNormal || kind == InitKind::kUniform || kind == InitKind::kInteger ||
          kind == InitKind::kIndex || kind == InitKind::kBits);
}

// Returns whether a pattern may create ties. An integer output of floating-point inputs, such as an
// argmax, may depend on how ties are broken, so it needs a comparison that allows them.
bool MayTie(const Task& task) {
  const bool floating = std::ranges::any_of(
      task.inputs, [](const InputSpec& input) { return IsFloating(input.dtype); });
  return !floating || std::ranges::all_of(task.outputs, [](const OutputSpec& output) {
    return IsFloating(output.dtype) || output.dtype == Dtype::kBool ||
           output.compare == CompareKind::kIndexByValue || output.compare == CompareKind::kUlp ||
           output.compare == CompareKind::kQuantized;
  });
}

bool HasIndexOutput(const Task& task) {
  return std::ranges::find(task.outputs, CompareKind::kIndexByValue, &OutputSpec::compare) !=
         task.outputs.end();
}

// Returns whether the pattern can change this input.
bool AppliesTo(const InputSpec& input, Arrangement how) {
  const Init& init = input.init;
  const bool free = IsFree(init), floating = IsFloating(input.dtype);
  switch (how) {
    case Arrangement::kAsDrawn: return false;
    case Arrangement::kLarge:
    case Arrangement::kOutliers:
    case Arrangement::kTiny: return free && init.kind == InitKind::kNormal;
    case Arrangement::kClustered: return free;
    case Arrangement::kSorted:
    case Arrangement::kStrided:
      return !input.shape.empty() && (free || (IsDistinctIndex(init.kind) && init.then.empty()));
    case Arrangement::kMixedRows: return free && !input.shape.empty();
    case Arrangement::kEqualRows:
    case Arrangement::kOtherAxis: return free && input.shape.size() > 1;
    case Arrangement::kOffset:
    case Arrangement::kNegativeOffset:  // A `fan` marks weights, whose mean is near zero.
      return free && init.fan.empty() &&
             (init.kind == InitKind::kNormal || init.kind == InitKind::kUniform);
    case Arrangement::kDrawnConstants:
      return floating && init.kind == InitKind::kConstant && init.then.empty();
    case Arrangement::kSigned:
    case Arrangement::kNegative:
    case Arrangement::kWide: return free && init.kind == InitKind::kUniform;
  }
  return false;
}

// Returns the largest non-empty input that the pattern changes. Its shape sets the number of runs.
std::optional<size_t> LeadingInput(const Task& task, std::span<const BufferSpec> buffers,
                                   Arrangement how) {
  std::optional<size_t> leading;
  for (size_t i = 0; i < task.inputs.size(); ++i)
    if (AppliesTo(task.inputs[i], how) &&
        ElementsOf(buffers[i]) > (leading ? ElementsOf(buffers[*leading]) : 0))
      leading = i;
  return leading;
}

// Around a value well inside the range that it was drawn from.
void Cluster(const at::Tensor& x, const Init& init) {
  if (!x.is_floating_point()) {
    x.copy_(x.reshape({-1})[0].expand_as(x));
  } else if (init.kind == InitKind::kNormal) {
    x.mul_(0.25).add_(2 * init.scale);
  } else {
    x.sub_(init.low).mul_(0.25).add_(init.low + 0.5 * (init.high - init.low));
  }
}

// Exponentials overflow, and an input that is off by a rounding error still does no harm: of many
// normals the largest is larger.
double LargeFactor(const at::Tensor& x) { return x.numel() > 4096 ? 32 : 64; }

// The rows take turns: the outlier is at a random position, at the end or at the start.
constexpr int64_t kOutlierPositions = 3;

void AddOutliers(const at::Tensor& x, double scale, uint64_t seed, int64_t run) {
  const int64_t width = x.size(-1), rows = x.numel() / width;
  const at::Tensor row = at::arange(rows, x.options().dtype(at::kLong));
  const at::Tensor variant = row.add(run * rows).remainder_(kOutlierPositions);
  const at::Tensor place = row.mul(7919).add_(static_cast<int64_t>(seed % 7907)).remainder_(width);
  place.masked_fill_(variant == 1, width - 1).masked_fill_(variant == 2, 0);
  x.reshape({rows, width}).scatter_(1, place.unsqueeze(-1), 3 * scale * LargeFactor(x));
}

// Copies every even element of a row to its right neighbor, so that the largest values tie.
void PairUp(const at::Tensor& x) {
  const int64_t width = x.size(-1);
  x.slice(-1, 1, width, 2).copy_(x.slice(-1, 0, width - width % 2, 2).clone());
}

// The first rows get every order, and as many rows after them become equal.
void MixRows(const at::Tensor& x) {
  const at::Tensor rows = x.view({-1, x.size(-1)});
  const int64_t part = std::max(kAllOrders.count, rows.size(0) / 64);
  ReorderLanes(rows.slice(0, 0, part), -1, kAllOrders, 0);
  const at::Tensor equal = rows.slice(0, part, 2 * part);
  if (equal.size(0) > 1) equal.copy_(equal[0].clone().expand_as(equal));
}

// Returns a factor that leaves most normal values of the dtype above zero.
double TinyFactor(Dtype dtype) {
  return IsFloat8(dtype) ? 0x1p-4 : dtype == Dtype::kFloat16 ? 0x1p-8 : 0x1p-20;
}

// Returns whether the pattern changes input number `input` of a case.
bool Changes(const Task& task, std::span<const BufferSpec> buffers, size_t input,
             const InputSpec& spec, const Pattern& pattern) {
  if (!AppliesTo(spec, pattern.how) || RunsOf(task, buffers, pattern.how) == 0) return false;
  // An offset in both factors of a product would leave no precision for the rest.
  if (IsOffset(pattern.how) && LeadingInput(task, buffers, pattern.how) != input) return false;
  // Host code may fix a one-element weight, so the bounds must not assume another scale for it.
  return IsWidening(pattern.how) ? pattern.widened[input]
                                 : !task.problem || ElementsOf(buffers[input]) != 1;
}

// Returns the range to which the pattern moves a uniform input, if it does nothing else.
std::optional<std::pair<double, double>> MovedRange(const InputSpec& input,
                                                    const Pattern& pattern) {
  const Init& init = input.init;
  if (init.kind != InitKind::kUniform || !IsFloating(input.dtype)) return std::nullopt;
  const double range = init.high - init.low;
  const double most = pattern.scale * std::max(std::abs(init.low), std::abs(init.high));
  // The values must stay in their range, so an offset contracts them around a point near one end.
  const auto around = [&](double center, double radius) {
    return std::pair(init.low + (range * (center - radius)),
                     init.low + (range * (center + radius)));
  };
  switch (pattern.how) {
    case Arrangement::kClustered: return around(0.625, 0.125);
    case Arrangement::kOffset: return around(0.75, 1 / pattern.offset);
    case Arrangement::kNegativeOffset: return around(0.25, 1 / pattern.offset);
    case Arrangement::kSigned: return std::pair(-most, most);
    case Arrangement::kNegative: return std::pair(-most, 0.0);
    case Arrangement::kWide: return std::pair(init.low * pattern.scale, init.high * pattern.scale);
    default: return std::nullopt;
  }
}

// `x` is contiguous, and of a type that libtorch computes with.
void ArrangeOne(const at::Tensor& x, const InputSpec& input, const Pattern& pattern, uint64_t seed,
                int64_t run, bool may_tie) {
  const Init& init = input.init;
  // Distinct indices must not repeat.
  const auto reorder = [&](int64_t axis, OrderVariants variants, int64_t number) {
    if (may_tie && IsFree(init)) return ReorderAndRepeatLanes(x, axis, variants, number);
    ReorderLanes(x, axis, variants, number);
  };
  switch (pattern.how) {
    case Arrangement::kAsDrawn:
    case Arrangement::kDrawnConstants:
    case Arrangement::kSigned:
    case Arrangement::kNegative:
    case Arrangement::kWide: return;
    case Arrangement::kLarge: x.mul_(LargeFactor(x)); return;
    case Arrangement::kOutliers:
      if (x.dim() > 0) AddOutliers(x, init.scale, seed, run);
      return;
    case Arrangement::kTiny: x.mul_(TinyFactor(input.dtype)); return;
    case Arrangement::kClustered: return Cluster(x, init);
    case Arrangement::kSorted: return reorder(-1, kSortedOrders, run);
    case Arrangement::kStrided: return reorder(-1, kStridedOrders, run);
    case Arrangement::kEqualRows: x.copy_(x[0].clone().expand_as(x)); return;
    case Arrangement::kMixedRows: return MixRows(x);
    case Arrangement::kOffset: x.add_(pattern.offset * init.scale); return;
    case Arrangement::kNegativeOffset: x.sub_(pattern.offset * init.scale); return;
    case Arrangement::kOtherAxis: return reorder(run % (x.dim() - 1), kAllOrders, 0);
  }
}

}  // namespace

const char* ToString(Arrangement how) {
  switch (how) {
    case Arrangement::kAsDrawn: return "as the task draws it";
    case Arrangement::kLarge: return "far larger than the task draws it";
    case Arrangement::kOutliers: return "with one element a row far larger than the others";
    case Arrangement::kTiny: return "next to nothing";
    case Arrangement::kClustered: return "all near one value";
    case Arrangement::kSorted: return "sorted along the last dimension";
    case Arrangement::kStrided: return "with the largest elements at equal distances";
    case Arrangement::kEqualRows: return "with all rows equal";
    case Arrangement::kOffset: return "whose mean is large relative to their spread";
    case Arrangement::kNegativeOffset: return "whose mean is shifted far down";
    case Arrangement::kOtherAxis: return "sorted or strided along a leading dimension";
    case Arrangement::kDrawnConstants: return "whose constants are replaced by random values";
    case Arrangement::kMixedRows: return "whose first rows are sorted, strided or equal";
    case Arrangement::kSigned: return "of both signs, beyond the problem's range";
    case Arrangement::kNegative: return "that are all negative";
    case Arrangement::kWide: return "scaled beyond the problem's range";
  }
  return "";
}

uint32_t RunsOf(const Task& task, std::span<const BufferSpec> buffers, Arrangement how) {
  const auto leading = LeadingInput(task, buffers, how);
  if (!leading) return 0;
  const BufferSpec& input = buffers[*leading];
  const int64_t rows = input.shape.empty() ? 1 : ElementsOf(input) / input.shape.back();
  const auto covering = [&](int64_t variants) {
    return static_cast<uint32_t>((variants + rows - 1) / rows);
  };
  switch (how) {
    case Arrangement::kOutliers: return input.shape.empty() ? 0 : covering(kOutlierPositions);
    case Arrangement::kSorted: return covering(kSortedOrders.count);
    case Arrangement::kStrided: return covering(kStridedOrders.count);
    case Arrangement::kOtherAxis: return static_cast<uint32_t>(input.shape.size() - 1);
    case Arrangement::kMixedRows: return rows >= 2 * kAllOrders.count && MayTie(task) ? 1 : 0;
    case Arrangement::kClustered:
    case Arrangement::kEqualRows:
    case Arrangement::kOffset:
    case Arrangement::kNegativeOffset: return MayTie(task) ? 1 : 0;
    default: return 1;
  }
}

bool MixedRowsCover(const Task& task, std::span<const BufferSpec> buffers, Arrangement how) {
  if (how != Arrangement::kNegativeOffset)
    return how == Arrangement::kSorted || how == Arrangement::kStrided ||
           how == Arrangement::kEqualRows;
  // This offset narrows a uniform input to at least 1/512 of its range, and never tightens a bound.
  // Every draw of many elements has such values, and a sorted row has them side by side.
  constexpr int64_t kManyElements = 1 << 14;
  const auto leading = LeadingInput(task, buffers, how);
  return leading && task.inputs[*leading].init.kind == InitKind::kUniform &&
         ElementsOf(buffers[*leading]) >= kManyElements;
}

std::vector<double> OffsetsOf(const Task& task, std::span<const BufferSpec> buffers,
                              Arrangement how) {
  const auto leading = LeadingInput(task, buffers, how);
  if (!IsOffset(how) || !leading) return {0};
  // Rounding errors grow with the offset, so outputs whose bounds cannot grow get the smallest one.
  // A positive offset leaves the dtype a quarter of a standard deviation to resolve. A negative one
  // must reach the underflow of exp, which exposes a softmax whose maximum starts at zero.
  const bool tolerant = std::ranges::all_of(task.outputs, [](const OutputSpec& output) {
    return output.compare == CompareKind::kValue || output.compare == CompareKind::kIndexByValue;
  });
  const Dtype dtype = task.inputs[*leading].dtype;
  double most = dtype == Dtype::kBFloat16 ? 32 : dtype == Dtype::kFloat16 ? 256 : 1024;
  if (HasIndexOutput(task) || IsFloat8(dtype)) most = 8;
  if (how == Arrangement::kNegativeOffset) most = std::max(most, 128.0);
  if (!tolerant) most = 8;
  std::vector<double> offsets{1024, 256, 128, 32, 8};
  std::erase_if(offsets, [&](double offset) { return offset > most; });
  return offsets;
}

Init DistributionOf(const Task& task, std::span<const BufferSpec> buffers, size_t input,
                    const InputSpec& spec, const Pattern& pattern) {
  Init init = spec.init;
  if (!Changes(task, buffers, input, spec, pattern)) return init;
  if (const auto range = MovedRange(spec, pattern)) std::tie(init.low, init.high) = *range;
  return init;
}

Status Arrange(const Values& inputs, const Task& task, const Dims& dims,
               std::span<const BufferSpec> buffers, const Pattern& pattern, uint64_t seed,
               const InputSet& skipped) {
  const uint32_t runs = RunsOf(task, buffers, pattern.how);
  if (runs == 0) return {};
  const std::vector<InputSpec> specs = InputsFor(task, dims);
  c10::InferenceMode inference;
  try {
    for (size_t i = 0; i < specs.size(); ++i) {
      const at::Tensor& input = TensorOf(inputs, i);
      if (skipped[i] || input.numel() == 0 || !Changes(task, buffers, i, specs[i], pattern) ||
          MovedRange(specs[i], pattern))
        continue;
      const at::Tensor x = Computable(input).contiguous();
      ArrangeOne(x, specs[i], pattern, seed, static_cast<int64_t>(seed % runs), MayTie(task));
      if (pattern.how == Arrangement::kEqualRows && HasIndexOutput(task)) PairUp(x);
      StoreComputed(input, x);
    }
    return {};
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "rearranging inputs");
  }
}

}  // namespace warpsmith
