#include "policy/agent/core/agent_request.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "common/wire/json.h"
#include "policy/agent/core/agent_response.h"
#include "policy/agent/core/request_filter.h"

namespace warpsmith {
namespace {

constexpr const char* kChatRequest = R"({
  "model": "another", "stream": true, "max_completion_tokens": 99, "temperature": 0, "seed": 1,
  "logit_bias": {"5": 100}, "chat_template": "{{ 1 }}", "lora_path": "other-run",
  "tools": [{"type": "function", "function": {"name": "bash", "strict": true,
             "parameters": {"type": "object", "properties": {"url": {"type": "string"}}}}}],
  "messages": [{"role": "system", "content": "rules"}, {"role": "user", "content": "task"},
               {"role": "assistant", "content": null, "tool_calls": [{"type": "function"}]},
               {"role": "tool", "content": [{"type": "text", "text": "output"}]}]})";

TEST(AgentRequest, ATrainedModelGetsOnlyTheConversationAndFreeDecoding) {
  const auto request = ReadAgentRequest(ModelApi::kChat, kChatRequest, true);
  ASSERT_TRUE(request) << request.error().message;
  const Json fields = Json::parse(request->fields);
  EXPECT_EQ(fields.size(), 2U) << request->fields;
  EXPECT_EQ(fields["messages"], Json::parse(kChatRequest)["messages"]);
  EXPECT_FALSE(fields["tools"][0]["function"].contains("strict"));
  EXPECT_TRUE(request->streams);
  EXPECT_EQ(request->max_tokens, 99);
  EXPECT_EQ(request->system, "rules");
  EXPECT_EQ(request->news, "output");

  constexpr const char* kForced = R"({"messages": [{"content": "a"}], "tool_choice": "required"})";
  EXPECT_FALSE(ReadAgentRequest(ModelApi::kChat, kForced, true));
  EXPECT_TRUE(ReadAgentRequest(ModelApi::kChat, kForced, false));
}

TEST(AgentRequest, NoRequestMakesTheServerFetchAnythingOrChangesTheModel) {
  for (const auto& [api, body] : std::initializer_list<std::pair<ModelApi, const char*>>{
           {ModelApi::kChat, R"({"messages": [{"content": [{"image_url": {"url": "SECRET"}}]}]})"},
           {ModelApi::kChat, R"({"messages": [{"content": [{"video_url": "SECRET"}]}]})"},
           {ModelApi::kChat, R"({"messages": [{"content": [{"file": {"file_id": "SECRET"}}]}]})"},
           {ModelApi::kChat, R"({"messages": [{}], "models": ["SECRET"], "lora_path": "SECRET",
                                 "api_base": "SECRET", "chat_template": "SECRET"})"},
           {ModelApi::kResponses, R"({"input": "a", "service_tier": "SECRET",
                                      "tools": [{"type": "mcp", "server_label": "SECRET"}]})"},
           {ModelApi::kResponses, R"({"input": [{"type": "additional_tools", "tools": [
                {"type": "namespace", "tools": [{"type": "new_tool", "name": "SECRET"}]}]}]})"},
           {ModelApi::kResponses, R"({"input": [{"type": "item_reference", "id": "SECRET"}]})"},
           {ModelApi::kResponses, R"({"input": "a", "previous_response_id": "SECRET"})"},
           {ModelApi::kMessages, R"({"mcp_servers": ["SECRET"], "messages": [{"content": [
                {"content": [{"source": {"type": "url", "url": "SECRET", "data": ""}}]}]}]})"}})
    if (const auto request = ReadAgentRequest(api, body, false))
      EXPECT_THAT(request->fields, ::testing::Not(::testing::HasSubstr("SECRET")));
}

TEST(AgentRequest, UnknownFieldsItemsAndInlineImagesPass) {
  for (const auto& [api, body] : std::initializer_list<std::pair<ModelApi, const char*>>{
           {ModelApi::kResponses, R"({"new_field": 1, "input": [{"type": "new_item"},
                {"type": "additional_tools", "tools": [{"type": "custom", "name": "exec"}]},
                {"output": [{"type": "input_image", "image_url": "data:PIXELS"}]}]})"},
           {ModelApi::kChat,
            R"({"messages": [{"content": [{"image_url": {"url": "data:PIXELS"}}]}]})"},
           {ModelApi::kMessages, R"({"messages": [{"content": [
                {"type": "tool_use", "input": {"url": "an argument"}},
                {"type": "image", "source": {"type": "base64", "data": "PIXELS"}}]}]})"}}) {
    const AgentRequest request = ReadAgentRequest(api, body, false).value();
    EXPECT_EQ(Json::parse(request.fields), Json::parse(body));
    EXPECT_TRUE(request.has_media);
    const AgentRequest text_only = ReadAgentRequest(api, body, false, true).value();
    EXPECT_THAT(text_only.fields, ::testing::Not(::testing::HasSubstr("PIXELS")));
    EXPECT_FALSE(text_only.has_media);
  }
}

TEST(AgentRequest, OnlyTheProvidersOwnHeadersPass) {
  EXPECT_THAT(ForwardedHeaders({"Authorization: x", "X-Api-Key: x", "OpenAI-Project: x", "Host: x",
                                "X-OpenAI-Internal-Codex-Responses-Lite: true"}),
              ::testing::ElementsAre("X-OpenAI-Internal-Codex-Responses-Lite: true"));
}

TEST(AgentRequest, ALongOutputIsCutInTheTranscriptOnly) {
  std::string output = "x";
  for (int i = 0; i < 100'000; ++i) output += "é";
  const Json body{{"messages", {{{"role", "user"}, {"content", output}}}}};
  const AgentRequest request = ReadAgentRequest(ModelApi::kChat, body.dump(), true).value();
  EXPECT_EQ(Json::parse(request.fields), body);
  EXPECT_LT(Json(request.news).dump().size(), 66'000U);
}

Json RandomApiJson(Random& random, int depth) {
  constexpr std::array kWords = {"messages", "input",    "content",    "text",      "type",
                                 "tools",    "function", "role",       "output",    "choices",
                                 "message",  "stream",   "tool_calls", "arguments", "tool_use"};
  const auto word = [&] { return kWords[random.Below(kWords.size())]; };
  const uint64_t kind = depth == 0 ? 3 + random.Below(3) : random.Below(6);
  if (kind >= 3) return kind == 3 ? Json(word()) : kind == 4 ? Json(1) : Json();
  Json json = kind == 0 ? Json::array() : Json::object();
  for (uint64_t count = random.Below(kind == 0 ? 3 : 8); count > 0; --count)
    (kind == 0 ? json.emplace_back() : json[word()]) = RandomApiJson(random, depth - 1);
  return json;
}

TEST(AgentRequest, RandomRequestsAndRepliesGiveJsonOrAnError) {
  Random random(1);
  int accepted = 0;
  for (int i = 0; i < 500; ++i) {
    const Json part = RandomApiJson(random, 3);
    Json body{{"messages", {part}}, {"input", part}, {"tools", RandomApiJson(random, 2)}};
    body["content"] = body["output"] = {part};
    body["choices"] = {{{"message", part}, {"finish_reason", "length"}}};
    const std::string text = body.dump();
    for (const ModelApi api : {ModelApi::kChat, ModelApi::kResponses, ModelApi::kMessages}) {
      if (const auto request = ReadAgentRequest(api, text, i % 2 == 0))
        accepted += Json::parse(request->fields).is_object() ? 1 : 0;
      if (!ReadReply(text, api)) continue;
      EXPECT_THAT(ResponseForAgent(api, text, true).body, ::testing::EndsWith("\n\n"));
      EXPECT_TRUE(Json::parse(CommandsIn(api, text))["commands"].is_array());
    }
  }
  EXPECT_GT(accepted, 100);
}

}  // namespace
}  // namespace warpsmith
