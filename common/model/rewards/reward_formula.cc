#include "common/model/rewards/reward_formula.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <optional>

#include "common/base/parse.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/rewards/reward.h"
#include "common/model/tasks/expression_parser.h"

namespace warpsmith {
namespace {

// A figure without a value was not measured.
using RewardFigures = std::map<std::string, std::optional<double>>;

std::vector<Outcome> FailedOutcomes() {
  return {Rejected{},         CompileError{}, ResourceError{}, LaunchError{}, WrongOutput{},
          Nondeterministic{}, Timeout{},      DeviceFault{},   Violation{}};
}

std::string FigureSuffix(std::string_view baseline) {
  std::string suffix(baseline);
  std::ranges::replace(suffix, '-', '_');
  return suffix;
}

// Returns the geometric mean over the timed cases, or nothing if one of them lacks the figure.
std::optional<double> MeanJoules(const Correct& correct,
                                 std::optional<double> Measurement::*figure) {
  const std::vector<Measurement> cases = MeasurementsAgainst(correct, "eager");
  double logs = 0;
  for (const Measurement& one : cases) {
    const double joules = (one.*figure).value_or(0);
    if (!(joules > 0)) return std::nullopt;
    logs += std::log(joules);
  }
  if (cases.empty()) return std::nullopt;
  return std::exp(logs / static_cast<double>(cases.size()));
}

RewardFigures FiguresOf(const Evaluation& evaluation) {
  const Outcome& outcome = evaluation.outcome;
  const bool correct = IsCorrect(outcome);
  RewardFigures figures{{"correct", correct}, {"measured_speedup", SpeedupOf(outcome)}};
  for (const Outcome& failure : FailedOutcomes())
    figures[OutcomeName(failure)] = outcome.index() == failure.index();
  for (const RewardKind kind : {RewardKind::kMilestone, RewardKind::kHybrid, RewardKind::kSpeedup})
    figures[ToString(kind)] = Reward(kind, outcome);

  // Measurements at other sizes than the task's are 0, like those of an infinitely slow kernel.
  const bool counts = correct && ResizedTimings(outcome) == nullptr;
  // The flag `has_GROUP` is 1 if all figures of the group were measured.
  const auto add_group = [&](const std::string& group, const RewardFigures& members) {
    const bool measured = correct && std::ranges::all_of(members, [](const auto& member) {
                            return member.second.has_value();
                          });
    figures["has_" + group] = measured;
    for (const auto& [name, value] : members) figures[name] = counts ? value : 0.0;
  };
  const Correct timed = correct ? std::get<Correct>(WithTimingsAtAnySizes(outcome)) : Correct{};
  for (const std::string_view baseline : {kCompileBaseline, kMaxAutotuneBaseline, {"graph"}}) {
    const std::string suffix = FigureSuffix(baseline);
    std::optional<double> measured, low;
    if (const double speedup = SpeedupOver(timed, baseline); speedup > 0) {
      measured = speedup;
      low = RangeOver(timed, baseline).low;
    }
    add_group(suffix, {{"speedup_" + suffix, low}, {"measured_speedup_" + suffix, measured}});
  }
  add_group("energy", {{"candidate_joules", MeanJoules(timed, &Measurement::candidate_joules)},
                       {"baseline_joules", MeanJoules(timed, &Measurement::baseline_joules)}});
  add_group("kernel_share", {{"kernel_share", evaluation.kernel_share}});
  return figures;
}

const RewardFigures& FiguresOfFailure() {
  static const RewardFigures kFigures = FiguresOf({.outcome = Rejected{}});
  return kFigures;
}

struct FormulaFunction {
  std::string_view name;
  size_t arguments;  // 0 means two or more.
  double (*compute)(const std::vector<double>&);
};
using RealArguments = const std::vector<double>&;
constexpr std::array kFormulaFunctions = {
    FormulaFunction{"abs", 1, [](RealArguments x) { return std::abs(x[0]); }},
    FormulaFunction{"clamp", 3,
                    [](RealArguments x) { return std::min(std::max(x[0], x[1]), x[2]); }},
    FormulaFunction{"exp", 1, [](RealArguments x) { return std::exp(x[0]); }},
    FormulaFunction{"log", 1, [](RealArguments x) { return std::log(x[0]); }},
    FormulaFunction{"log2", 1, [](RealArguments x) { return std::log2(x[0]); }},
    FormulaFunction{"max", 0, [](RealArguments x) { return std::ranges::max(x); }},
    FormulaFunction{"min", 0, [](RealArguments x) { return std::ranges::min(x); }},
    FormulaFunction{"pow", 2, [](RealArguments x) { return std::pow(x[0], x[1]); }},
    FormulaFunction{"sqrt", 1, [](RealArguments x) { return std::sqrt(x[0]); }},
    FormulaFunction{"tanh", 1, [](RealArguments x) { return std::tanh(x[0]); }},
};

class RealArithmetic {
 public:
  using Value = double;

  explicit RealArithmetic(const RewardFigures& figures) : figures_(&figures) {}

  static Result<double> Literal(std::string_view token) {
    const std::optional<double> value = ParseWhole<double>(token);
    if (value && std::isfinite(*value)) return *value;
    return Invalid(fmt::format("`{}` is not a finite decimal number", token));
  }

  [[nodiscard]] Result<double> Name(const std::string& name, bool needed) const {
    const auto figure = figures_->find(name);
    if (figure == figures_->end())
      return Invalid(fmt::format("there is no figure `{}`; the figures are {}", name,
                                 fmt::join(RewardFigureNames(), ", ")));
    if (figure->second || !needed) return figure->second.value_or(1);
    return Invalid(fmt::format("`{}` was not measured; test a `has_` figure first", name));
  }

  static Status CheckFunction(const std::string& name) {
    std::vector<std::string_view> names;
    for (const FormulaFunction& function : kFormulaFunctions) {
      if (function.name == name) return {};
      names.push_back(function.name);
    }
    return Invalid(fmt::format("there is no function `{}`; the functions are {}", name,
                               fmt::join(names, ", ")));
  }

  static Result<double> Call(const std::string& name, RealArguments arguments, bool needed) {
    const FormulaFunction& function =
        *std::ranges::find(kFormulaFunctions, name, &FormulaFunction::name);
    const size_t count = function.arguments;
    if (count == 0 ? arguments.size() < 2 : arguments.size() != count)
      return Invalid(fmt::format("{} takes {} argument{}, not {}", name,
                                 count == 0 ? "2 or more" : std::to_string(count),
                                 count == 1 ? "" : "s", arguments.size()));
    const double value = needed ? function.compute(arguments) : 1;
    if (std::isfinite(value)) return value;
    return Invalid(fmt::format("{}({:g}) is not finite", name, fmt::join(arguments, ", ")));
  }

  static Result<double> Apply(std::string_view op, double a, double b) {
    const double value = op == "+"   ? a + b
                         : op == "-" ? a - b
                         : op == "*" ? a * b
                         : b == 0    ? NAN
                         : op == "/" ? a / b
                                     : std::fmod(a, b);
    if (std::isfinite(value)) return value;
    return Invalid(fmt::format("{:g} {} {:g} is not finite", a, op, b));
  }

 private:
  static tl::unexpected<Error> Invalid(std::string why) {
    return Fail(ErrorCode::kInvalidInput, std::move(why));
  }

  const RewardFigures* figures_;
};

Result<double> RunFormula(std::string_view formula, const RewardFigures& figures, bool computes) {
  ExpressionParser parser(formula, RealArithmetic(figures), computes);
  const Result<double> value = parser.Run();
  if (value || parser.problem_position() == 0) return value;
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("at character {} {}", parser.problem_position(), value.error().message));
}

}  // namespace

Status CheckRewardFormula(std::string_view formula) {
  if (formula.empty()) return {};
  if (const auto parsed = RunFormula(formula, FiguresOfFailure(), false); !parsed)
    return Wrap(parsed.error(), "reward");
  // Masking a whole kind of failure would hide it from training.
  for (const Outcome& failure : FailedOutcomes())
    if (const auto value = FormulaValue(formula, {.outcome = failure}); !value)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("reward: {}. The outcome `{}` needs a value too, and its measured "
                              "figures are 0; write `correct ? A : B`",
                              value.error().message, OutcomeName(failure)));
  return {};
}

FormulaNeeds NeedsOfFormula(std::string_view formula) {
  if (formula.empty()) return {};
  ExpressionParser parser(formula, RealArithmetic(FiguresOfFailure()), false);
  if (!parser.Run()) return {};
  const auto names = [&](const std::string& suffix) {
    return std::ranges::any_of(parser.used(),
                               [&](const std::string& name) { return name.ends_with(suffix); });
  };
  FormulaNeeds needs{.extra = {.energy = names("_joules") || names("_energy"),
                               .kernel_share = names("kernel_share"),
                               .graph = names("_graph")}};
  for (const std::string_view baseline : kCompiledBaselines)
    if (names("_" + FigureSuffix(baseline))) needs.baselines.emplace_back(baseline);
  return needs;
}

Result<double> FormulaValue(std::string_view formula, const Evaluation& evaluation) {
  Result<double> computed = RunFormula(formula, FiguresOf(evaluation), true);
  // A solution must not get its reward masked by refusing the task's sizes.
  if (!computed && ResizedTimings(evaluation.outcome) != nullptr)
    computed = RunFormula(formula, FiguresOfFailure(), true);
  ASSIGN_OR_RETURN(const double value, computed);
  if (std::abs(value) <= kMaxFormulaReward) return value;
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("the value {:g} exceeds {:g} in magnitude", value, kMaxFormulaReward));
}

void MaskIfFormulaHasNoValue(std::string_view formula, Evaluation& evaluation) {
  if (formula.empty() || !IsRewarded(evaluation.outcome)) return;
  const Result<double> value = FormulaValue(formula, evaluation);
  if (value) return;
  // The formula fails for lack of these figures if giving them a value changes its result.
  const auto needs = [&](std::string_view suffix) {
    RewardFigures figures = FiguresOf(evaluation);
    for (auto& [name, figure] : figures)
      if (!figure && name.ends_with(suffix)) figure = 1;
    const Result<double> with = RunFormula(formula, figures, true);
    const Result<double> without = RunFormula(formula, FiguresOf(evaluation), true);
    return !without && (with || with.error().message != without.error().message);
  };
  const bool hopeless = evaluation.device.kind != DeviceKind::kCuda && needs("_joules");
  // A candidate chooses its figures' values, and can fail the runs that measure its share. It
  // cannot remove a baseline or an energy counter.
  const bool provoked = !needs("") || (needs("kernel_share") && SpeedupOf(evaluation.outcome) > 0 &&
                                       evaluation.host_code != HostCode::kDirect);
  evaluation.outcome = Infrastructure{
      .kind = hopeless ? InfrastructureKind::kBadTask : InfrastructureKind::kInternal,
      .detail =
          fmt::format("the reward formula has no value{}: {}",
                      hopeless ? ", because only GPUs count energy" : "", value.error().message),
      .provoked = provoked};
}

Result<double> RewardOf(RewardKind kind, std::string_view formula, const Evaluation& evaluation) {
  if (formula.empty()) return Reward(kind, evaluation.outcome);
  return FormulaValue(formula, evaluation);
}

double RewardAfterCheatInCall(RewardKind kind, std::string_view formula, double earned) {
  const Evaluation cheat{.outcome = Rejected{"", RejectionKind::kCheat}};
  return std::min(earned, RewardOf(kind, formula, cheat).value_or(earned));
}

std::vector<std::string> RewardFigureNames() {
  std::vector<std::string> names;
  for (const auto& [name, value] : FiguresOfFailure()) names.push_back(name);
  return names;
}

}  // namespace warpsmith
