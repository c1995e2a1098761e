#include "policy/agent/core/agent_trajectory.h"

#include <algorithm>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/set_aside.h"

namespace warpsmith {

void AgentTrajectory::Add(const Step& step) {
  if (const auto* call = std::get_if<ToolCall>(&step);
      call != nullptr && call->name != kShellTool) {
    if (std::ranges::count(kAgentQueries, call->name) > 0)
      queries_[call->name] = *call;
    else
      attempts_.Add(*call);
  }
  const auto* generation = std::get_if<Generation>(&step);
  if (generation == nullptr || IsAgentAction(*generation)) return;
  texts_.Expand(*generation);
  Count(*generation);
  if (!tokens_.Expand(*generation)) context_ids_ = 0;
}

void AgentTrajectory::CountSetAside(const SetAsideItems& items) { AddSetAside(items, set_aside_); }

Generation AgentTrajectory::ModelCall(Generation sampled) {
  sampled.set_aside = std::exchange(set_aside_, {});
  texts_.Compress(sampled);
  tokens_.Compress(sampled);
  Count(sampled);
  return sampled;
}

Generation AgentTrajectory::Action(NextMove next, PolicyVersion version) {
  Generation action = AgentAction(std::move(next));
  action.prompt_shared = context_ids_;
  action.versions = {{0, std::max(version, version_.value_or(version))}};
  action.set_aside = std::exchange(set_aside_, {});
  return action;
}

void AgentTrajectory::Count(const Generation& call) {
  ++model_calls_;
  version_ = OldestVersion(call);
  context_ids_ = call.prompt_shared + static_cast<uint32_t>(call.prompt.size() + call.ids.size());
}

}  // namespace warpsmith
