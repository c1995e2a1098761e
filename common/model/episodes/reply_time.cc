#include "common/model/episodes/reply_time.h"

#include <algorithm>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/policy_kind.h"

namespace warpsmith {

Duration ReplyTimeoutFor(int64_t max_tokens) {
  constexpr int64_t kSlowestTokensPerSecond = 16;
  const std::chrono::seconds needed(max_tokens / kSlowestTokensPerSecond);
  const auto longest = std::chrono::duration_cast<std::chrono::seconds>(kLongestReplyTimeout);
  return std::max<Duration>(kBaseReplyTimeout, std::clamp(needed, {}, longest));
}

Duration ExtraReplyTime(const PolicySpec& policy, Duration listed) {
  const PolicyKind* kind = FindPolicyKind(policy.kind);
  if (kind == nullptr || std::ranges::count(kind->numbers, "max_tokens", &PolicyNumber::name) == 0)
    return {};
  // An agent may work for its whole time limit between two steps.
  if (!AgentOf(policy).empty()) return std::chrono::seconds(NumberOf(policy, "time_limit_s"));
  return std::max(listed, ReplyTimeoutFor(NumberOf(policy, "max_tokens"))) - kBaseReplyTimeout;
}

}  // namespace warpsmith
