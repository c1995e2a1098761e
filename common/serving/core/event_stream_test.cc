#include "common/serving/core/event_stream.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

std::string EventsOfData(const std::vector<std::string>& data) {
  std::string events = ": keep-alive\r\n\r\n";
  for (const std::string& one : data) events += "event: any\r\ndata: " + one + "\r\n\r\n";
  return events;
}

// The bytes arrive one at a time. Returns nothing for a stream that failed or has not ended.
std::optional<Json> BodyOfEvents(ModelApi api, std::string_view events) {
  EventSplitter splitter;
  StreamAssembler assembler(api);
  for (size_t at = 0; at < events.size(); ++at)
    for (const std::string& event : splitter.Append(events.substr(at, 1))) assembler.Add(event);
  assembler.Add(splitter.rest());
  if (!assembler.has_reply_ended() || !assembler.error().empty()) return std::nullopt;
  return assembler.Body();
}

Json MessageOfDeltas(const std::vector<std::string>& deltas) {
  std::vector<std::string> data;
  for (const std::string& delta : deltas)
    data.push_back(R"({"choices": [{"delta": )" + delta + "}]}");
  data.emplace_back(R"({"choices": [{"finish_reason": "stop"}]})");
  return BodyOfEvents(ModelApi::kChat, EventsOfData(data)).value()["choices"][0]["message"];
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
    const std::string body = BodyOfEvents(api, EventsOfData(data)).value().dump();
    EXPECT_THAT(body, ::testing::ContainsRegex("cmd.{3,5}ls"));
    const ModelReply reply = ReadReply(body, api).value();
    EXPECT_EQ(reply.text, "Hello") << body;
    EXPECT_EQ(reply.prompt_tokens, 100) << body;
    EXPECT_EQ(reply.billed.cache_reads, 90) << body;
    EXPECT_EQ(reply.tokens, 7) << body;
  }
}

TEST(EventStream, RejectsEveryPrefixAndQuotesAnError) {
  for (auto [api, data] : StreamedReplies()) {
    const std::string whole = EventsOfData(data);
    for (size_t size = 0; size < whole.rfind('}'); ++size)
      ASSERT_FALSE(BodyOfEvents(api, whole.substr(0, size))) << size;
    data.back() = R"({"type": "error", "error": {"type": "overloaded_error"}})";
    StreamAssembler assembler(api);
    for (const std::string& one : data) assembler.Add("data: " + one);
    EXPECT_THAT(assembler.error(), ::testing::HasSubstr("overloaded_error"));
  }
}

TEST(EventStream, KeepsGeminisSignatureAndTellsItsCallsApart) {
  for (const std::string index : {"", R"("index": 0, )"}) {
    const auto delta = [&](const std::string& members) {
      return R"({"tool_calls": [{)" + index + members + "}]}";
    };
    const Json calls = MessageOfDeltas(
        {delta(R"("id": "a", "function": {"name": "measure", "arguments": "{"})"),
         delta(R"("function": {"arguments": "}"})"),
         delta(R"("extra_content": {"google": {"thought_signature": "c2ln"}})"),
         delta(R"("id": "b", "function": {"name": "compile", "arguments": "{}"})")})["tool_calls"];
    ASSERT_EQ(calls.size(), 2U);
    EXPECT_EQ(calls[0]["function"], Json({{"name", "measure"}, {"arguments", "{}"}}));
    EXPECT_EQ(calls[0]["extra_content"]["google"]["thought_signature"], "c2ln");
    EXPECT_EQ(calls[1]["id"], "b");
  }
}

TEST(EventStream, JoinsTheReasoningPartsOfMistralAndOpenRouter) {
  const std::string thinking =
      R"({"content": [{"type": "thinking", "thinking": [{"type": "text", "text": "ab"}]}]})";
  EXPECT_EQ(MessageOfDeltas({R"({"content": ""})", thinking, thinking, R"({"content": "c"})",
                             R"({"content": "d"})"})["content"],
            Json::parse(R"([{"type": "thinking", "thinking": [{"type": "text", "text": "abab"}]},
                            {"type": "text", "text": "cd"}])"));
  EXPECT_EQ(
      MessageOfDeltas({R"({"reasoning_details": [{"type": "reasoning.text", "text": "a"}]})",
                       R"({"reasoning_details": [{"type": "reasoning.text", "signature": "s"}]})",
                       R"({"reasoning_details": [{"type": "reasoning.encrypted", "data": "x"}]})"})
          ["reasoning_details"],
      Json::parse(R"([{"type": "reasoning.text", "text": "a", "signature": "s"},
                      {"type": "reasoning.encrypted", "data": "x"}])"));
}

TEST(EventStream, AssemblesACompletion) {
  const std::string events =
      EventsOfData({R"({"choices": [{"text": "He"}]})",
                    R"({"choices": [{"text": "y", "finish_reason": "length"}]})"});
  const std::string body = BodyOfEvents(ModelApi::kCompletions, events).value().dump();
  const ModelReply reply = ReadReply(body, ModelApi::kCompletions).value();
  EXPECT_EQ(reply.text, "Hey");
  EXPECT_EQ(reply.stop, GenerationStop::kLength);
}

TEST(EventStream, AKeepAliveIsNoOutput) {
  for (const ModelApi api : {ModelApi::kChat, ModelApi::kResponses, ModelApi::kMessages})
    for (const char* event :
         {": OPENROUTER PROCESSING", R"(data: {"type": "ping"})", R"(data: {"type": "keepalive"})",
          R"(data: {"choices": [{"delta": {"content": ""}}]})"})
      EXPECT_EQ(StreamAssembler(api).Add(event), StreamAssembler::Event::kOther) << event;
}

TEST(EventStream, HoldsOnlyTheTextOfALongReply) {
  StreamAssembler assembler(ModelApi::kChat);
  for (int token = 0; token < 1000; ++token)
    assembler.Add(R"(data: {"id": "chatcmpl-1", "choices": [{"delta": {"content": "abc"}}]})");
  EXPECT_EQ(assembler.held_bytes(), 3000U);
}

TEST(StreamAssembler, KeepsTokenIdsOnlyIfTheServerHasSentAll) {
  const auto reply_with = [](const std::string& tokens) {
    const std::string events = EventsOfData(
        {R"({"prompt_token_ids": [1], "choices": [{"delta": {"role": "assistant"}}]})",
         R"({"choices": [{"token_ids": [7], "logprobs": {"content": [{"logprob": -1}]}}]})",
         R"({"choices": [{"token_ids": [8], "logprobs": {"token_logprobs": [-2]},)"
         R"( "finish_reason": "stop"}], "usage": {"completion_tokens": )" +
             tokens + "}}"});
    return ReadReply(JsonLine(BodyOfEvents(ModelApi::kChat, events).value_or(Json()))).value();
  };
  EXPECT_THAT(reply_with("2").prompt_ids, testing::ElementsAre(1));
  EXPECT_THAT(reply_with("2").ids, testing::ElementsAre(7, 8));
  EXPECT_THAT(reply_with("2").log_probs, testing::ElementsAre(-1, -2));
  EXPECT_THAT(reply_with("3").ids, testing::IsEmpty());
}

}  // namespace
}  // namespace warpsmith
