#include "common/model/outcomes/plausible.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/reward.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/tasks/other_sizes.h"

namespace warpsmith {
namespace {

// Of logarithms: figures that were rounded on their way are the same.
constexpr double kSame = 1e-3;
// A ratio of medians is not the median of the ratios.
constexpr double kNear = 0.7;  // a factor of two
// The interval comes from samples drawn anew, and need not hold the middle to the last digit.
constexpr double kEdge = 0.05;
constexpr int64_t kMostTokens = 20'000'000;  // of one generation: no context is longer
constexpr double kMostCost = 1e6;

tl::unexpected<Error> Cannot(std::string why) {
  return Fail(ErrorCode::kInvalidInput, std::move(why));
}

// What the speed-up is over.
bool IsOverEager(const Measurement& m) { return m.baseline == "eager"; }

bool Positive(double value) { return std::isfinite(value) && value > 0; }

double MedianOf(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

// The speed-up that the measurement's own times say, as a logarithm, and how near it is to be.
struct Expected {
  double log_speedup = 0;
  double slack = kNear;
};

Expected SpeedupFrom(const Measurement& m) {
  const size_t blocks = m.candidate_block_us.size();
  if (blocks == 0 || blocks != m.baseline_block_us.size())
    return {std::log(m.baseline_us / m.candidate_us), kNear};
  std::vector<double> ratios;
  for (size_t i = 0; i < blocks; ++i)
    ratios.push_back(std::log(m.baseline_block_us[i] / m.candidate_block_us[i]));
  return {MedianOf(std::move(ratios)), kSame};
}

Status CheckTimes(const Measurement& m) {
  if (!Positive(m.candidate_us) || !Positive(m.baseline_us) || !Positive(m.speedup) ||
      !Positive(m.speedup_low) || !Positive(m.speedup_high))
    return Cannot("a time or speed-up that is not positive");
  for (const auto* blocks : {&m.candidate_block_us, &m.baseline_block_us})
    if (!std::ranges::all_of(*blocks, Positive)) return Cannot("a timing round of zero duration");
  const Expected expected = SpeedupFrom(m);
  if (std::abs(std::log(m.speedup) - expected.log_speedup) > expected.slack)
    return Cannot(fmt::format("a speed-up of {:.4g} where its times give {:.4g}", m.speedup,
                              std::exp(expected.log_speedup)));
  if (std::log(m.speedup_low / m.speedup) > kEdge || std::log(m.speedup / m.speedup_high) > kEdge)
    return Cannot("a speed-up outside its interval");
  if (m.comparison == Comparison::kFaster && m.speedup_low <= 1)
    return Cannot("a verdict of faster with an interval that includes a slowdown");
  return {};
}

// Returns whether these are the dimensions of `own`, each of them at most as large.
bool IsShrunkFrom(const Dims& dims, const Dims& own) {
  return dims.size() == own.size() && std::ranges::all_of(dims, [&](const auto& dim) {
           const auto limit = own.find(dim.first);
           return limit != own.end() && dim.second >= 1 && dim.second <= limit->second;
         });
}

// Returns the cases that the worker may have used. For a solution that refuses sizes, it keeps some
// of the train cases, or replaces them all by one that it shrinks from the problem's own sizes.
std::vector<Case> UsedCases(const Correct& correct, DeviceKind kind, const Task& task) {
  std::vector<Case> cases = CasesOf(task, kind);
  const auto& all = correct.measurements;
  const auto train = std::ranges::find(all, CaseRole::kTrain,
                                       [](const Measurement& m) { return m.timed_case.role; });
  if (!MayResize(task, kind) || train == all.end()) return cases;
  const bool replaced = std::ranges::count(cases, train->timed_case) == 0;
  std::erase_if(cases, [&](const Case& one) {
    return one.role == CaseRole::kTrain &&
           (replaced || std::ranges::count(all, one, &Measurement::timed_case) == 0);
  });
  if (replaced && IsShrunkFrom(train->timed_case.dims, task.cuda_cases.front().dims))
    cases.push_back(train->timed_case);
  return cases;
}

Status CheckMeasurement(const Measurement& m, DeviceKind kind, const std::vector<Case>& cases) {
  if (m.timed_case.role == CaseRole::kEdge || std::ranges::find(cases, m.timed_case) == cases.end())
    return Cannot("a measurement of a case that the task does not time on this device");
  if (m.device_kind != kind) return Cannot("a measurement of another kind of device");
  for (const double value : {m.candidate_us, m.baseline_us, m.speedup, m.speedup_low,
                             m.speedup_high, m.noise, m.floor_us, m.bytes, m.flops,
                             m.candidate_joules.value_or(0), m.baseline_joules.value_or(0)})
    if (!std::isfinite(value) || value < 0)
      return Cannot("a measurement with a non-finite or negative value");
  // Another baseline may have no figure.
  if (IsOverEager(m) || m.speedup > 0) RETURN_IF_ERROR(CheckTimes(m));
  if (m.below_floor || (m.speedup > 0 && m.candidate_us < m.floor_us))
    return Cannot(
        fmt::format("{:.4g} us, below the roofline bound of {:.4g}", m.candidate_us, m.floor_us));
  return {};
}

Status CheckCorrect(const Correct& correct, DeviceKind kind, const Task& task) {
  if (!std::isfinite(correct.speedup) || correct.speedup < 0)
    return Cannot("a non-finite or negative speed-up");
  double logs = 0;
  std::set<std::pair<CaseRole, Dims>> timed;
  const std::vector<Case> cases = UsedCases(correct, kind, task);
  for (const Measurement& m : correct.measurements) {
    RETURN_IF_ERROR(CheckMeasurement(m, kind, cases));
    if (!IsOverEager(m)) continue;
    if (!timed.emplace(m.timed_case.role, m.timed_case.dims).second)
      return Cannot("a case that was timed twice");
    logs += std::log(m.speedup);
  }
  if (timed.empty())
    return correct.speedup == 0 ? Status() : Cannot("a speed-up without a measurement");
  for (const Case& one : cases)
    if (one.role == CaseRole::kTrain && !timed.contains({one.role, one.dims}))
      return Cannot("measurements that leave out a case");
  const double said = std::log(correct.speedup), count = static_cast<double>(timed.size());
  if (!(std::abs(said - logs / count) <= kSame))
    return Cannot(fmt::format("a speed-up of {:.4g} where its measurements give {:.4g}",
                              correct.speedup, std::exp(logs / count)));
  return {};
}

}  // namespace

Status CheckEvaluation(const Evaluation& evaluation, const Task& task,
                       std::span<const DeviceFacts> devices) {
  if (!IsRewarded(evaluation.outcome)) return {};
  if (evaluation.task != task.id)
    return Cannot("an evaluation of task " + evaluation.task.value() + ", not " + task.id.value());
  const DeviceFacts& where = evaluation.device;
  const bool registered = std::ranges::any_of(devices, [&](const DeviceFacts& device) {
    return device.kind == where.kind && device.name == where.name && device.uuid == where.uuid;
  });
  if (!registered) return Cannot("an evaluation on a device that its worker does not have");
  if (const double share = evaluation.kernel_share.value_or(0); !(share >= 0 && share <= 1))
    return Cannot("a kernel share that is not between 0 and 1");
  const auto* correct = std::get_if<Correct>(&evaluation.outcome);
  return correct == nullptr ? Status() : CheckCorrect(*correct, where.kind, task);
}

Status CheckReward(const Judged& judged, RewardKind kind, std::string_view formula) {
  if (!std::isfinite(judged.reward)) return Cannot("a non-finite reward");
  const Outcome& outcome = judged.evaluation.outcome;
  if (!IsRewarded(outcome))
    return judged.reward == 0 ? Status() : Cannot("a reward for an infrastructure failure");
  // Only a later release may compute a run's own formula differently.
  if (formula.empty() ? judged.reward_version != kRewardVersion
                      : judged.reward_version > kRewardVersion)
    return {};
  const Result<double> earned = RewardOf(kind, formula, judged.evaluation);
  if (!earned) return Cannot("a reward where the run's formula has no value");
  const double due =
      judged.cheated_in_call ? RewardAfterCheatInCall(kind, formula, *earned) : *earned;
  if (std::abs(judged.reward - due) > 1e-6 * std::max(1.0, std::abs(due)))
    return Cannot(
        fmt::format("a reward of {:.4g} where the outcome earns {:.4g}", judged.reward, due));
  return {};
}

Status CheckSpending(const Spending& spent) {
  if (spent.tokens < 0 || spent.tokens > kMostTokens ||
      !(spent.cost >= 0 && spent.cost <= kMostCost))
    return Cannot(fmt::format("{} tokens for {}", spent.tokens, spent.cost));
  return {};
}

Status CheckGeneration(const Generation& generation, const PolicyKind* policy) {
  const size_t count = generation.ids.size();
  if (generation.log_probs.size() != count || generation.mask.size() != count)
    return Cannot("token ids without matching log-probabilities or mask entries");
  for (const int32_t id : generation.ids)
    if (id < 0 || (policy != nullptr && id >= policy->ids))
      return Cannot(fmt::format("an id of {}, which its policy does not have", id));
  for (const float log_prob : generation.log_probs)
    if (!std::isfinite(log_prob) || log_prob > 1e-4F)
      return Cannot(fmt::format("a log-probability of {}", log_prob));
  RETURN_IF_ERROR(CheckSpending(generation.spent));
  const auto& spans = generation.versions;
  for (size_t i = 0; i < spans.size(); ++i) {
    const bool in_order = i == 0 ? spans[i].first == 0 : spans[i].first > spans[i - 1].first;
    if (!in_order || (i > 0 && spans[i].first >= count))
      return Cannot("versions of ids that it does not have");
  }
  return {};
}

bool MaskAbsurdSpeedup(Outcome& outcome) {
  const double speedup = SpeedupOf(outcome);
  if (!(speedup > kMostSpeedup)) return false;
  outcome = Infrastructure{InfrastructureKind::kInternal,
                           fmt::format("a speed-up of {:.4g} is implausible and was masked. Check "
                                       "the task's reference for redundant work",
                                       speedup)};
  return true;
}

}  // namespace warpsmith
