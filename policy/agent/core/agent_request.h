// Reads what an agent sends to its model's endpoint, through request_filter.h. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

struct AgentRequest {
  std::string fields;  // This is ModelRequest::agent_fields.
  bool streams = false;
  bool asks_for_usage = false;  // of its stream
  bool has_media = false;
  int64_t max_tokens = 0;  // It is 0 if the agent sets no limit.
  // These are for the transcript, and may be cut. `news` has the messages after the last reply.
  std::string system, news;
  std::vector<std::string> tools = {};  // These are the names of those that the agent offers.
};

// Returns the dialect in which a server of the dialect `listed` takes requests of this API.
[[nodiscard]] const Dialect& DialectForAgent(ModelApi api, const Dialect& listed);

// With `trains`, the request may not constrain the decoding, because that changes the
// log-probabilities, and it loses its images, as it does with `drops_media`. kInvalidInput: the
// message is for the agent.
[[nodiscard]] Result<AgentRequest> ReadAgentRequest(ModelApi api, std::string_view body,
                                                    bool trains, bool drops_media = false);

}  // namespace warpsmith
