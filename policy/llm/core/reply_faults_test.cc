#include "policy/llm/core/reply_faults.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

SetAsideReason FaultOfChoice(const std::string& text, const std::string& ids,
                             const std::string& log_probs, bool trains = true) {
  const auto reply = ReadReply(fmt::format(
      R"({{"prompt_token_ids": [1], "choices": [{{"message": {{"content": "{}"}},
          "token_ids": [{}], "logprobs": {{"content": [{}]}}}}]}})",
      text, ids, log_probs));
  return FaultOfReply(reply.value(), trains).value_or(SetAsideItems{}).reason;
}

TEST(ReplyFaults, TrainingNeedsAPlausibleLogProbabilityForEachToken) {
  EXPECT_EQ(FaultOfChoice("a", "7", R"({"logprob": -20})"), SetAsideReason::kNone);
  for (const char* missing : {"", R"({"logprob": null})", R"({"logprob": 0}, {"logprob": 0})"}) {
    EXPECT_EQ(FaultOfChoice("a", "7", missing), SetAsideReason::kMissingLogProbs) << missing;
    EXPECT_EQ(FaultOfChoice("a", "7", missing, false), SetAsideReason::kNone) << missing;
  }
  for (const char* absurd :
       {R"({"logprob": 0.5})", R"({"logprob": -9999})", R"({"logprob": -1e99})"})
    EXPECT_EQ(FaultOfChoice("a", "7", absurd), SetAsideReason::kAbsurdLogProbs) << absurd;
}

TEST(ReplyFaults, AReplyWithoutTextIsEmptyUnlessTheModelOnlyStopped) {
  EXPECT_EQ(FaultOfChoice("", "", ""), SetAsideReason::kEmptyReply);
  EXPECT_EQ(FaultOfChoice("", "7, 8", R"({"logprob": 0}, {"logprob": 0})"),
            SetAsideReason::kEmptyReply);
  EXPECT_EQ(FaultOfChoice("", "7", R"({"logprob": -1})"), SetAsideReason::kNone);
}

TEST(FailureStreak, CountsAnIncidentAndATaskOnce) {
  FailureStreak streak;
  for (int i = 0; i < 100; ++i) ASSERT_FALSE(streak.Fail(0, TaskId(std::to_string(i))));
  for (int i = 0; i < 100; ++i) ASSERT_FALSE(streak.Fail(streak.failures(), TaskId("same")));
  EXPECT_TRUE(streak.Fail(streak.failures(), TaskId("third")));
}

TEST(FailureStreak, AllowsMoreToAServerThatHasReplied) {
  FailureStreak streak;
  for (int round = 0; round < 2; ++round) {
    streak.Succeed();
    for (int i = 1; i < FailureStreak::kLimit; ++i)
      ASSERT_FALSE(streak.Fail(streak.failures(), TaskId(std::to_string(i))));
  }
  EXPECT_TRUE(streak.Fail(streak.failures(), TaskId("last")));
}

}  // namespace
}  // namespace warpsmith
