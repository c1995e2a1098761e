#include "policy/agent/core/attempt_log.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/episode/tool_work.h"
#include "common/wire/json.h"

namespace warpsmith {

ToolRequest EvaluationRequest(const std::string& command, const std::string& candidate) {
  return {command, JsonLine(Json{{"candidate", candidate}})};
}

void AttemptLog::Add(const ToolCall& evaluation) {
  constexpr size_t kMaxLineBytes = 200;
  const std::string& result = evaluation.result;
  text_ += fmt::format("{} {}: {}\n", ++size_, evaluation.name,
                       result.substr(0, std::min(result.find('\n'), kMaxLineBytes)));
  const auto wanted = ReadCall({evaluation.name, evaluation.arguments});
  if (evaluation.failed || !wanted) return;
  last_judged_ = wanted->candidate;
  if (evaluation.correct && (!best_ || evaluation.speedup >= best_->speedup))
    best_ = {size_, wanted->candidate, evaluation.speedup};
}

std::string AttemptLog::Answer() const { return best_ ? best_->source : last_judged_; }

std::string AttemptLog::Standing() const {
  if (!best_) return "No kernel has been correct.";
  if (best_->speedup == 0)
    return fmt::format("The best kernel is that of attempt {}, which was not timed.",
                       best_->attempt);
  return fmt::format("The best kernel is that of attempt {}, with a speed-up of {:.2f}.",
                     best_->attempt, best_->speedup);
}

}  // namespace warpsmith
