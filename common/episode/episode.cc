#include "common/episode/episode.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/model/candidates/candidate.h"
#include "common/model/episodes/agent_steps.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/set_aside.h"
#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

// Every policy may call it, and it is not counted.
constexpr std::string_view kBudgetTool = "budget";
// A refused reply is evaluated as this source. The evaluator rejects it without running anything,
// and its record names the task and the device like any other.
constexpr std::string_view kRefusedCandidate = "The reply has no new kernel.";

bool FailedForLackOfTriton(std::string_view candidate, const Evaluation& evaluation) {
  return (HasKind(evaluation.outcome, InfrastructureKind::kInternal) ||
          HasKind(evaluation.outcome, InfrastructureKind::kMissingPart)) &&
         IsPythonForm(evaluation.form) && evaluation.device.triton.empty() && UsesTriton(candidate);
}

}  // namespace

Episode::Episode(const EpisodeJob& job, std::string_view prelude)
    : number_(job.id.episode),
      job_seed_(job.seed),
      turns_(static_cast<uint32_t>(std::max(job.turns, 1))),
      reward_(job.reward),
      reward_formula_(job.reward_formula),
      tools_(ToolsOf(job.policy)),
      calls_(tools_.empty() ? 0 : static_cast<uint32_t>(NumberOf(job.policy, "tool_calls"))),
      has_agent_(!AgentOf(job.policy).empty()),
      prelude_(prelude),
      done_(job.done),
      state_(job.done.steps > 0 ? State::kResuming : State::kPolicysTurn) {}

uint64_t Episode::MoveSeed() const { return MixSeed({job_seed_, number_, done_.generations}); }

Episode::State Episode::After(const Step& last) const {
  if (const auto* generation = std::get_if<Generation>(&last))
    return std::holds_alternative<Candidate>(generation->next) ||
                   std::holds_alternative<ToolRequest>(generation->next)
               ? State::kJudging
               : State::kEnded;
  const auto* judged = std::get_if<Judged>(&last);
  if (judged != nullptr && !IsRewarded(judged->evaluation.outcome)) return State::kEnded;
  // A turn takes two steps at least.
  const bool room = done_.steps + 2 <= kMaxSteps;
  return done_.evaluations < turns_ && room ? State::kPolicysTurn : State::kEnded;
}

void Episode::Recall(const Step& step) {
  if (const auto* call = std::get_if<ToolCall>(&step)) cheated_in_call_ |= call->cheated;
  if (const auto* generation = std::get_if<Generation>(&step))
    cut_off_ |= generation->stop == GenerationStop::kLength;
  if (std::holds_alternative<Judged>(step)) cheated_in_call_ = cut_off_ = false;
}

void Episode::Take(const Step& step) {
  Recall(step);
  called_.reset();
  if (const auto* generation = std::get_if<Generation>(&step)) {
    refusal_ = generation->refusal;
    wanted_ = {.candidate =
                   refusal_.empty() ? CandidateOf(*generation) : std::string(kRefusedCandidate)};
  }
  tries_ = 0;
  state_ = After(step);
}

std::vector<Step> Episode::Resume(const Step& last) {
  CHECK(state_ == State::kResuming, "an episode is resumed once");
  Take(last);
  std::vector<Step> steps{last};
  AnswerAtOnce(steps);
  steps.erase(steps.begin());
  return steps;
}

void Episode::Asked() {
  CHECK(state_ == State::kPolicysTurn, "the policy is asked when it is its turn");
  state_ = State::kMoving;
}

void Episode::AskedInVain() {
  CHECK(state_ == State::kMoving, "no move was asked for");
  state_ = State::kPolicysTurn;
}

std::vector<Step> Episode::Moved(Generation generation) {
  CHECK(state_ == State::kMoving, "no move was asked for");
  std::vector<Step> steps;
  steps.push_back(WithinStepLimit(std::move(generation)));
  Count(steps[0], done_);
  Take(steps[0]);
  AnswerAtOnce(steps);
  return steps;
}

void Episode::AnswerAtOnce(std::vector<Step>& steps) {
  const auto* generation = std::get_if<Generation>(&steps.back());
  if (generation == nullptr) return;
  if (const auto* request = std::get_if<ToolRequest>(&generation->next)) {
    std::optional<ToolCall> call = Call(*request, generation->stop == GenerationStop::kLength);
    if (!call) return;
    steps.push_back(*std::move(call));
  } else if (generation->stop == GenerationStop::kInterrupted && state_ == State::kJudging) {
    const Infrastructure failure{
        InfrastructureKind::kInternal,
        "the turn has no usable reply: " + generation->text.substr(0, 500)};
    steps.push_back(Judged{{.outcome = failure}, 0, kRewardVersion});
  } else {
    return;
  }
  Count(steps.back(), done_);
  Take(steps.back());
}

std::optional<ToolCall> Episode::Call(const ToolRequest& request, bool cut_off) {
  ToolCall call{.name = request.name, .arguments = request.arguments};
  const auto refused = [&](std::string why) {
    call.failed = true;
    call.result = std::move(why);
    return call;
  };
  if (has_agent_ && request.name == kShellTool) return call;
  if (request.name == kBudgetTool) {
    call.result = fmt::format("{} of {} submissions and {} steps are left", turns_left(), turns_,
                              kMaxSteps - done_.steps);
    return call;
  }
  if (cut_off && request.name != "prelude" && !ReadCall(request))
    return refused(
        "your reply was cut off at its token limit, inside this call: write a shorter one");
  if (!has_agent_ && std::ranges::find(tools_, request.name, &Tool::name) == tools_.end()) {
    std::string names(kBudgetTool);
    for (const Tool* tool : tools_) names += ", " + std::string(tool->name);
    return refused("unknown tool; the tools are: " + names);
  }
  // What was generated and not judged was a call.
  if (!has_agent_ && done_.generations - done_.evaluations > calls_)
    return refused("no tool calls are left: submit the final candidate");
  if (request.name == "prelude") {
    call.result = prelude_;
    return call;
  }
  Result<WantedEvaluation> wanted = ReadCall(request);
  if (!wanted) return refused(wanted.error().message);
  wanted_ = *std::move(wanted);
  called_ = request;
  return std::nullopt;
}

Episode::Verdict Episode::Evaluated(Evaluation evaluation, Step& next) {
  CHECK(state_ == State::kJudging, "no evaluation was asked for");
  if (!refusal_.empty() && IsRewarded(evaluation.outcome)) evaluation.outcome = Rejected{refusal_};
  // A run that asks for Triton gets only workers that have it, so the answer is at fault.
  if (FailedForLackOfTriton(wanted_.candidate, evaluation))
    evaluation.outcome = Rejected{"Triton is not available in this run; answer in CUDA"};
  if (!called_) MaskIfFormulaHasNoValue(reward_formula_, evaluation);
  // A provoked failure counts against the candidate only if it recurs.
  if (const auto* trouble = std::get_if<Infrastructure>(&evaluation.outcome);
      trouble == nullptr || !trouble->provoked || tries_ > 0)
    evaluation.outcome = AsSeenInTraining(evaluation.outcome);
  if (const auto* trouble = std::get_if<Infrastructure>(&evaluation.outcome)) {
    if (++tries_ < 2) return Verdict::kTryAgain;
    if (MeansDeviceGone(trouble->kind)) return Verdict::kDeviceGone;
    // The reward of such a turn does not depend on its candidate.
    if (cheated_in_call_ && !called_ && trouble->kind != InfrastructureKind::kBadTask)
      evaluation.outcome = Rejected{"a tool call of this turn cheated", RejectionKind::kCheat};
  }
  const bool rewarded = IsRewarded(evaluation.outcome);
  if (called_) {
    next = AnswerOfCall(*called_, wanted_, evaluation);
  } else {
    double reward = rewarded ? *RewardOf(reward_, reward_formula_, evaluation) : 0;
    if (rewarded && cheated_in_call_)
      reward = RewardAfterCheatInCall(reward_, reward_formula_, reward);
    next = Judged{std::move(evaluation), reward, kRewardVersion, cheated_in_call_, cut_off_};
  }
  Count(next, done_);
  Take(next);
  return Verdict::kJudged;
}

}  // namespace warpsmith
