#include "learner/engine/reward_groups.h"

#include <optional>
#include <utility>
#include <vector>

#include "common/model/episodes/agent_steps.h"
#include "common/model/episodes/token_context.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/episode_reward.h"
#include "common/model/rewards/reward.h"

namespace warpsmith {
namespace {

Json RewardReplyJson(const Generation& generation, const PromptTexts& texts) {
  return {{"system", texts.system()},
          {"prompt", texts.user()},
          {"text", generation.text.empty() ? CandidateOf(generation) : generation.text},
          {"prompt_tokens", generation.prompt_shared + generation.prompt.size()},
          {"tokens", generation.ids.size()},
          {"truncated", generation.stop == GenerationStop::kLength}};
}

Json ParentJson(const std::optional<ParentKernel>& parent) {
  if (!parent) return nullptr;
  return {{"source", parent->candidate}, {"speedup", parent->speedup}};
}

}  // namespace

Json RewardTaskJson(const Task& task) {
  return {{"id", task.id.value()},
          {"reference", task.reference_source.empty() ? task.reference : task.reference_source},
          {"description", task.description},
          {"tags", task.tags}};
}

Json RewardEpisodeJson(const Trajectory& episode) {
  const std::vector<std::optional<TurnReward>> rewards =
      RewardsOfTurns(TurnsOf(episode.steps), false);
  Json turns = Json::array(), replies = Json::array(), calls = Json::array();
  PromptTexts texts;
  std::optional<ParentKernel> parent;
  const auto offer = [&](ParentKernel kernel) {
    if (kernel.speedup > (parent ? parent->speedup : 0)) parent = std::move(kernel);
  };
  std::string kernel;
  for (const Step& step : episode.steps) {
    if (const auto* generation = std::get_if<Generation>(&step)) {
      texts.Expand(*generation);
      kernel = CandidateOf(*generation);
      if (generation->parent) offer(*generation->parent);
      if (!IsAgentAction(*generation)) replies.push_back(RewardReplyJson(*generation, texts));
    }
    if (const auto* call = std::get_if<ToolCall>(&step)) calls.push_back(ToJson(*call));
    const auto* judged = std::get_if<Judged>(&step);
    if (judged == nullptr) continue;
    const Outcome& outcome = judged->evaluation.outcome;
    const std::optional<TurnReward>& reward = rewards.at(turns.size());
    turns.push_back({{"replies", std::exchange(replies, Json::array())},
                     {"kernel", kernel},
                     {"outcome", OutcomeName(outcome)},
                     {"reward", reward ? Json(reward->reward) : Json()},
                     {"cheated", reward && reward->cheated},
                     {"speedup", SpeedupOf(outcome)},
                     {"speedup_low", VouchedSpeedup(outcome)},
                     {"parent", ParentJson(parent)},
                     {"tool_calls", std::exchange(calls, Json::array())},
                     {"evaluation", ToJson(judged->evaluation)}});
    offer({.candidate = kernel, .speedup = SpeedupOf(outcome)});
  }
  return {{"number", episode.id.episode}, {"turns", std::move(turns)}};
}

}  // namespace warpsmith
