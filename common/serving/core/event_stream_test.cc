#include "common/serving/core/event_stream.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

std::string EventsOfData(const std::vector<std::string>& data) {
  std::string events = ": keep-alive\r\n\r\n";
  for (const std::string& one : data) events += "event: any\r\ndata: " + one + "\r\n\r\n";
  return events;
}

struct StreamedReply {
  ModelApi api;
  std::vector<std::string> data;  // The reply is whole only with the last one.
};

std::vector<StreamedReply> StreamedReplies() {
  return {
      {ModelApi::kChat,
       {R"({"choices": [{"delta": {"content": "He"}}]})",
        R"({"choices": [{"delta": {"content": "llo", "tool_calls": [{"index": 0,)"
        R"( "id": "a", "function": {"name": "sh", "arguments": "{\"cmd\""}}]}}]})",
        R"({"choices": [{"delta": {"tool_calls": [{"index": 0,)"
        R"( "function": {"arguments": ":\"ls\"}"}}]}}]})",
        R"({"choices": [{"finish_reason": "tool_calls"}], "usage": {"prompt_tokens": 100,)"
        R"( "completion_tokens": 7, "prompt_tokens_details": {"cached_tokens": 90}}})"}},
      {ModelApi::kResponses,
       {R"({"type": "response.output_item.done", "item": {"type": "message",)"
        R"( "content": [{"type": "output_text", "text": "Hello"}]}})",
        R"({"type": "response.output_item.done", "item": {"type": "function_call",)"
        R"( "name": "sh", "arguments": "{\"cmd\":\"ls\"}"}})",
        R"({"type": "response.completed", "response": {"usage": {"input_tokens": 100,)"
        R"( "output_tokens": 7, "input_tokens_details": {"cached_tokens": 90}}}})"}},
      {ModelApi::kMessages,
       {(R"({"type": "message_start", "message": {"usage": {"input_tokens": 10,)"
         R"( "cache_read_input_tokens": 90, "output_tokens": 1}}})"),
        (R"({"type": "content_block_start", "index": 0, "content_block": {"type": "text",)"
         R"( "text": ""}})"),
        R"({"type": "content_block_delta", "index": 0, "delta": {"text": "Hello"}})",
        (R"({"type": "content_block_start", "index": 1,)"
         R"( "content_block": {"type": "tool_use", "input": {}}})"),
        R"({"type": "content_block_delta", "index": 1, "delta": {"partial_json": "{\"cmd\""}})",
        R"({"type": "content_block_delta", "index": 1, "delta": {"partial_json": ": \"ls\"}"}})",
        (R"({"type": "message_delta", "delta": {"stop_reason": "tool_use"},)"
         R"( "usage": {"input_tokens": null, "output_tokens": 7}})"),
        R"({"type": "message_stop"})"}}};
}

TEST(EventStream, AssemblesTheTextTheCallsAndTheUsage) {
  for (const auto& [api, data] : StreamedReplies()) {
    const std::string body = ReplyOfEvents(api, EventsOfData(data)).value();
    EXPECT_THAT(body, ::testing::ContainsRegex("cmd.{3,5}ls"));
    const ModelReply reply = ReadReply(body, api).value();
    EXPECT_EQ(reply.text, "Hello") << body;
    EXPECT_EQ(reply.prompt_tokens, 100) << body;
    EXPECT_EQ(reply.cached_tokens, 90) << body;
    EXPECT_EQ(reply.tokens, 7) << body;
  }
}

TEST(EventStream, RejectsEveryPrefixAndQuotesAnError) {
  for (auto [api, data] : StreamedReplies()) {
    const std::string whole = EventsOfData(data);
    for (size_t size = 0; size < whole.rfind('}'); ++size)
      ASSERT_FALSE(ReplyOfEvents(api, whole.substr(0, size))) << size;
    data.back() = R"({"type": "error", "error": {"type": "overloaded_error"}})";
    EXPECT_THAT(ReplyOfEvents(api, EventsOfData(data)).error().message,
                ::testing::HasSubstr("overloaded_error"));
  }
}

}  // namespace
}  // namespace warpsmith
