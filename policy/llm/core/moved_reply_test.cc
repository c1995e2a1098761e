#include "policy/llm/core/moved_reply.h"

#include <gmock/gmock.h>

#include "common/wire/json.h"

namespace warpsmith {
namespace {

class MovedReplyTest : public testing::Test {
 protected:
  static constexpr PolicyVersion kOld{1, 4}, kNew{1, 5};

  void SetUp() override {
    ASSERT_TRUE(reply_.Append(
        {.reasoning = "so", .prompt_ids = {1, 2}, .ids = {7, 8}, .log_probs = {-1, -2}},
        std::vector<VersionSpan>{{0, kOld}}));
  }
  bool Finish(GenerationStop stop, const std::vector<VersionSpan>& versions) {
    return reply_.Append(
        {.stop = stop, .prompt_ids = {1, 2, 7, 8}, .ids = {9, 0}, .log_probs = {-3, -4}}, versions);
  }

  MovedReply reply_;
};

TEST_F(MovedReplyTest, TheContinuationSamplesOnlyTheRestWithAnotherSeed) {
  const ModelRequest request{
      .user = "u", .max_tokens = 10, .seed = 3, .exact_sampling = true, .adapter = "a"};
  const Json body = ParseJsonOrThrow(reply_.ContinuationRequest(*FindDialect("vllm"), request));
  EXPECT_EQ(body["prompt"], Json({1, 2, 7, 8}));
  EXPECT_EQ(body["max_tokens"], 8);
  EXPECT_EQ(body["model"], "a");
  EXPECT_EQ(body["top_k"], -1);
  EXPECT_NE(body["seed"], 3);
  EXPECT_FALSE(body.contains("messages"));
}

TEST_F(MovedReplyTest, EachTokenKeepsItsVersionAndLogProbability) {
  ASSERT_TRUE(Finish(GenerationStop::kDone, {{0, kOld}, {1, kNew}}));
  EXPECT_THAT(reply_.versions(), testing::ElementsAre(VersionSpan{0, kOld}, VersionSpan{3, kNew}));
  EXPECT_EQ(ParseJsonOrThrow(reply_.DetokenizeRequest())["tokens"], Json({7, 8, 9}));
  const ModelReply whole = reply_.Whole(R"({"prompt": "text"})").value_or(ModelReply());
  EXPECT_EQ(whole.text, "text");
  EXPECT_THAT(whole.prompt_ids, testing::ElementsAre(1, 2));
  EXPECT_THAT(whole.log_probs, testing::ElementsAre(-1, -2, -3, -4));
  EXPECT_FALSE(reply_.Whole("Not Found").has_value());
}

TEST_F(MovedReplyTest, ReasoningThatIsCutOffIsNoAnswer) {
  ASSERT_TRUE(Finish(GenerationStop::kLength, {{0, kOld}}));
  EXPECT_EQ(reply_.Whole(R"({"prompt": "so far"})").value_or(ModelReply()).reasoning, "so far");
}

TEST_F(MovedReplyTest, RejectsAPartWithAnotherContextOrWithoutVersions) {
  EXPECT_FALSE(reply_.Append({.prompt_ids = {0, 1, 2, 7, 8}, .ids = {9}, .log_probs = {-3}},
                             std::vector<VersionSpan>{{0, kOld}}));
  EXPECT_FALSE(Finish(GenerationStop::kDone, {}));
}

TEST(CanContinueElsewhere, NeedsARequestThatOnlyItsTemplateAndSamplingShape) {
  EXPECT_TRUE(CanContinueElsewhere({.extra = R"({"chat_template_kwargs": {}, "top_k": 5})"}));
  EXPECT_FALSE(CanContinueElsewhere({.extra = R"({"stop": ["```"]})"}));
  EXPECT_FALSE(CanContinueElsewhere({.agent_fields = "{}"}));
}

}  // namespace
}  // namespace warpsmith
