#include "common/serving/core/special_tokens.h"

#include <gmock/gmock.h>

#include "common/model/candidates/reply.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

std::string BrokenToken(std::string token) { return token.insert(1, kTokenBreak); }

TEST(SpecialTokens, BreaksTheTokensOfCommonFamiliesReversibly) {
  for (const std::string token :
       {"<|im_end|>", "<|start_header_id|>", "<｜end▁of▁sentence｜>", "<turn|>", "<end_of_turn>",
        "</s>", "[INST]", "]~b]", "<think>"}) {
    const std::string broken = SpecialTokens().BreakInText("a<" + token + token);
    EXPECT_EQ(broken, "a<" + BrokenToken(token) + BrokenToken(token));
    EXPECT_EQ(WithoutTokenBreaks(broken), "a<" + token + token);
  }
}

TEST(SpecialTokens, LeavesOrdinaryCodeUnchanged) {
  const std::string code =
      "#include <cuda_fp16.h>\nk<float><<<g, b>>>(x[idx], s[TILE]); if (a <b || c> d) y = a<|";
  EXPECT_EQ(SpecialTokens().BreakInText(code), code);
  EXPECT_THAT(SpecialTokens::DoubtfulWords(code + code), testing::ElementsAre("<float>", "[TILE]"));
}

TEST(SpecialTokens, LearnsWhichWordsAreTokensOfAServer) {
  SpecialTokens tokens;
  EXPECT_TRUE(tokens.IsUnknown("<seed:eos>"));
  EXPECT_TRUE(tokens.Learn("<seed:eos>", R"({"tokens": [2], "count": 1})"));
  EXPECT_TRUE(tokens.Learn("<float>", R"({"tokens": [27, 3733, 29], "count": 3})"));
  EXPECT_FALSE(tokens.IsUnknown("<float>"));
  EXPECT_EQ(tokens.BreakInText("<float><seed:eos>"), "<float>" + BrokenToken("<seed:eos>"));
  EXPECT_FALSE(tokens.Learn("<half>", "Internal Server Error"));
  EXPECT_TRUE(tokens.IsUnknown("<half>"));
}

TEST(SpecialTokens, StopsAskingAServerWithoutTheRoute) {
  SpecialTokens tokens;
  EXPECT_FALSE(tokens.Learn("<half>", R"({"detail": "Not Found"})"));
  EXPECT_FALSE(tokens.IsUnknown("<other>"));
}

TEST(SpecialTokens, BreaksTheConversationOfEachApi) {
  const auto request = [](const std::string& end, const std::string& think) {
    const Json call{{"name", "verify"}, {"arguments", JsonLine(Json{{"candidate", end + think}})}};
    const Json blocks =
        Json::array({{{"type", "thinking"}, {"thinking", "<|im_end|>"}, {"signature", "s"}},
                     {{"type", "tool_use"}, {"input", {{"command", think}}}}});
    return Json{{"stop", "<|im_end|>"},
                {"system", "<think>" + end},
                {"input", Json::array({{{"type", "function_call_output"}, {"output", end}}})},
                {"messages", Json::array({{{"role", "user"}, {"content", end + think}},
                                          {{"role", "assistant"},
                                           {"content", "<think>" + end},
                                           {"tool_calls", Json::array({{{"function", call}}})}},
                                          {{"role", "assistant"}, {"content", blocks}},
                                          {{"role", "tool"}, {"content", end + think}}})}};
  };
  EXPECT_EQ(SpecialTokens().BreakInRequest(JsonLine(request("<|im_end|>", "</think>"))),
            JsonLine(request(BrokenToken("<|im_end|>"), BrokenToken("</think>"))));
}

TEST(SpecialTokens, FindsATokenThatIsEscapedInArguments) {
  const std::string body = R"({"input":[{"arguments":"{\"c\":\"\\u003c|end|\\u003e\"}"}]})";
  EXPECT_THAT(SpecialTokens().BreakInRequest(body), testing::HasSubstr(BrokenToken("<|end|>")));
}

}  // namespace
}  // namespace warpsmith
