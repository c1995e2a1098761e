#include "evaluator/oracle/comparator.h"

#include <c10/core/InferenceMode.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "evaluator/judgement/quantization.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

constexpr int64_t kChunk = int64_t{1} << 22;      // elements: 32 MiB of doubles a temporary
constexpr int64_t kWideChunk = int64_t{1} << 25;  // where temporaries are few
constexpr int64_t kRegion = 64;                   // elements that a report shows

Result<bool> NoDifference(const std::exception& exception) {
  return Wrap(FromException(exception), "comparing outputs");
}

template <typename T>
std::span<const T> SpanOf(const at::Tensor& tensor) {
  if (!tensor.defined()) return {};
  return {tensor.const_data_ptr<T>(), static_cast<size_t>(tensor.numel())};
}

// Of bools the bytes: a kernel may have written others than 0 and 1.
at::Tensor Flat(const at::Tensor& tensor) {
  const at::Tensor flat = tensor.reshape({-1});
  return flat.scalar_type() == at::kBool ? flat.view(at::kByte) : flat;
}

at::Tensor OnHost(const at::Tensor& tensor, at::ScalarType type) {
  return tensor.to(at::kCPU, type).contiguous();
}

bool IsWhole(const at::Tensor& tensor) {
  return at::isIntegralType(tensor.scalar_type(), /*includeBool=*/true);
}

// Both sides in the form in which the rule compares: chunk of expected values as doubles.
at::Tensor ExpectedChunk(const Comparand& c, const at::Tensor& flat, int64_t begin, int64_t count,
                         at::ScalarType output) {
  at::Tensor chunk = flat.narrow(0, begin, count);
  // Ulps and bits are those of the output's own type.
  if (c.rule.kind == CompareKind::kUlp || c.rule.kind == CompareKind::kExact)
    chunk = chunk.to(output);
  return chunk.to(at::kDouble);
}

int64_t IntegerAt(const at::Tensor& flat, int64_t index) {
  return Computable(flat.narrow(0, index, 1)).item<int64_t>();
}

Region RegionOf(const Comparand& c, at::IntArrayRef shape, const at::Tensor& got,
                const at::Tensor& expected) {
  int64_t begin = 0;
  for (size_t d = 0; d < shape.size(); ++d)
    begin =
        begin * shape[d] + std::clamp<int64_t>(d < c.look.size() ? c.look[d] : 0, 0, shape[d] - 1);
  const int64_t count = std::min(kRegion, got.numel() - begin);
  const at::Tensor g = OnHost(got.narrow(0, begin, count), at::kDouble);
  const at::Tensor e =
      OnHost(ExpectedChunk(c, expected, begin, count, got.scalar_type()), at::kDouble);
  const auto list = [](std::span<const double> values) {
    return std::vector<double>(values.begin(), values.end());
  };
  Region region{Unflatten(begin, shape.vec()), list(SpanOf<double>(g)), list(SpanOf<double>(e))};
  if (!IsWhole(got) || !IsWhole(expected)) return region;
  for (int64_t i = begin; i < begin + count; ++i) {
    if (got.scalar_type() == at::kUInt64) {
      region.got_unsigned.push_back(static_cast<uint64_t>(IntegerAt(got, i)));
      region.expected_unsigned.push_back(static_cast<uint64_t>(IntegerAt(expected, i)));
    } else {
      region.got_integers.push_back(IntegerAt(got, i));
      region.expected_integers.push_back(IntegerAt(expected, i));
    }
  }
  return region;
}

// Adds the exact values of the first mismatch to the report on an integer output.
void AddIntegers(at::IntArrayRef shape, const at::Tensor& got, const at::Tensor& expected,
                 WrongOutputReport& report) {
  int64_t flat = 0;
  for (size_t d = 0; d < shape.size(); ++d) flat = flat * shape[d] + report.first_index[d];
  if (got.scalar_type() == at::kUInt64) {
    report.got_unsigned = static_cast<uint64_t>(IntegerAt(got, flat));
    report.expected_unsigned = static_cast<uint64_t>(IntegerAt(expected, flat));
  } else {
    report.got_integer = IntegerAt(got, flat);
    report.expected_integer = IntegerAt(expected, flat);
  }
}

// 1 where a wrong element still holds the very bytes of the poison.
at::Tensor SameBits(const at::Tensor& a, const at::Tensor& b) { return BitsOf(a) == BitsOf(b); }

// The representable numbers of a floating type of at most 32 bits as whole numbers, neighbours one
// apart, both zeros 0.
at::Tensor OnALine(const at::Tensor& tensor) {
  if (IsWhole(tensor)) return tensor.to(at::kLong);
  const at::Tensor bits = BitsOf(tensor).to(at::kLong);
  const at::Tensor magnitude =
      bits.bitwise_and((int64_t{1} << (8 * tensor.element_size() - 1)) - 1);
  return at::where(bits < 0, magnitude.neg(), magnitude);
}

// 1 where an element is right by its bits (kExact) or to some ulps; both of the output's own dtype.
at::Tensor RightByBits(const ElementRule& rule, const at::Tensor& expected, const at::Tensor& got) {
  const at::Tensor mine = Computable(got), theirs = Computable(expected);
  const at::Tensor nan = mine.isnan();
  at::Tensor right;
  if (rule.kind == CompareKind::kUlp) {
    right = (OnALine(got) - OnALine(expected)).abs() <= rule.ulps;
    right &= mine.isfinite() & theirs.isfinite();
    right |= mine == theirs;
  } else {
    right = SameBits(got, expected) & nan.logical_not();
  }
  if (rule.equal_nan) right |= nan & theirs.isnan();
  return right;
}

// Returns whether RoundsTo holds for a chunk of doubles. libtorch rounds to narrow types through
// float32, so a value at the very edge of the tolerance may fail here and pass in a report.
bool ChunkRoundsTo(const ElementRule& rule, const at::Tensor& unrounded, const at::Tensor& got) {
  const FiniteRange range = FiniteRangeOf(rule.dtype);
  const auto quantize = [&](const at::Tensor& values) {
    const at::Tensor inside = values.clamp(range.lowest, range.highest);
    return IsFloating(rule.dtype) ? inside.to(ScalarTypeOf(rule.dtype)).to(at::kDouble)
                                  : inside.round();
  };
  const at::Tensor tolerance = unrounded.abs().mul_(rule.rtol).add_(rule.atol);
  const at::Tensor right =
      (quantize(unrounded - tolerance) <= got) & (got <= quantize(unrounded + tolerance));
  return right.all().item<bool>();
}

// Returns where two elements of the indexed tensor count as a tie. Elements of an input must be
// equal. A kernel rounds an intermediate differently than PyTorch, so its elements tie within the
// output's tolerance, whose defaults follow from the intermediate's dtype and from each row.
at::Tensor Ties(const Comparand& c, const at::Tensor& table, const at::Tensor& got,
                const at::Tensor& expected) {
  const at::Tensor same = (got == expected) | ((got != got) & (expected != expected));
  if (!c.pointed_is_computed || !table.is_floating_point()) return same;
  const at::ScalarType type = table.scalar_type();
  const double rounding = type == at::kDouble  ? 1e-13
                          : type == at::kFloat ? 1e-5
                          : type == at::kHalf  ? 0x1p-9
                                               : 0x1p-6;
  const double rtol = c.spec->rtol > 0 ? c.spec->rtol : rounding;
  const at::Tensor wide = expected.to(at::kDouble);
  const at::Tensor rms = table.to(at::kDouble).nan_to_num(0, 0, 0).square().mean(1, true).sqrt();
  const at::Tensor atol = c.spec->atol ? at::full_like(rms, *c.spec->atol) : rms.mul(rtol);
  return same |
         (wide.isfinite() & ((got.to(at::kDouble) - wide).abs() <= atol + wide.abs() * rtol));
}

// 1 where the index got is in range, points at the same value as the expected one, and is not named
// twice in its row.
at::Tensor PointsAtEqual(const Comparand& c) {
  const at::Tensor got = Computable(TensorOf(*c.got, c.got_index));
  if (c.pointed == nullptr) return Flat(got == Computable(TensorOf(*c.expected, c.expected_index)));
  const bool flat = c.pointed_axis == kAllAxes;
  const at::Tensor whole = Computable(TensorOf(*c.pointed, c.pointed_index));
  // The axis last, where the output has it too: each of its rows is a row of the input.
  const bool moves = !flat && got.dim() == whole.dim() && whole.dim() > 0;
  const auto rows_of = [&](const at::Tensor& tensor) {
    return moves ? tensor.movedim(c.pointed_axis, -1) : tensor;
  };
  const at::Tensor values =
      flat || whole.dim() == 0 ? Flat(whole) : whole.movedim(c.pointed_axis, -1);
  const at::Tensor arranged = rows_of(got);
  const int64_t width = values.size(-1);
  if (width == 0 || got.numel() == 0)
    return at::zeros({got.numel()}, got.options().dtype(at::kBool));
  const int64_t rows = values.numel() / width;
  const at::Tensor table = values.reshape({rows, width});
  const at::Tensor mine = arranged.reshape({rows, -1}).to(at::kLong);
  const at::Tensor theirs =
      rows_of(TensorOf(*c.expected, c.expected_index)).reshape({rows, -1}).to(at::kLong);
  const at::Tensor valid = (mine >= 0) & (mine < width);
  const at::Tensor a = table.gather(1, mine.clamp(0, width - 1));
  const at::Tensor b = table.gather(1, theirs.clamp(0, width - 1));
  at::Tensor equal = (valid & Ties(c, table, a, b)) | (mine == theirs);
  if (mine.size(1) > 1) {
    const at::Tensor sorted = std::get<0>(mine.sort(1));
    const at::Tensor twice =
        (sorted.narrow(1, 1, mine.size(1) - 1) == sorted.narrow(1, 0, mine.size(1) - 1))
            .any(1, /*keepdim=*/true);
    equal = equal & (~twice | (mine == theirs));
  }
  equal = equal.reshape(arranged.sizes());
  return Flat(moves ? equal.movedim(-1, c.pointed_axis) : equal);
}

// Values below this are no evidence against an output of zeros.
double NoticeableOf(const ElementRule& rule) {
  const double least = rule.dtype == Dtype::kFloat64
                           ? std::numeric_limits<double>::min()
                           : static_cast<double>(std::numeric_limits<float>::min());
  return std::max(rule.max_bound, least);
}

// All elements are right; whether they are as a whole. False: the exact definition settles it.
bool PassesAsAWhole(const ElementRule& rule, const ValueSums& sums, int64_t elements) {
  if (elements == 0) return true;
  const auto n = static_cast<double>(elements);
  return std::sqrt(sums.error_squares / n) <=
             std::max(rule.rms_bound, std::sqrt(sums.tolerance_squares / n)) &&
         (sums.nonzero || !sums.noticeable);
}

std::optional<LocalBounds> LocalBoundsOf(const Comparand& c) {
  if (c.local == nullptr) return std::nullopt;
  return LocalBounds(*c.local, c.rule, *c.expected, c.expected_index);
}

// The quick pass over one chunk of values: true if all are right; adds to the sums. `local`: of
// LocalBounds, or empty.
bool ChunkPasses(const ElementRule& rule, const at::Tensor& expected, const at::Tensor& got,
                 const Values& local, double noticeable, ValueSums& sums) {
  const at::Tensor error = (got - expected).abs();
  const at::Tensor size = expected.abs();
  const at::Tensor tolerance = local.empty() ? size.mul(rule.rtol).add_(rule.atol)
                                             : size.mul(rule.rtol).add_(TensorOf(local, 0));
  const at::Tensor bound =
      local.empty() ? tolerance.clamp_min(rule.max_bound) : tolerance.maximum(TensorOf(local, 1));
  // A NaN compares false; an infinite expectation would make its tolerance infinite too.
  at::Tensor right = (error <= bound) & expected.isfinite();
  right |= got == expected;
  if (rule.equal_nan) right |= got.isnan() & expected.isnan();
  if (!right.all().item<bool>()) return false;
  const at::Tensor finite = expected.isfinite();
  sums.error_squares += at::where(finite, error, 0).square_().sum().item<double>();
  sums.tolerance_squares += at::where(finite, tolerance, 0).square_().sum().item<double>();
  if (!sums.nonzero) sums.nonzero = got.ne(0).any().item<bool>();
  if (!sums.noticeable) sums.noticeable = (size > noticeable).any().item<bool>();
  return true;
}

// Nothing: not a dense tensor of a floating dtype.
std::optional<FloatingView> FloatingViewOf(const at::Tensor& tensor) {
  if (!tensor.is_contiguous()) return std::nullopt;
  for (const Dtype dtype : {Dtype::kFloat64, Dtype::kFloat32, Dtype::kFloat16, Dtype::kBFloat16})
    if (tensor.scalar_type() == ScalarTypeOf(dtype))
      return FloatingView{tensor.const_data_ptr(), dtype, tensor.numel()};
  return std::nullopt;
}

// In one pass on the device; nothing: that is not for it to say.
Result<std::optional<bool>> PassesInOnePass(const Comparand& c) {
  if (c.device == nullptr || c.rule.kind != CompareKind::kValue || c.local != nullptr)
    return std::nullopt;
  const auto got = FloatingViewOf(TensorOf(*c.got, c.got_index));
  const auto expected = FloatingViewOf(TensorOf(*c.expected, c.expected_index));
  if (!got || !expected || got->elements != expected->elements) return std::nullopt;
  const ValueRule rule{.rtol = c.rule.rtol,
                       .atol = c.rule.atol,
                       .max_bound = c.rule.max_bound,
                       .noticeable = NoticeableOf(c.rule),
                       .equal_nan = c.rule.equal_nan};
  ASSIGN_OR_RETURN(const ValueSums sums, c.device->CompareValues(*got, *expected, rule));
  if (sums.wrong) return false;
  if (PassesAsAWhole(c.rule, sums, got->elements)) return true;
  ASSIGN_OR_RETURN(const auto report, Report(c));
  return !report;
}

}  // namespace

Result<ErrorStats> ErrorsOf(const Values& got, const Values& exact, size_t index) {
  c10::InferenceMode inference;
  try {
    const at::Tensor a = Flat(TensorOf(got, index)), b = Flat(TensorOf(exact, index));
    ErrorStats stats;
    stats.elements = static_cast<uint64_t>(a.numel());
    for (int64_t begin = 0; begin < a.numel(); begin += kChunk) {
      const int64_t count = std::min(kChunk, a.numel() - begin);
      at::Tensor error =
          a.narrow(0, begin, count).to(at::kDouble) - b.narrow(0, begin, count).to(at::kDouble);
      error = at::where(error.isfinite(), error, 0).abs_();
      stats.max_abs = std::max(stats.max_abs, error.max().item<double>());
      stats.sum_squares += error.square_().sum().item<double>();
    }
    return stats;
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "comparing outputs");
  }
}

Result<bool> PassesByTensors(const Comparand& c) {
  c10::InferenceMode inference;
  try {
    const at::Tensor got = Flat(TensorOf(*c.got, c.got_index));
    const at::Tensor expected = Flat(TensorOf(*c.expected, c.expected_index));
    if (c.rule.kind == CompareKind::kIndexByValue) return PointsAtEqual(c).all().item<bool>();
    if (IsWhole(got) && IsWhole(expected) && c.rule.kind == CompareKind::kExact)
      return at::equal(BitsOf(got), BitsOf(expected.to(got.scalar_type())));
    if (c.rule.kind == CompareKind::kQuantized) {
      for (int64_t begin = 0; begin < got.numel(); begin += kChunk) {
        const int64_t count = std::min(kChunk, got.numel() - begin);
        if (ChunkRoundsTo(c.rule, expected.narrow(0, begin, count).to(at::kDouble),
                          got.narrow(0, begin, count).to(at::kDouble)))
          continue;
        ASSIGN_OR_RETURN(const auto report, Report(c));
        return !report;
      }
      return true;
    }
    // The reference's own float64 results count in the ulps of the output's type. A report would
    // give the same answer, but it takes minutes for the largest cases.
    const bool narrows = c.rule.kind == CompareKind::kUlp && IsFloating(c.rule.dtype);
    const at::ScalarType type = narrows ? ScalarTypeOf(c.rule.dtype) : got.scalar_type();
    if (c.rule.kind == CompareKind::kUlp && c10::elementSize(type) > 4) {
      // A line of 64-bit numbers has no room for differences.
      ASSIGN_OR_RETURN(const auto report, Report(c));
      return !report;
    }
    if (c.rule.kind != CompareKind::kValue) {
      for (int64_t begin = 0; begin < got.numel(); begin += kWideChunk) {
        const int64_t count = std::min(kWideChunk, got.numel() - begin);
        const at::Tensor rounded = expected.narrow(0, begin, count).to(type);
        if (!RightByBits(c.rule, rounded, got.narrow(0, begin, count).to(type)).all().item<bool>())
          return false;
      }
      return true;
    }
    ValueSums sums;
    const auto local = LocalBoundsOf(c);
    const double noticeable = NoticeableOf(c.rule);
    for (int64_t begin = 0; begin < got.numel(); begin += kChunk) {
      const int64_t count = std::min(kChunk, got.numel() - begin);
      if (!ChunkPasses(c.rule, ExpectedChunk(c, expected, begin, count, got.scalar_type()),
                       got.narrow(0, begin, count).to(at::kDouble),
                       local ? local->Of(begin, count) : Values(), noticeable, sums))
        return false;
    }
    if (PassesAsAWhole(c.rule, sums, got.numel())) return true;
    ASSIGN_OR_RETURN(const auto report, Report(c));
    return !report;
  } catch (const std::exception& exception) {
    return NoDifference(exception);
  }
}

Result<std::optional<WrongOutputReport>> Report(const Comparand& c) {
  c10::InferenceMode inference;
  try {
    const at::Tensor& whole = TensorOf(*c.got, c.got_index);
    const at::Tensor got = Flat(whole), expected = Flat(TensorOf(*c.expected, c.expected_index));
    OutputJudge judge(*c.spec, c.timed_case, c.rule, whole.sizes().vec());
    const bool by_index = c.rule.kind == CompareKind::kIndexByValue;
    const bool integers = IsWhole(got) && IsWhole(expected);
    const bool by_whole = integers && !by_index;
    const at::Tensor equal = by_index ? PointsAtEqual(c) : at::Tensor();
    const auto local = LocalBoundsOf(c);
    for (int64_t begin = 0; begin < got.numel(); begin += kChunk) {
      const int64_t count = std::min(kChunk, got.numel() - begin);
      const at::Tensor chunk = got.narrow(0, begin, count);
      at::Tensor unwritten, points;
      if (c.poison != nullptr)
        unwritten = OnHost(SameBits(chunk, Flat(TensorOf(*c.poison, 0)).narrow(0, begin, count)),
                           at::kByte);
      if (by_index) points = OnHost(equal.narrow(0, begin, count), at::kByte);
      const std::span<const uint8_t> never = SpanOf<uint8_t>(unwritten);
      if (by_whole) {
        const at::Tensor e = OnHost(expected.narrow(0, begin, count), at::kLong);
        const at::Tensor g = OnHost(chunk, at::kLong);
        judge.AddWhole(SpanOf<int64_t>(e), SpanOf<int64_t>(g), never);
        continue;
      }
      const at::Tensor e =
          OnHost(ExpectedChunk(c, expected, begin, count, got.scalar_type()), at::kDouble);
      const at::Tensor g = OnHost(chunk, at::kDouble);
      at::Tensor atol, max_bound;
      if (local) {
        const Values bounds = local->Of(begin, count);
        atol = OnHost(TensorOf(bounds, 0), at::kDouble);
        max_bound = OnHost(TensorOf(bounds, 1), at::kDouble);
      }
      judge.Add({.expected = SpanOf<double>(e),
                 .got = SpanOf<double>(g),
                 .unwritten = never,
                 .points_at_equal = SpanOf<uint8_t>(points),
                 .atol = SpanOf<double>(atol),
                 .max_bound = SpanOf<double>(max_bound)});
    }
    auto report = judge.Finish();
    if (report && integers) AddIntegers(whole.sizes(), got, expected, *report);
    if (report && !c.look.empty()) report->region = RegionOf(c, whole.sizes(), got, expected);
    return report;
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "comparing outputs");
  }
}

Result<bool> Passes(const Comparand& c) {
  ASSIGN_OR_RETURN(const std::optional<bool> passes, PassesInOnePass(c));
  if (passes) return *passes;
  if (TensorOf(*c.got, c.got_index).is_cpu()) {
    // One pass of plain code is quicker than a dozen tensor operations.
    ASSIGN_OR_RETURN(const auto report, Report(c));
    return !report;
  }
  return PassesByTensors(c);
}

}  // namespace warpsmith
