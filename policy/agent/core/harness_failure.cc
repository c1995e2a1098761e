// A 429 is retried until the episode ends, and so is an overload once the server has replied. The
// waits extend the time limit by up to ten minutes, or by the limit itself if that is less. In
// training, they extend nothing and `patience_s` applies. A score names these causes:
// - A rate limit or a server's error: the episode ended after one, or reached its time limit after
//   longer waits than it gets back.
// - A rejected request or a provider's refusal: the episode ended after one.
// - A failure of the evaluator: the episode has no correct kernel, and its last attempt got no
//   verdict. The first five such attempts do not count against the budget.
#include "policy/agent/core/harness_failure.h"

#include <algorithm>

#include "common/model/episodes/reply_time.h"
#include "common/serving/core/refusal.h"

namespace warpsmith {
namespace {

std::string_view CauseOfFailure(CallFailure failure) {
  switch (failure) {
    case CallFailure::kRateLimit: return "rate limit (HTTP 429)";
    case CallFailure::kServerError: return "error of the model's server";
    case CallFailure::kRejectedRequest: return "request that the model's server rejected";
    case CallFailure::kRefusal: return "refusal by the model's provider";
    case CallFailure::kContextLength:  // The model has used up its tokens.
    case CallFailure::kNone: break;
  }
  return "";
}

}  // namespace

CallFailure ClassifyCallFailure(int status, std::string_view message) {
  if (status == 429 || message.find("rate_limit") != std::string_view::npos)
    return CallFailure::kRateLimit;
  if (IsContextOverflow(message)) return CallFailure::kContextLength;
  if (IsContentRefusal(message)) return CallFailure::kRefusal;
  return status / 100 == 4 ? CallFailure::kRejectedRequest : CallFailure::kServerError;
}

CallFailure CallFailureOf(const ModelReply& reply) {
  if (reply.fault == SetAsideReason::kRefusedReply) return CallFailure::kRefusal;
  return reply.fault == SetAsideReason::kContextOverflow ? CallFailure::kContextLength
                                                         : CallFailure::kNone;
}

HarnessFailures::HarnessFailures(Duration time_limit)
    : allowance_(std::min(time_limit, kBaseReplyTimeout)) {}

void HarnessFailures::Waited(CallFailure cause, Duration lost) {
  waited_ += lost;
  waited_for_ = cause;
}

Duration HarnessFailures::extension() const { return std::min(waited_, allowance_); }

std::string_view HarnessFailures::Cause(Ending ending, bool lacks_verdict) const {
  if (ending == Ending::kTimeLimit && waited_ > allowance_) return CauseOfFailure(waited_for_);
  if (ending != Ending::kOther && !CauseOfFailure(last_call_).empty())
    return CauseOfFailure(last_call_);
  return lacks_verdict ? "failure of the evaluator" : "";
}

}  // namespace warpsmith
