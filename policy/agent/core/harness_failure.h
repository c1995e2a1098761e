// Tells whether a fault that is not the model's has cut an agent's episode short. Pure.
//
// The answer of such an episode names the cause, and a score leaves the episode out. An agent can
// provoke each of these faults, so training judges the answer as it is.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/clock.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

enum class CallFailure : uint8_t {
  kNone,
  kRateLimit,
  kServerError,
  kContextLength,
  kRejectedRequest,
  kRefusal
};

// `status` is 0 if there was no response. `message` is the server's error.
[[nodiscard]] CallFailure ClassifyCallFailure(int status, std::string_view message);
// Returns kNone unless the reply was refused or has filled the context.
[[nodiscard]] CallFailure CallFailureOf(const ModelReply& reply);

class HarnessFailures {
 public:
  explicit HarnessFailures(Duration time_limit);

  // Counts the time that a failed attempt and the wait for its retry take.
  void Waited(CallFailure cause, Duration lost);
  // Takes the end of a model call, which is kNone after a whole reply.
  void CallEnded(CallFailure failure) { last_call_ = failure; }

  // Returns the time by which the episode's limit is extended. It is bounded, because the worker's
  // deadline is.
  [[nodiscard]] Duration extension() const;
  [[nodiscard]] CallFailure last_call() const { return last_call_; }

  enum class Ending : uint8_t { kExited, kTimeLimit, kOther };
  // Returns the cause as a score prints it, or "". With `lacks_verdict`, the evaluator failed on a
  // kernel, and no other kernel was correct.
  [[nodiscard]] std::string_view Cause(Ending ending, bool lacks_verdict) const;

 private:
  Duration allowance_;
  Duration waited_{};
  CallFailure waited_for_ = CallFailure::kNone;
  CallFailure last_call_ = CallFailure::kNone;
};

}  // namespace warpsmith
