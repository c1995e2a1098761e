#include "policy/agent/core/harness_failure.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using Ending = HarnessFailures::Ending;
using std::chrono::minutes;

TEST(HarnessFailures, AWaitExtendsTheLimitUntilItIsTheCause) {
  HarnessFailures failures(minutes(30));
  failures.Waited(CallFailure::kRateLimit, minutes(4));
  EXPECT_EQ(failures.extension(), minutes(4));
  EXPECT_EQ(failures.Cause(Ending::kTimeLimit, false), "");
  failures.Waited(CallFailure::kRateLimit, minutes(20));
  EXPECT_EQ(failures.extension(), minutes(10));
  EXPECT_EQ(failures.Cause(Ending::kTimeLimit, false), "rate limit (HTTP 429)");
  EXPECT_EQ(failures.Cause(Ending::kExited, false), "");
}

TEST(HarnessFailures, OnlyAFailureWithoutALaterReplyIsTheCause) {
  HarnessFailures failures(minutes(30));
  failures.CallEnded(ClassifyCallFailure(400, "This model's maximum context length is 9 tokens"));
  EXPECT_EQ(failures.Cause(Ending::kExited, false), "");
  failures.CallEnded(ClassifyCallFailure(500, "overloaded"));
  EXPECT_EQ(failures.Cause(Ending::kExited, false), "error of the model's server");
  EXPECT_EQ(failures.Cause(Ending::kOther, false), "");
  failures.CallEnded(CallFailure::kNone);
  EXPECT_EQ(failures.Cause(Ending::kExited, false), "");
  EXPECT_EQ(failures.Cause(Ending::kOther, true), "failure of the evaluator");
}

TEST(HarnessFailures, ARefusalCutsTheEpisodeShortButATokenLimitDoesNot) {
  for (const auto& [reason, cause] :
       {std::pair{"refusal", "refusal by the model's provider"},
        std::pair{"model_context_window_exceeded", ""}, std::pair{"max_tokens", ""}}) {
    const std::string body = R"({"content": [], "stop_reason": ")" + std::string(reason) + R"("})";
    HarnessFailures failures(minutes(30));
    failures.CallEnded(CallFailureOf(ReadReply(body, ModelApi::kMessages).value()));
    EXPECT_EQ(failures.Cause(HarnessFailures::Ending::kExited, false), cause);
  }
}

}  // namespace
}  // namespace warpsmith
