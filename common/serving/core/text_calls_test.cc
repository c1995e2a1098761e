#include "common/serving/core/text_calls.h"

#include <gmock/gmock.h>

#include <vector>

namespace warpsmith {
namespace {

std::optional<TextCall> TextCallOfVerify(const std::string& reply) {
  return FindTextCall(reply, std::vector<std::string>{"verify"});
}

TEST(FindTextCall, ReadsACallInJson) {
  const std::string call = R"({"name": "verify", "arguments": {"candidate": "k"}})";
  for (const std::string& reply :
       {"<think>Hm.</think>A test.<tool_call>\n" + call + "\n</tool_call>", " [" + call + "]",
        std::string(R"({"name": "verify", "parameters": {"candidate": "k"}})")})
    EXPECT_EQ(TextCallOfVerify(reply).value_or(TextCall()).request,
              (ToolRequest{"verify", R"({"candidate":"k"})"}))
        << reply;
  EXPECT_THAT(TextCallOfVerify("A test.<tool_call>" + call).value_or(TextCall()).message,
              testing::HasSubstr(R"("content":"A test.")"));
}

TEST(FindTextCall, RecognizesCallsThatOnlyTheModelsParserCanRead) {
  for (const char* reply : {"<tool_call>\n<function=verify>\n<parameter=candidate>k</parameter>",
                            "<tool_call>verify<arg_key>candidate</arg_key>",
                            "<|channel|>commentary to=functions.verify <|message|>{}"}) {
    ASSERT_TRUE(TextCallOfVerify(reply)) << reply;
    EXPECT_FALSE(TextCallOfVerify(reply).value_or(TextCall()).request);
  }
}

TEST(FindTextCall, IgnoresProseReasoningAndMalformedCalls) {
  for (const char* reply :
       {"I could verify it.", "<think><function=verify></think>No.",
        R"(<tool_call>{"name": "verify", "arguments": {"candidate": </tool_call>)",
        R"({"name": "other", "arguments": {}})", "[]", ""})
    EXPECT_FALSE(TextCallOfVerify(reply)) << reply;
}

TEST(ToolParserCheck, FailsOnlyAServerThatParsesNoCall) {
  ToolParserCheck without_parser;
  ToolParserCheck with_parser;
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(without_parser.BlameServer().value_or(false));
    EXPECT_TRUE(with_parser.BlameServer().value_or(false));
  }
  with_parser.CallWasParsed();
  EXPECT_FALSE(without_parser.BlameServer().has_value());
  EXPECT_FALSE(with_parser.BlameServer().value_or(true));
}

}  // namespace
}  // namespace warpsmith
