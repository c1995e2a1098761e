#include "gateway/core/episodes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "common/episode/episode.h"
#include "common/model/candidates/reply.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/episode_reward.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/policy_kind.h"
#include "common/serving/core/tool_messages.h"
#include "common/wire/known.h"
#include "gateway/core/reading.h"
#include "schema/http.h"

namespace warpsmith {
namespace {

// Parses a member of the request that holds JSON as text.
template <typename T>
Result<T> ReadEmbedded(const std::string& member, const std::string& text) {
  ASSIGN_OR_RETURN(const Json json, ReadRequestJson(text, member));
  if (json.is_array() && json.size() > kMaxSteps)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} has more than {} steps", member, kMaxSteps));
  T value;
  RETURN_IF_ERROR(PartFromJson(json, member, value));
  return value;
}

Result<EpisodeJob> JobOf(const EpisodeRequest& request) {
  if (request.turns < 1) return Fail(ErrorCode::kInvalidInput, "turns: write at least 1");
  EpisodeJob job{.policy = {.kind = "llm",
                            .settings = {{"tools", fmt::to_string(fmt::join(request.tools, " "))},
                                         {"tool_calls", std::to_string(request.tool_calls)}}},
                 .turns = request.turns};
  RETURN_IF_ERROR(CheckPolicy(job.policy));
  if (const auto kind = ParseWord<RewardKind>(request.reward)) {
    job.reward = *kind;
  } else {
    RETURN_IF_ERROR(CheckRewardFormula(request.reward));
    job.reward_formula = request.reward;
  }
  return job;
}

Generation GenerationOf(const EpisodeRequest& request, const std::vector<Step>& steps) {
  Attempts attempts;
  for (const Step& step : steps) attempts.Add(step);
  Generation reply{.stop = request.cut_off ? GenerationStop::kLength : GenerationStop::kDone};
  if (request.calls > 0 && !request.tools.empty() && attempts.called() < request.tool_calls)
    reply.next = ToolRequest{request.tool, request.arguments};
  else
    reply.next = Candidate{CandidateIn(request.reply)};
  attempts.SubmitEditedKernel(request.reply, {}, reply);
  attempts.SubmitTestedKernel(reply);
  return reply;
}

// Returns the step that the evaluation leads to, or nothing if the device was lost.
Result<std::vector<Step>> StepsAfter(const std::string& result, Episode& episode) {
  ASSIGN_OR_RETURN(const auto evaluation, ReadEmbedded<Evaluation>("evaluation", result));
  RETURN_IF_ERROR(CheckKnown(evaluation));
  Step next;
  Episode::Verdict verdict = Episode::Verdict::kTryAgain;
  // The worker has already repeated an evaluation that ended in an infrastructure failure.
  while (verdict == Episode::Verdict::kTryAgain) verdict = episode.Evaluated(evaluation, next);
  if (verdict == Episode::Verdict::kDeviceGone) return std::vector<Step>();
  return std::vector<Step>{std::move(next)};
}

std::optional<EpisodeRewards> EpisodeRewardsOf(const std::vector<Step>& steps) {
  const std::vector<TurnReward> turns = UnmaskedRewards(RewardsOfTurns(TurnsOf(steps), true));
  if (turns.empty()) return std::nullopt;
  return EpisodeRewards{.best = EpisodeReward("best", turns),
                        .last = EpisodeReward("last", turns),
                        .mean = EpisodeReward("mean", turns)};
}

Result<EpisodeProgress> AdvanceEpisode(const EpisodeRequest& request) {
  constexpr uint32_t kMaxCallsPerReply = 1024;
  ASSIGN_OR_RETURN(EpisodeJob job, JobOf(request));
  ASSIGN_OR_RETURN(auto steps, ReadEmbedded<std::vector<Step>>(
                                   "state", request.state.empty() ? "[]" : request.state));
  RETURN_IF_ERROR(CheckKnown(steps));
  if (request.calls > kMaxCallsPerReply)
    return Fail(ErrorCode::kInvalidInput, fmt::format("calls: at most {}", kMaxCallsPerReply));
  const Generation reply = GenerationOf(request, steps);
  steps.emplace_back(reply);
  for (const Step& step : steps) Count(step, job.done);
  if (std::cmp_greater_equal(job.done.evaluations, job.turns) || steps.size() >= kMaxSteps)
    return Fail(ErrorCode::kInvalidInput, "state: the episode has ended");

  Episode episode(job, request.prelude);
  for (const Step& step : steps) episode.Recall(step);
  std::vector<Step> answers = episode.Resume(steps.back());
  EpisodeProgress progress{.state = request.state};
  if (episode.state() == Episode::State::kJudging) {
    const WantedEvaluation& wanted = episode.wanted();
    if (request.evaluation.empty()) {
      progress.evaluate =
          EpisodeEvaluation{.candidate = wanted.candidate,
                            .depth = wanted.depth,
                            .compile_only = wanted.compile_only,
                            .profile = wanted.profile,
                            .look = wanted.look,
                            .reward = episode.answers_tool() ? "" : job.reward_formula,
                            .query = wanted.query};
      return progress;
    }
    ASSIGN_OR_RETURN(answers, StepsAfter(request.evaluation, episode));
  }
  progress.masked = answers.empty();
  progress.ended = progress.masked || episode.state() == Episode::State::kEnded;
  for (Step& answer : answers) {
    if (auto* call = std::get_if<ToolCall>(&answer)) {
      progress.tool_results.assign(request.calls, kToolCallNotRun);
      progress.tool_results.front() = std::exchange(call->result, {});
    } else if (const auto* judged = std::get_if<Judged>(&answer)) {
      progress.reward = judged->reward;
      progress.masked = !IsRewarded(judged->evaluation.outcome);
      progress.candidate_from_tool = reply.candidate_from_tool;
      progress.refusal = reply.refusal;
    }
    steps.push_back(std::move(answer));
  }
  if (!progress.masked && std::holds_alternative<Judged>(steps.back()))
    progress.episode_rewards = EpisodeRewardsOf(steps);
  progress.state = JsonLine(ToJson(steps));
  return progress;
}

Result<ExchangePtr> ShowTools(const Call&) {
  Json tools = Json::array();
  for (const Tool& tool : kTools)
    tools.push_back({{"type", "function"}, {"function", FunctionDeclaration(tool)}});
  return Answered({.body = JsonLine(tools)});
}

}  // namespace

std::vector<Route> RoutesOfEpisodes() {
  return {{.method = "GET",
           .path = "/v1/tools",
           .name = "list_tools",
           .about = "Lists the tools of episodes, as the Chat Completions API declares them.",
           .answer =
               [](JsonSchemas&) {
                 return Json{{"type", "array"}, {"items", {{"type", "object"}}}};
               },
           .begin = ShowTools},
          {.method = "POST",
           .path = "/v1/episodes/step",
           .name = "step_episode",
           .access = AccessLevel::kSubmitter,
           .about =
               "Returns the tool results or the reward for a model's reply, as a run would. If "
               "`evaluate` is set, submit that evaluation, and repeat the request with its result.",
           .answer = [](JsonSchemas& schemas) { return schemas.Written<EpisodeProgress>(); },
           .body = [](JsonSchemas& schemas) { return schemas.Read<EpisodeRequest>({"reply"}); },
           .begin = [](const Call& call) -> Result<ExchangePtr> {
             ASSIGN_OR_RETURN(const auto request, ReadBody<EpisodeRequest>(call));
             ASSIGN_OR_RETURN(const EpisodeProgress progress, AdvanceEpisode(request));
             return Answered({.body = JsonLine(ToJson(progress))});
           }}};
}

}  // namespace warpsmith
