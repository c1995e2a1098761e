// Reads what an agent sends to its model's endpoint. Pure.
//
// The model's own commands can reach that endpoint, and the request goes on with the operator's
// key. Only listed fields pass, so a request can neither choose another model nor make the server
// fetch an address or run a hosted tool.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

struct AgentRequest {
  std::string fields;  // This is ModelRequest::agent_fields.
  bool streams = false;
  int64_t max_tokens = 0;  // It is 0 if the agent sets no limit.
  // These are for the transcript, and may be cut. `news` has the messages after the last reply.
  std::string system, news;
};

// Returns the dialect in which a server of the dialect `listed` takes requests of this API.
[[nodiscard]] const Dialect& DialectForAgent(ModelApi api, const Dialect& listed);

// With `trains`, the request may not constrain the decoding, because that changes the
// log-probabilities. kInvalidInput: the message is for the agent.
[[nodiscard]] Result<AgentRequest> ReadAgentRequest(ModelApi api, std::string_view body,
                                                    bool trains);

}  // namespace warpsmith
