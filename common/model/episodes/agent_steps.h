// How the episode of a coding agent appears in steps. Pure.
//
//   A model call      is a generation that calls the tool kShellTool with the reply's commands. The
//                     agent runs them itself, so their output is the next call's `user` text.
//   An evaluation     is an action that calls `verify`, `measure` or `profile`.
//   A query           is an action that calls one of kAgentQueries. It is no attempt.
//   The answer        is an action with the best evaluated kernel, and is the only judged one.
//
// An action is a generation that no model sampled. Its prompt is the whole previous prompt and
// reply, so that the prompt of the next model call can still share them.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "schema/run.h"

namespace warpsmith {

constexpr std::string_view kShellTool = "shell";
constexpr std::array<std::string_view, 3> kAgentEvaluations = {"verify", "measure", "profile"};
constexpr std::array<std::string_view, 3> kAgentQueries = {"baseline", "inductor", "generate"};

// Returns the name of the policy's agent, or "" if it has none. The policy may be unchecked.
[[nodiscard]] std::string AgentOf(const PolicySpec& policy);

[[nodiscard]] Generation AgentAction(NextMove next);
[[nodiscard]] bool IsAgentAction(const Generation& generation);

// Returns TurnsOf(steps) without the actions. The last model call before the answer takes the
// answer's evaluation, so the learner treats an agent's episode like any other with tool calls.
[[nodiscard]] std::vector<TurnView> SampledTurnsOf(const Steps& steps);

}  // namespace warpsmith
