// Writes what an agent gets from its endpoint. Pure.
//
// A stream of the model's server passes unchanged. A trained model's server sends a whole reply,
// and so may any other. An agent that asks for a stream then gets that reply as server-sent events.
#pragma once

#include <string>
#include <string_view>

#include "common/serving/core/dialect.h"

namespace warpsmith {

struct AgentResponse {
  int status = 200;
  std::string body;
  bool is_stream = false;
};

// `reply` is a body that ReadReply has accepted. The agent gets no token ids or log-probabilities.
[[nodiscard]] AgentResponse ResponseForAgent(ModelApi api, std::string_view reply, bool streams);

// Returns an error that the clients of all three APIs can read.
[[nodiscard]] AgentResponse AgentError(int status, const std::string& message,
                                       const std::string& code = "");

// Returns the error by which the clients of all three APIs recognize a full context.
[[nodiscard]] AgentResponse ContextLengthError(const std::string& detail);

// Returns a JSON object whose list `commands` has the reply's tool calls as a person reads them.
[[nodiscard]] std::string CommandsIn(ModelApi api, std::string_view reply);

}  // namespace warpsmith
