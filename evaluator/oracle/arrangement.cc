// The input patterns of docs/evaluation.md follow these rules:
// - Other axes apply only if an operator of the reference ranks or scans, as topk and cumsum do.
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

// Makes the mean about `offset` standard deviations, which may be negative. Uniform values must
// stay in their range, so they contract around a point near one of its ends.
void Shift(const at::Tensor& x, const Init& init, double offset) {
  if (init.kind == InitKind::kNormal) {
    x.add_(offset * init.scale);
    return;
  }
  const double range = init.high - init.low;
  x.sub_(init.low + range / 2)
      .mul_(2 / std::abs(offset))
      .add_(init.low + range * (offset > 0 ? 0.75 : 0.25));
}

// Copies every even element of a row to its right neighbor, so that the largest values tie.
void PairUp(const at::Tensor& x) {
  const int64_t width = x.size(-1);
  x.slice(-1, 1, width, 2).copy_(x.slice(-1, 0, width - width % 2, 2).clone());
}

// Returns a factor that leaves most normal values of the dtype above zero.
double TinyFactor(Dtype dtype) {
  return IsFloat8(dtype) ? 0x1p-4 : SizeOf(dtype) == 2 ? 0x1p-8 : 0x1p-20;
}

// Maps the drawn range to [low, high) times the range's largest magnitude.
void Stretch(const at::Tensor& x, const Init& init, double low, double high) {
  const double unit = std::max(std::abs(init.low), std::abs(init.high));
  x.sub_(init.low).mul_(unit * (high - low) / (init.high - init.low)).add_(unit * low);
}

// `x` is contiguous, and of a type that libtorch computes with.
void ArrangeOne(const at::Tensor& x, const InputSpec& input, const Pattern& pattern, uint64_t seed,
                int64_t run) {
  const Init& init = input.init;
  switch (pattern.how) {
    case Arrangement::kAsDrawn:
    case Arrangement::kDrawnConstants: return;
    case Arrangement::kLarge: x.mul_(LargeFactor(x)); return;
    case Arrangement::kOutliers:
      if (x.dim() > 0) AddOutliers(x, init.scale, seed, run);
      return;
    case Arrangement::kTiny: x.mul_(TinyFactor(input.dtype)); return;
    case Arrangement::kClustered: return Cluster(x, init);
    case Arrangement::kSorted: return ReorderLanes(x, -1, kSortedOrders, run);
    case Arrangement::kStrided: return ReorderLanes(x, -1, kStridedOrders, run);
    case Arrangement::kEqualRows: x.copy_(x[0].clone().expand_as(x)); return;
    case Arrangement::kOffset: return Shift(x, init, pattern.offset);
    case Arrangement::kNegativeOffset: return Shift(x, init, -pattern.offset);
    case Arrangement::kOtherAxis: return ReorderLanes(x, run % (x.dim() - 1), kAllOrders, 0);
    case Arrangement::kSigned: return Stretch(x, init, -pattern.scale, pattern.scale);
    case Arrangement::kNegative: return Stretch(x, init, -pattern.scale, 0);
    case Arrangement::kWide: x.mul_(pattern.scale); return;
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
    case Arrangement::kClustered:
    case Arrangement::kEqualRows:
    case Arrangement::kOffset:
    case Arrangement::kNegativeOffset: return MayTie(task) ? 1 : 0;
    default: return 1;
  }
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
      // An offset in both factors of a product would leave no precision for the rest.
      if (IsOffset(pattern.how) && LeadingInput(task, buffers, pattern.how) != i) continue;
      if (skipped[i] || !AppliesTo(specs[i], pattern.how) || input.numel() == 0) continue;
      // Host code may fix a one-element weight, so the bounds must not assume another scale for it.
      if (IsWidening(pattern.how) ? !pattern.widened[i] : task.problem && input.numel() == 1)
        continue;
      const at::Tensor x = Computable(input).contiguous();
      ArrangeOne(x, specs[i], pattern, seed, static_cast<int64_t>(seed % runs));
      if (pattern.how == Arrangement::kEqualRows && HasIndexOutput(task)) PairUp(x);
      StoreComputed(input, x);
    }
    return {};
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "rearranging inputs");
  }
}

}  // namespace warpsmith
