#include "common/model/episodes/agent_steps.h"

#include <utility>

namespace warpsmith {
namespace {

// A model's message has the role `assistant`, so no reply can pass for an action.
constexpr std::string_view kActionMessage = R"({"role":"agent"})";

}  // namespace

std::string AgentOf(const PolicySpec& policy) {
  const auto given = policy.settings.find("agent");
  return given == policy.settings.end() ? "" : given->second;
}

Generation AgentAction(NextMove next) {
  return {.next = std::move(next), .message = std::string(kActionMessage)};
}

bool IsAgentAction(const Generation& generation) { return generation.message == kActionMessage; }

std::vector<TurnView> SampledTurnsOf(const Steps& steps) {
  std::vector<TurnView> turns;
  for (const TurnView& turn : TurnsOf(steps)) {
    const bool follows_call = !turns.empty() && turns.back().judged == nullptr;
    if (!IsAgentAction(*turn.generation) || (turn.judged != nullptr && !follows_call))
      turns.push_back(turn);
    else if (follows_call)
      turns.back().judged = turn.judged;
  }
  return turns;
}

}  // namespace warpsmith
