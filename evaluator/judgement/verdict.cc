#include "evaluator/judgement/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "common/base/check.h"
#include "common/model/tensors/dtype.h"
#include "common/model/tensors/float8.h"
#include "evaluator/judgement/quantization.h"

namespace warpsmith {
namespace {

double SmallestNormal(Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat8E4m3fn: return 0x1p-6;
    case Dtype::kFloat8E5m2:
    case Dtype::kFloat16: return 0x1p-14;
    case Dtype::kFloat64: return std::numeric_limits<double>::min();
    default: return std::numeric_limits<float>::min();
  }
}

// Bits of a number that a half holds exactly.
uint16_t HalfBits(double value) {
  const uint16_t sign = std::signbit(value) ? 0x8000 : 0;
  const double size = std::abs(value);
  if (std::isinf(size)) return sign | 0x7C00;
  if (size < 0x1p-14) return static_cast<uint16_t>(sign | static_cast<uint16_t>(size * 0x1p24));
  int exponent = 0;
  const double mantissa = std::frexp(size, &exponent);  // [0.5, 1)
  return static_cast<uint16_t>(sign + ((exponent + 14) << 10) +
                               static_cast<int>((mantissa * 2 - 1) * 1024));
}

// Sign and magnitude made one line of whole numbers: neighbours differ by one, -0 and +0 are equal.
int64_t OnALine(uint64_t bits, int width) {
  const uint64_t sign = uint64_t{1} << (width - 1);
  const auto magnitude = static_cast<int64_t>(bits & (sign - 1));
  return (bits & sign) != 0 ? -magnitude : magnitude;
}

int64_t LinePosition(Dtype dtype, double value) {
  switch (dtype) {
    case Dtype::kFloat64: return OnALine(std::bit_cast<uint64_t>(value), 64);
    case Dtype::kFloat32: return OnALine(std::bit_cast<uint32_t>(static_cast<float>(value)), 32);
    case Dtype::kBFloat16:
      return OnALine(std::bit_cast<uint32_t>(static_cast<float>(value)) >> 16, 16);
    case Dtype::kFloat16: return OnALine(HalfBits(value), 16);
    case Dtype::kFloat8E4m3fn: return OnALine(ToFloat8<E4m3>(value), 8);
    case Dtype::kFloat8E5m2: return OnALine(ToFloat8<E5m2>(value), 8);
    default: return static_cast<int64_t>(std::clamp(value, -0x1p62, 0x1p62));  // an integer
  }
}

std::string Ordinal(int64_t n) {
  const int64_t tens = n % 100, ones = n % 10;
  const char* ending = tens >= 11 && tens <= 13 ? "th"
                       : ones == 1              ? "st"
                       : ones == 2              ? "nd"
                       : ones == 3              ? "rd"
                                                : "th";
  return fmt::format("{}{}", n, ending);
}

std::string DimensionName(size_t dimension, size_t rank) {
  if (rank == 1) return "element";
  if (dimension + 1 == rank) return "column";
  if (dimension + 2 == rank) return "row";
  return fmt::format("index of dimension {}", dimension);
}

std::string Plural(size_t dimension, size_t rank) {
  if (rank == 1 || dimension + 2 >= rank) return DimensionName(dimension, rank) + "s";
  return fmt::format("indices of dimension {}", dimension);
}

const char* ReasonName(const ElementRule& rule, const OutputTally::Element& wrong) {
  if (rule.kind == CompareKind::kIndexByValue) return "value";
  if (std::isnan(wrong.expected) || std::isnan(wrong.got)) return "nan_mismatch";
  return std::isinf(wrong.expected) || std::isinf(wrong.got) ? "inf_mismatch" : "value";
}

}  // namespace

double ErrorStats::rms() const {
  return elements == 0 ? 0 : std::sqrt(sum_squares / static_cast<double>(elements));
}

void ErrorStats::Merge(const ErrorStats& other) {
  elements += other.elements;
  sum_squares += other.sum_squares;
  max_abs = std::max(max_abs, other.max_abs);
}

ElementRule MakeRule(const OutputSpec& output, double expected_rms, const ErrorStats& baseline) {
  ElementRule rule{.kind = output.compare,
                   .dtype = output.dtype,
                   .rtol = output.rtol,
                   .atol = output.atol.value_or(output.rtol * expected_rms),
                   .ulps = output.ulps,
                   .equal_nan = output.equal_nan};
  if (output.compare == CompareKind::kValue) {
    rule.max_bound = kMaxFactor * baseline.max_abs;
    rule.rms_bound = kRmsFactor * baseline.rms();
  }
  return rule;
}

ElementRule AgainstBaseline(const ElementRule& rule, const ErrorStats& baseline) {
  ElementRule wider = rule;
  if (rule.kind == CompareKind::kValue) {
    // The baseline's own error stands on either side of the difference.
    wider.atol += 2 * baseline.max_abs;
    wider.max_bound += 2 * baseline.max_abs;
    wider.rms_bound += 2 * baseline.rms();
  }
  return wider;
}

uint64_t UlpDistance(Dtype dtype, double a, double b) {
  const int64_t from = LinePosition(dtype, a), to = LinePosition(dtype, b);
  return from < to ? static_cast<uint64_t>(to) - static_cast<uint64_t>(from)
                   : static_cast<uint64_t>(from) - static_cast<uint64_t>(to);
}

ElementVerdict JudgeElement(const ElementRule& rule, double expected, double got) {
  if (std::isnan(expected) || std::isnan(got)) {
    const bool both = std::isnan(expected) && std::isnan(got);
    return both && rule.equal_nan ? ElementVerdict::kMatch : ElementVerdict::kNanMismatch;
  }
  if (std::isinf(expected) || std::isinf(got))
    return expected == got ? ElementVerdict::kMatch : ElementVerdict::kInfMismatch;
  bool match = false;
  switch (rule.kind) {
    case CompareKind::kValue:
      match = std::abs(got - expected) <=
              std::max(rule.atol + rule.rtol * std::abs(expected), rule.max_bound);
      break;
    case CompareKind::kExact:
      match = got == expected && std::signbit(got) == std::signbit(expected);
      break;
    case CompareKind::kUlp:
      match = UlpDistance(rule.dtype, expected, got) <= static_cast<uint64_t>(rule.ulps);
      break;
    case CompareKind::kQuantized:
      match = RoundsTo(rule.dtype, expected, rule.atol + rule.rtol * std::abs(expected), got);
      break;
    case CompareKind::kIndexByValue: match = got == expected; break;
  }
  return match ? ElementVerdict::kMatch : ElementVerdict::kValue;
}

std::vector<int64_t> Unflatten(int64_t flat, std::span<const int64_t> shape) {
  std::vector<int64_t> index(shape.size());
  for (size_t d = shape.size(); d-- > 0;) {
    index[d] = flat % shape[d];
    flat /= shape[d];
  }
  return index;
}

namespace {

// The wrong elements lie in a box that is full in every dimension but one.
std::string DescribeBox(const WrongPlaces& wrong, std::span<const int64_t> shape) {
  const size_t rank = shape.size();
  size_t narrow = rank;
  int64_t volume = 1;
  for (size_t d = 0; d < rank; ++d) {
    volume *= wrong.most[d] - wrong.least[d] + 1;
    if (wrong.least[d] == 0 && wrong.most[d] == shape[d] - 1) continue;
    if (narrow != rank) return "";
    narrow = d;
  }
  if (narrow == rank) return "";
  const bool whole = wrong.count == volume;
  const bool single = wrong.least[narrow] == wrong.most[narrow];
  // A box with holes is told only where its place alone says much.
  if (!whole && !single) return "";
  const std::string within = whole ? "" : "all within the ";
  const std::string name = DimensionName(narrow, rank);
  if (single) {
    if (wrong.most[narrow] == shape[narrow] - 1) return within + "last " + name;
    if (wrong.least[narrow] == 0) return within + "first " + name;
    return fmt::format("{}{} {}", within, name, wrong.least[narrow]);
  }
  if (wrong.most[narrow] == shape[narrow] - 1)
    return fmt::format("{} >= {}", Plural(narrow, rank), wrong.least[narrow]);
  if (wrong.least[narrow] == 0)
    return fmt::format("{} < {}", Plural(narrow, rank), wrong.most[narrow] + 1);
  return fmt::format("{} {} to {}", Plural(narrow, rank), wrong.least[narrow], wrong.most[narrow]);
}

std::string DescribePlaces(const WrongPlaces& wrong, std::span<const int64_t> shape,
                           int64_t elements) {
  if (wrong.count == 0) return "";
  if (wrong.count == elements) return elements > 1 ? "every element" : "";
  if (std::string box = DescribeBox(wrong, shape); !box.empty()) return box;
  if (wrong.count > 2 && wrong.last == elements - 1 && wrong.count == elements - wrong.first)
    return fmt::format("everything from flat index {} on", wrong.first);
  const int64_t step = wrong.most_gap;
  if (wrong.count > 2 && step > 1 && step == wrong.least_gap && wrong.first < step &&
      wrong.last + step >= elements)
    return fmt::format("every {} element", Ordinal(step));
  return "";
}

// Names a rounding error that all wrong elements share. A few elements share one by chance.
std::string DescribeRounding(const OutputTally& tally, uint64_t wrong) {
  constexpr uint64_t kFewest = 8;
  if (wrong < kFewest || tally.step_down + tally.step_up != wrong) return "";
  if (tally.step_toward_zero == wrong) return "one quantization step toward zero; round to nearest";
  if (tally.step_down == wrong) return "one quantization step too low";
  return tally.step_up == wrong ? "one quantization step too high" : "one quantization step off";
}

// The indices come in increasing order.
void AddPlace(WrongPlaces& wrong, int64_t flat, std::span<const int64_t> shape) {
  if (wrong.count == 0) {
    wrong.first = flat;
    wrong.least = wrong.most = Unflatten(flat, shape);
  } else {
    const int64_t gap = flat - wrong.last;
    wrong.least_gap = wrong.count == 1 ? gap : std::min(wrong.least_gap, gap);
    wrong.most_gap = std::max(wrong.most_gap, gap);
  }
  wrong.last = flat;
  ++wrong.count;
  for (size_t d = shape.size(); d-- > 0; flat /= shape[d]) {
    wrong.least[d] = std::min(wrong.least[d], flat % shape[d]);
    wrong.most[d] = std::max(wrong.most[d], flat % shape[d]);
  }
}

}  // namespace

double NoticeableOf(const ElementRule& rule) {
  return std::max(rule.max_bound, SmallestNormal(rule.dtype));
}

std::optional<WrongOutputReport> ReportOf(const OutputTally& tally, const ElementRule& rule,
                                          std::span<const int64_t> shape) {
  const uint64_t elements = tally.errors.elements;
  const double tolerance_rms =
      elements == 0 ? 0 : std::sqrt(tally.tolerance_squares / static_cast<double>(elements));
  const bool zeros =
      elements > 0 && tally.all_zero && IsFloating(rule.dtype) && tally.significant > 0;
  const bool values = rule.kind == CompareKind::kValue;
  WrongOutputReport report;
  if (tally.wrong.count > 0) {
    report.reason = ReasonName(rule, tally.first_wrong);
    report.wrong_elements = static_cast<uint64_t>(tally.wrong.count);
  } else if (values && tally.errors.rms() > 1.0000001 * std::max(rule.rms_bound, tolerance_rms)) {
    // The factor is a hair of slack, because both sides are sums of rounded squares.
    report.reason = "error_bound";
    report.wrong_elements = tally.outside_tolerance;
  } else if (values && zeros) {
    report.reason = "value";
    report.wrong_elements = tally.significant;
  } else {
    return std::nullopt;
  }
  const OutputTally::Element& first = tally.wrong.count > 0 ? tally.first_wrong : tally.worst;
  report.first_index = Unflatten(first.index, shape);
  report.expected = first.expected;
  report.got = first.got;
  report.elements = elements;
  report.max_abs_error = tally.errors.max_abs;
  report.max_rel_error = tally.max_rel_error;
  report.rms_error = tally.errors.rms();
  if (tally.worst.index >= 0) {
    report.worst_index = Unflatten(tally.worst.index, shape);
    report.worst_expected = tally.worst.expected;
    report.worst_got = tally.worst.got;
  }
  report.tiles = tally.tiles;
  const std::string where = DescribePlaces(tally.wrong, shape, static_cast<int64_t>(elements));
  const std::string rounding = DescribeRounding(tally, report.wrong_elements);
  if (tally.unwritten > 0 && tally.unwritten == report.wrong_elements)
    report.pattern = where.empty() ? "never written" : "never written: " + where;
  else if (zeros)
    report.pattern = "all zero";
  else if (elements > 1 && tally.all_same)
    report.pattern = "all the same value";
  else if (!rounding.empty())
    report.pattern = where.empty() ? rounding : where + ": " + rounding;
  else
    report.pattern = where;
  return report;
}

OutputJudge::OutputJudge(const OutputSpec& output, Case timed_case, ElementRule rule,
                         std::vector<int64_t> shape)
    : output_(output.name),
      case_(std::move(timed_case)),
      rule_(rule),
      shape_(std::move(shape)),
      tiles_(shape_) {}

void OutputJudge::Measure(double expected, double got, double error) {
  if (error > worst_error_) {
    worst_error_ = error;
    tally_.worst = {at_, expected, got};
  }
  tally_.errors.sum_squares += error * error;
  tally_.errors.max_abs = std::max(tally_.errors.max_abs, error);
  if (expected != 0)
    tally_.max_rel_error = std::max(tally_.max_rel_error, error / std::abs(expected));
}

void OutputJudge::Wrong(ElementVerdict verdict, double expected, double got, bool unwritten) {
  if (tally_.wrong.count == 0) tally_.first_wrong = {at_, expected, got};
  if (unwritten) ++tally_.unwritten;
  if (rule_.kind == CompareKind::kQuantized && verdict == ElementVerdict::kValue &&
      UlpDistance(rule_.dtype, Quantize(rule_.dtype, expected), got) == 1) {
    ++(got < expected ? tally_.step_down : tally_.step_up);
    if (std::abs(got) < std::abs(expected)) ++tally_.step_toward_zero;
  }
  // What cannot be subtracted is the worst there is; the first such place is kept.
  if (verdict == ElementVerdict::kNanMismatch || verdict == ElementVerdict::kInfMismatch) {
    if (worst_error_ < std::numeric_limits<double>::infinity()) {
      worst_error_ = std::numeric_limits<double>::infinity();
      tally_.worst = {at_, expected, got};
    }
  }
  AddPlace(tally_.wrong, at_, shape_);
  tiles_.Add(at_);
}

void OutputJudge::Add(const Chunk& chunk) {
  CHECK(chunk.expected.size() == chunk.got.size(), "one expected value an element");
  if (at_ == 0 && !chunk.got.empty()) first_got_ = chunk.got[0];
  const bool values = rule_.kind == CompareKind::kValue;
  const double noticeable = NoticeableOf(rule_);
  ElementRule own = rule_;
  for (size_t i = 0; i < chunk.got.size(); ++i, ++at_) {
    const double expected = chunk.expected[i], got = chunk.got[i];
    tally_.all_zero = tally_.all_zero && got == 0;
    tally_.all_same = tally_.all_same && got == first_got_;
    if (std::abs(expected) > noticeable) ++tally_.significant;
    if (!chunk.atol.empty()) own.atol = chunk.atol[i];
    if (!chunk.max_bound.empty()) own.max_bound = chunk.max_bound[i];
    ElementVerdict verdict = JudgeElement(own, expected, got);
    if (rule_.kind == CompareKind::kIndexByValue && !chunk.points_at_equal.empty())
      verdict = chunk.points_at_equal[i] ? ElementVerdict::kMatch : ElementVerdict::kValue;
    const double error = std::abs(got - expected);
    if (std::isfinite(error)) Measure(expected, got, error);
    if (values && std::isfinite(expected)) {
      const double tolerance = own.atol + own.rtol * std::abs(expected);
      tally_.tolerance_squares += tolerance * tolerance;
      if (error > tolerance) ++tally_.outside_tolerance;
    }
    if (verdict != ElementVerdict::kMatch)
      Wrong(verdict, expected, got, !chunk.unwritten.empty() && chunk.unwritten[i]);
  }
}

void OutputJudge::AddWhole(std::span<const int64_t> expected, std::span<const int64_t> got,
                           std::span<const uint8_t> unwritten) {
  CHECK(expected.size() == got.size(), "one expected value an element");
  const bool is_unsigned = rule_.dtype == Dtype::kUint64;
  const auto number = [&](int64_t bits) {
    return is_unsigned ? static_cast<double>(static_cast<uint64_t>(bits))
                       : static_cast<double>(bits);
  };
  if (at_ == 0 && !got.empty()) first_got_ = number(got[0]);
  for (size_t i = 0; i < got.size(); ++i, ++at_) {
    const double e = number(expected[i]), g = number(got[i]);
    tally_.all_zero = tally_.all_zero && got[i] == 0;
    tally_.all_same = tally_.all_same && g == first_got_;
    const auto e_bits = static_cast<uint64_t>(expected[i]), g_bits = static_cast<uint64_t>(got[i]);
    const bool below = is_unsigned ? g_bits < e_bits : got[i] < expected[i];
    const auto error = static_cast<double>(below ? e_bits - g_bits : g_bits - e_bits);
    Measure(e, g, error);
    const double tolerance = rule_.kind == CompareKind::kValue
                                 ? std::max(rule_.atol + rule_.rtol * std::abs(e), rule_.max_bound)
                             : rule_.kind == CompareKind::kUlp ? rule_.ulps
                                                               : 0;
    tally_.tolerance_squares += tolerance * tolerance;
    if (error > tolerance) Wrong(ElementVerdict::kValue, e, g, !unwritten.empty() && unwritten[i]);
  }
}

std::optional<WrongOutputReport> OutputJudge::Finish() {
  tally_.errors.elements = static_cast<uint64_t>(at_);
  tally_.tiles = tiles_.tiles();
  std::optional<WrongOutputReport> report = ReportOf(tally_, rule_, shape_);
  if (report) {
    report->output = output_;
    report->failed_case = case_;
  }
  return report;
}

}  // namespace warpsmith
