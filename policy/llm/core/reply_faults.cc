#include "policy/llm/core/reply_faults.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

std::optional<SetAsideItems> FaultOfReply(const ModelReply& reply, bool trains) {
  const auto fault = [](SetAsideReason reason, std::string why) {
    return SetAsideItems{.reason = reason, .count = 1, .example = std::move(why)};
  };
  if (reply.stop == GenerationStop::kInterrupted)
    return fault(reply.fault, "the server interrupted its reply");
  // This check precedes the search for a candidate, during which other replies would time out.
  if (reply.text.size() + reply.reasoning.size() > kMaxStepBytes)
    return fault(SetAsideReason::kOversizedReply,
                 fmt::format("the reply exceeds {} MiB", kMaxStepBytes >> 20));
  // A model that writes only its stop token has chosen to say nothing, and is judged for that.
  const int64_t tokens = reply.ids.empty() ? reply.tokens : std::ssize(reply.ids);
  if (reply.text.empty() && reply.reasoning.empty() && !reply.call &&
      reply.stop == GenerationStop::kDone && tokens != 1)
    return fault(SetAsideReason::kEmptyReply, "the reply has no text");
  if (!trains || (!reply.ids.empty() && !reply.prompt_ids.empty())) return std::nullopt;
  return fault(
      reply.has_absurd_log_probs ? SetAsideReason::kAbsurdLogProbs
                                 : SetAsideReason::kMissingLogProbs,
      "the server returned no usable token ids and log-probabilities, which training needs" +
          (reply.disbelieved.empty() ? "" : ": " + reply.disbelieved));
}

void FailureStreak::Succeed() {
  has_replied_ = true;
  tasks_.clear();
}

bool FailureStreak::Fail(uint64_t failures_before, const TaskId& task) {
  if (failures_before != failures_ || !tasks_.insert(task).second) return false;
  ++failures_;
  return std::ssize(tasks_) >= (has_replied_ ? kLimit : kLimitBeforeFirstReply);
}

}  // namespace warpsmith
