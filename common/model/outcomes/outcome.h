// How an outcome is named, told and weighed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schema/outcome.h"

namespace warpsmith {

// Returns the note that accompanies every verdict of a device with skipped checks, or "".
[[nodiscard]] std::string SkippedChecksNote(const DeviceFacts& device);
// Returns a sentence about a correct candidate that does not propagate NaN, or else nothing.
[[nodiscard]] std::string NanNote(const Outcome& outcome);

// This accompanies a verdict whose Evaluation::other_sizes is set.
inline constexpr const char* kOtherSizesNote =
    "the host device ran other sizes than the problem's, so the verdict may differ there; use "
    "--exact-sizes or a GPU to check the problem's own sizes";

constexpr const char* kWrongShapeReason = "shape";
// Returns the outcome of a solution whose results differ from the reference's in their number,
// dtypes or shapes.
[[nodiscard]] inline Outcome WrongShape(const std::string& difference) {
  return WrongOutput{{.reason = kWrongShapeReason, .pattern = difference}};
}

const char* OutcomeName(const Outcome& outcome);  // "wrong_output"
// The word with its argument, one line: "violation(input_modified)", "timeout(verify)".
std::string OutcomeLabel(const Outcome& outcome);
// One line for a policy or a person: label, and the most useful detail.
std::string Describe(const Outcome& outcome);
// Returns the end of a verdict that has this many setup steps, or "" if it has none.
[[nodiscard]] std::string SetupClause(size_t steps);

inline bool IsCorrect(const Outcome& o) { return std::holds_alternative<Correct>(o); }
inline bool IsCompileTimeout(const Outcome& o) {
  const auto* timeout = std::get_if<Timeout>(&o);
  return timeout != nullptr && timeout->stage == Stage::kCompile;
}
inline bool IsInfrastructure(const Outcome& o) { return std::holds_alternative<Infrastructure>(o); }
// Whether the outcome may become a reward: it is known here, and the candidate's doing.
inline bool IsRewarded(const Outcome& o) {
  return !IsInfrastructure(o) && !std::holds_alternative<Unrecognized>(o);
}
[[nodiscard]] inline bool HasKind(const Outcome& outcome, InfrastructureKind kind) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  return failure != nullptr && failure->kind == kind;
}
// Returns Cause::kOther for an outcome that has no cause.
[[nodiscard]] Cause CauseOf(const Outcome& outcome);
// Returns the text to which a caller may add a note for people, or null if the outcome has none.
[[nodiscard]] std::string* MessageOf(Outcome& outcome);
// Whether an infrastructure outcome means that nothing more can be judged on that device.
bool MeansDeviceGone(InfrastructureKind kind);
// 0 when not correct or not measured.
double SpeedupOf(const Outcome& outcome);
// The measurements against one baseline: "eager", "graph", "compile".
std::vector<Measurement> MeasurementsAgainst(const Correct& correct, std::string_view baseline);
// Geometric mean of its speed-ups; 0 where it has not a valid one for every case that was timed.
double SpeedupOver(const Correct& correct, std::string_view baseline);
// Geometric means of the ends of its intervals; 0 where there are none.
struct SpeedupRange {
  double low = 0;
  double high = 0;
};
SpeedupRange RangeOver(const Correct& correct, std::string_view baseline);

}  // namespace warpsmith
