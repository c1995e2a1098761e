#include "policy/agent/core/agent_response.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

constexpr const char* kChatReply = R"({"id": "1", "prompt_token_ids": [1, 2], "choices": [{
  "token_ids": [3], "logprobs": {"content": [{"logprob": -1}]}, "finish_reason": "tool_calls",
  "message": {"role": "assistant", "tool_calls": [
    {"id": "a", "function": {"name": "bash", "arguments": "{\"command\": \"./measure\"}"}},
    {"id": "b", "function": {"name": "read", "arguments": "{\"path\": \"x\"}"}}]}}]})";

TEST(AgentResponse, TheAgentGetsNoTokenIds) {
  for (const bool streams : {false, true}) {
    const AgentResponse response = ResponseForAgent(ModelApi::kChat, kChatReply, streams);
    EXPECT_EQ(response.is_stream, streams);
    EXPECT_THAT(response.body, ::testing::HasSubstr("./measure"));
    EXPECT_THAT(response.body, ::testing::Not(::testing::ContainsRegex("token_ids|logprob")));
  }
}

TEST(AgentResponse, TheTranscriptListsEveryCall) {
  EXPECT_EQ(CommandsIn(ModelApi::kChat, kChatReply),
            R"({"commands":["./measure","read {\"path\": \"x\"}"]})");
}

}  // namespace
}  // namespace warpsmith
