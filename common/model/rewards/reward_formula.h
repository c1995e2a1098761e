// Rewards that a user writes as a formula over an evaluation's figures, such as
// `correct ? 0.5 + 0.5 * min(speedup, 3) + 0.5 * kernel_share : 0`. expression_parser.h has the
// grammar, and the description of `reward` in schema/run.schema.json lists the figures. Pure.
//
// A failed candidate has 0 for every measured figure. A correct one may lack a figure, for example
// the energy on a device without a counter. A formula that then needs it has no value.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/outcome.h"

namespace warpsmith {

// A larger reward would overflow in the float32 loss after it is squared and summed.
constexpr double kMaxFormulaReward = 1e6;

// kInvalidInput gives the problem and its position: a syntax error, an unknown name, or a kind of
// failure for which the formula has no value. An empty text passes, because it means no formula.
[[nodiscard]] Status CheckRewardFormula(std::string_view formula);

// What an evaluation must measure because the formula names it.
struct FormulaNeeds {
  ExtraFigures extra;
  std::vector<std::string> baselines;
};
[[nodiscard]] FormulaNeeds NeedsOfFormula(std::string_view formula);

// Returns a finite value. kInvalidInput: the formula needs a figure that was not measured, an
// intermediate result is not finite, or the value exceeds kMaxFormulaReward in magnitude. The
// outcome must be rewarded (IsRewarded).
[[nodiscard]] Result<double> FormulaValue(std::string_view formula, const Evaluation& evaluation);

// Replaces an outcome for which the formula has no value by an infrastructure outcome with the
// reason, so that no learner trains on it. Its kind is kBadTask, which fails the run, if the
// formula needs energy figures and the device is no GPU. It is `provoked` unless a figure is
// missing for a reason outside the candidate.
void MaskIfFormulaHasNoValue(std::string_view formula, Evaluation& evaluation);

// Returns the formula's value if there is a formula, and otherwise the reward of this kind.
[[nodiscard]] Result<double> RewardOf(RewardKind kind, std::string_view formula,
                                      const Evaluation& evaluation);

// Returns the reward of a turn whose candidate has `earned` this much, after one of its tool calls
// was a cheat. It is at most the reward of a rejected cheat, so a tool is no free way to try one.
[[nodiscard]] double RewardAfterCheatInCall(RewardKind kind, std::string_view formula,
                                            double earned);

// Returns the names that a formula may use.
[[nodiscard]] std::vector<std::string> RewardFigureNames();

}  // namespace warpsmith
