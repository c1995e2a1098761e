// Whether an output is right, and how it is wrong: element by element, free of any device.
//
// An element passes if it is within the task's tolerance, atol + rtol * |expected|, or within eight
// times the largest error that a strict baseline makes on this case; all together must keep the RMS
// error within twice the baseline's, or within the tolerance's own RMS (docs/evaluation.md).
// A quantized element must be the nearest number to a value within the tolerance (quantization.h).
// NaN and infinities match in place. An output of nothing but zeros is never taken for values
// that the baseline can tell from zero, however wide the tolerance.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/task.h"
#include "evaluator/judgement/wrong_tiles.h"

namespace warpsmith {

constexpr double kRmsFactor = 2;  // of the strict baseline's errors
constexpr double kMaxFactor = 8;

struct ErrorStats {
  uint64_t elements = 0;
  double sum_squares = 0;  // of the finite differences
  double max_abs = 0;
  double rms() const;
  void Merge(const ErrorStats& other);
};

// What one output of one case is held to.
struct ElementRule {
  CompareKind kind = CompareKind::kValue;
  Dtype dtype = Dtype::kFloat32;
  double rtol = 0;
  double atol = 0;
  int ulps = 0;
  bool equal_nan = false;
  double max_bound = 0;  // absolute; 0: the tolerance alone
  double rms_bound = 0;
};

// `expected_rms` gives the default atol: rtol * RMS(expected). `baseline` may be empty (no
// elements).
ElementRule MakeRule(const OutputSpec& output, double expected_rms, const ErrorStats& baseline);
// The same for two results that each may be off by as much: a timed output against the baseline's.
ElementRule AgainstBaseline(const ElementRule& rule, const ErrorStats& baseline);

enum class ElementVerdict { kMatch, kValue, kNanMismatch, kInfMismatch };

// One element of any kind but kIndexByValue, which needs the values pointed at (OutputJudge).
// `expected` and `got` are exact in a double; for kExact and kUlp `expected` is of the rule's
// dtype.
ElementVerdict JudgeElement(const ElementRule& rule, double expected, double got);

// Representable numbers of `dtype` between two of them; no NaN.
uint64_t UlpDistance(Dtype dtype, double a, double b);

// Values of at most this magnitude are no evidence against an output of zeros.
[[nodiscard]] double NoticeableOf(const ElementRule& rule);

// Locates the wrong elements of an output by their flat indices.
struct WrongPlaces {
  int64_t count = 0;
  int64_t first = 0, last = 0;
  int64_t least_gap = 0, most_gap = 0;  // These lie between successive ones.
  std::vector<int64_t> least, most;     // These bound the index in each dimension.
};

// Holds all that a report needs to know of an output's elements, in memory of a fixed size.
// OutputJudge defines each member, and a device computes the same by reductions.
struct OutputTally {
  struct Element {
    int64_t index = -1;
    double expected = 0, got = 0;
  };
  ErrorStats errors;
  double max_rel_error = 0;
  double tolerance_squares = 0;
  uint64_t outside_tolerance = 0;
  uint64_t significant = 0;  // These expected values are noticeable.
  bool all_zero = true, all_same = true;
  Element worst;  // A NaN or an infinity is worse than any number, and the first of equals counts.

  WrongPlaces wrong;
  std::optional<WrongTiles> tiles;
  Element first_wrong;
  uint64_t unwritten = 0;  // These wrong elements still hold their poison.
  // These count the wrong quantized elements that are one step from the nearest number.
  uint64_t step_down = 0, step_up = 0, step_toward_zero = 0;
};

// Returns nothing if the output is right. The caller names the output and the case.
[[nodiscard]] std::optional<WrongOutputReport> ReportOf(const OutputTally& tally,
                                                        const ElementRule& rule,
                                                        std::span<const int64_t> shape);

// Judges one output, chunk by chunk in order. Value type with memory of a fixed size.
class OutputJudge {
 public:
  OutputJudge(const OutputSpec& output, Case timed_case, ElementRule rule,
              std::vector<int64_t> shape);

  struct Chunk {
    std::span<const double> expected;
    std::span<const double> got;
    std::span<const uint8_t> unwritten;        // 1: still the poison; empty: unknown
    std::span<const uint8_t> points_at_equal;  // kIndexByValue: 1: a fresh index to an equal value
    std::span<const double> atol, max_bound;   // of each element; empty: the rule's
  };
  void Add(const Chunk& chunk);
  // Whole numbers beyond a double's 53 bits; kExact, or kUlp or kValue with the difference taken
  // exactly. The elements of a uint64 output are passed as their bits.
  void AddWhole(std::span<const int64_t> expected, std::span<const int64_t> got,
                std::span<const uint8_t> unwritten);

  // Nothing: the output is right. Call once all elements are in.
  std::optional<WrongOutputReport> Finish();

 private:
  void Wrong(ElementVerdict verdict, double expected, double got, bool unwritten);
  void Measure(double expected, double got, double error);

  std::string output_;
  Case case_;
  ElementRule rule_;
  std::vector<int64_t> shape_;
  OutputTally tally_;
  TileMarker tiles_;
  int64_t at_ = 0;
  double worst_error_ = -1;
  double first_got_ = 0;
};

// A flat index in every dimension; empty for a scalar.
std::vector<int64_t> Unflatten(int64_t flat, std::span<const int64_t> shape);

}  // namespace warpsmith
