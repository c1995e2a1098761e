// The files in replies/ have the members that each provider's client or published replies have.
#include <gmock/gmock.h>

#include <fstream>

#include "common/serving/core/dialect.h"
#include "common/serving/core/refusal.h"
#include "common/serving/core/tool_messages.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;

Json ProviderReply(const std::string& provider) {
  return Json::parse(std::ifstream(WARPSMITH_REPLIES "/" + provider + ".json"));
}

Json BodyFor(const char* dialect, const ModelRequest& request) {
  return Json::parse(WriteRequest(*FindDialect(dialect), request));
}

ToolExchange ExchangeOf(const Json& response, ModelApi api = ModelApi::kChat) {
  const ModelReply reply = ReadReply(response.dump(), api).value();
  return {{reply.call.value().name, reply.call->arguments, "correct"}, reply.message};
}

TEST(SamplingFields, AreSentOnlyIfSet) {
  const Json body = BodyFor("openai", {.max_tokens = 9, .temperature = 0});
  EXPECT_EQ(body.at("temperature"), 0);
  EXPECT_EQ(body.at("max_tokens"), 9);
  EXPECT_FALSE(body.contains("top_p"));
  EXPECT_FALSE(body.contains("seed"));
}

TEST(SamplingFields, EveryOptionalFieldCanBeOmittedOrRenamed) {
  for (const char* dialect : {"openai", "responses", "vllm", "sglang", "llama.cpp"})
    for (const std::string_view optional : OptionalFields(*FindDialect(dialect))) {
      const std::string field(optional);
      ModelRequest request{.temperature = 1, .top_p = 1, .seed = 1, .tools = {kTools.data()}};
      request.max_tokens = 100;
      Json expected = BodyFor(dialect, request);
      const Json value = expected.at(field);
      expected.erase(field);
      request.field_names = {{field, ""}};
      EXPECT_EQ(BodyFor(dialect, request), expected) << field;
      request.field_names = {{field, "other"}};
      expected["other"] = value;
      EXPECT_EQ(BodyFor(dialect, request), expected) << field;
    }
}

TEST(SamplingFields, TrainingOverridesServerDefaultsAndTheOperator) {
  const Json body = BodyFor("vllm", {.exact_sampling = true,
                                     .field_names = {{"temperature", "t"}, {"logprobs", ""}},
                                     .extra = R"({"top_p": 0.5})"});
  EXPECT_EQ(body.at("temperature"), 1);
  EXPECT_EQ(body.at("top_p"), 1);
  EXPECT_EQ(body.at("logprobs"), true);
}

TEST(Streams, AskForTheirUsage) {
  for (const char* dialect : {"openai", "completions"})
    EXPECT_EQ(BodyFor(dialect, {.streams = true}).at("stream_options")["include_usage"], true);
  EXPECT_FALSE(BodyFor("responses", {.streams = true}).contains("stream_options"));
  EXPECT_TRUE(BodyFor("vllm", {.extra = R"({"stream": true})"}).contains("stream_options"));
  const ModelRequest agents{.agent_fields = R"({"stream_options": {"include_usage": false}})",
                            .streams = true};
  EXPECT_EQ(BodyFor("openai", agents)["stream_options"]["include_usage"], true);
}

TEST(Streams, AreTurnedOffByTheOperatorAndByTraining) {
  for (const ModelRequest& request :
       {ModelRequest{.extra = R"({"stream": false})", .streams = true},
        ModelRequest{.field_names = {{"stream", ""}}, .streams = true},
        ModelRequest{.exact_sampling = true, .extra = R"({"stream": true})"}}) {
    const Json body = BodyFor("vllm", request);
    EXPECT_FALSE(body.value("stream", false));
    EXPECT_FALSE(body.contains("stream_options"));
    EXPECT_EQ(body.at("return_token_ids"), true);
  }
}

TEST(Streams, ARejectionShowsWhatTheServerSupports) {
  EXPECT_EQ(StreamSupportShownBy(422, R"({"message": {"detail": [{"msg": "Extra inputs",
                                          "loc": ["body", "stream_options", "include_usage"]}]}})"),
            StreamSupport::kWithoutUsage);
  EXPECT_EQ(StreamSupportShownBy(400, R"({"error": {"message":
      "Your organization must be verified to stream this model."}})"),
            StreamSupport::kNone);
  EXPECT_EQ(StreamSupportShownBy(400, R"({"error": {"message": "An upstream error."}})"),
            StreamSupport::kWithUsage);
}

double CostOfReply(const std::string& body, ModelApi api) {
  const TokenPrices prices{.prompt = 1e6, .cache_read = 1e5, .cache_write = 1.25e6, .reply = 5e6};
  return PriceOf(ReadReply(body, api).value().billed, prices).cost;
}

TEST(Usage, CacheWritesArePricedByTheirLifetime) {
  EXPECT_DOUBLE_EQ(CostOfReply(R"({"content": [], "usage": {"input_tokens": 1, "output_tokens": 2,
      "cache_read_input_tokens": 30, "cache_creation_input_tokens": 500,
      "cache_creation": {"ephemeral_5m_input_tokens": 400, "ephemeral_1h_input_tokens": 100}}})",
                               ModelApi::kMessages),
                   1 + 2 * 5 + 30 * 0.1 + 400 * 1.25 + 100 * 2);
  EXPECT_DOUBLE_EQ(CostOfReply(R"({"output": [], "usage": {"input_tokens": 531, "output_tokens": 2,
      "input_tokens_details": {"cached_tokens": 30, "cache_write_tokens": 500,
      "cache_write_tokens_details": {"ttl_30m_tokens": 400, "ttl_12h_tokens": 100}}}})",
                               ModelApi::kResponses),
                   1 + 2 * 5 + 30 * 0.1 + 400 * 1.25 + 100 * 2.5);
  EXPECT_DOUBLE_EQ(CostOfReply(R"({"choices": [{"text": ""}], "usage": {"prompt_tokens": 401,
      "prompt_tokens_details": {"cache_write_tokens": 400}}})",
                               ModelApi::kChat),
                   1 + 400 * 1.25);
}

TEST(Usage, ACompactionIsBilledButIsNoPartOfTheContext) {
  const ModelReply reply = ReadReply(R"({"content": [], "usage": {"input_tokens": 20,
      "output_tokens": 3, "iterations": [{"type": "compaction", "input_tokens": 900,
      "output_tokens": 70}, {"type": "message", "input_tokens": 20, "output_tokens": 3}]}})",
                                     ModelApi::kMessages)
                               .value();
  EXPECT_EQ(reply.prompt_tokens, 20);
  EXPECT_EQ(reply.billed, (TokenUsage{.prompt = 920, .reply = 73}));
}

TEST(StopReasons, ARefusalOrAFullContextIsNoNormalEnd) {
  const auto fault = [](const std::string& body, ModelApi api) {
    const ModelReply reply = ReadReply(body, api).value();
    EXPECT_EQ(reply.stop == GenerationStop::kInterrupted, reply.fault != SetAsideReason::kNone);
    return reply.fault;
  };
  for (const auto& [word, expected] : std::map<std::string, SetAsideReason>{
           {"end_turn", SetAsideReason::kNone},
           {"refusal", SetAsideReason::kRefusedReply},
           {"content_filter", SetAsideReason::kRefusedReply},
           {"model_context_window_exceeded", SetAsideReason::kContextOverflow},
           {"server_timeout", SetAsideReason::kAbortedReply},
           {"abort", SetAsideReason::kAbortedReply}}) {
    EXPECT_EQ(fault(R"({"content": [], "stop_reason": ")" + word + R"("})", ModelApi::kMessages),
              expected);
    EXPECT_EQ(fault(R"({"choices": [{"text": "", "finish_reason": ")" + word + R"("}]})",
                    ModelApi::kChat),
              expected);
  }
  EXPECT_EQ(fault(R"({"choices": [{"message": {"refusal": "No."}}]})", ModelApi::kChat),
            SetAsideReason::kRefusedReply);
  EXPECT_EQ(fault(R"({"output": [{"type": "message", "content": [{"type": "refusal"}]}]})",
                  ModelApi::kResponses),
            SetAsideReason::kRefusedReply);
}

TEST(ChatToolCalls, GoBackAsTheyCame) {
  for (const char* provider : {"deepseek", "gemini", "mistral"}) {
    const Json response = ProviderReply(provider);
    const Json& message = response["choices"][0]["message"];
    const Json messages = BodyFor("openai", {.calls = {ExchangeOf(response)}})["messages"];
    EXPECT_EQ(messages.at(2), message) << provider;
    EXPECT_EQ(messages.at(3)["tool_call_id"], message["tool_calls"][0]["id"]) << provider;
    EXPECT_EQ(messages.at(3)["content"], "correct") << provider;
    EXPECT_EQ(ReadReply(response.dump())->tokens, 70) << provider;
  }
}

TEST(ChatToolCalls, ParallelCallsEachGetAResult) {
  const Json messages =
      BodyFor("openai", {.calls = {ExchangeOf(ProviderReply("gemini"))}})["messages"];
  ASSERT_EQ(messages.size(), 5u);
  EXPECT_EQ(messages[4]["tool_call_id"], "function-call-82");
  EXPECT_THAT(messages[4]["content"].get<std::string>(), HasSubstr("not run"));
}

TEST(ChatToolCalls, AMalformedCallIsRepairedAndKeepsItsSignature) {
  Json response = ProviderReply("gemini");
  Json& calls = response["choices"][0]["message"]["tool_calls"];
  calls[0]["function"] = {{"name", "a.b"}, {"arguments", "{\"candidate\": \"cu"}};
  calls[0]["id"] = "";
  calls[1] = 7;
  const Json messages = BodyFor("openai", {.calls = {ExchangeOf(response)}})["messages"];
  ASSERT_EQ(messages.size(), 4u);
  ASSERT_EQ(messages[2]["tool_calls"].size(), 1u);
  const Json& call = messages[2]["tool_calls"][0];
  EXPECT_EQ(call["function"], Json({{"name", "a_b"}, {"arguments", "{}"}}));
  EXPECT_EQ(call["extra_content"], calls[0]["extra_content"]);
  EXPECT_THAT(call["id"].get<std::string>(), MatchesRegex("[a-zA-Z0-9]{9}"));
  EXPECT_EQ(messages[3]["tool_call_id"], call["id"]);
}

TEST(ChatToolCalls, AnAbridgedMessageKeepsWhatProvidersVerify) {
  const auto abridged = [](const char* provider) {
    return Json::parse(AbridgedMessage(ExchangeOf(ProviderReply(provider)).message));
  };
  EXPECT_EQ(abridged("deepseek").at("reasoning_content"), "");
  EXPECT_EQ(abridged("mistral").at("content"), "");
  EXPECT_EQ(abridged("mistral")["tool_calls"][0]["id"], "D681PevKs");
  EXPECT_EQ(abridged("gemini")["tool_calls"][0]["function"]["arguments"], "{}");
  EXPECT_TRUE(abridged("gemini")["tool_calls"][0].contains("extra_content"));
}

TEST(ToolCalls, SurviveAMoveToAWorkerWithTheOtherApi) {
  const Json messages = BodyFor(
      "openai",
      {.calls = {ExchangeOf(ProviderReply("responses"), ModelApi::kResponses)}})["messages"];
  EXPECT_EQ(messages.at(2)["tool_calls"][0]["function"]["name"], "measure");
  const Json input =
      BodyFor("responses", {.calls = {ExchangeOf(ProviderReply("gemini"))}})["input"];
  ASSERT_EQ(input.size(), 3u);
  EXPECT_EQ(input[1]["name"], "measure");
  EXPECT_FALSE(input[1].contains("id")) << "An item id would require its reasoning item.";
  EXPECT_EQ(input[2]["call_id"], input[1]["call_id"]);
}

TEST(ChatReplies, ContentPartsAreSplitIntoTextAndReasoning) {
  const ModelReply reply = ReadReply(ProviderReply("mistral").dump()).value();
  EXPECT_EQ(reply.text, "I measure it.");
  EXPECT_EQ(reply.reasoning, "Rows.");
}

TEST(ChatReplies, EveryKindOfCutOffIsRecognized) {
  for (const char* choice : {R"({"finish_reason": "model_length", "message": {"content": "a"}})",
                             R"({"finish_reason": "length", "message": {"role": "assistant"}})",
                             R"({"finish_reason": "length"})"})
    EXPECT_EQ(ReadReply(R"({"choices": [)" + std::string(choice) + "]}").value().stop,
              GenerationStop::kLength);
}

TEST(ChatReplies, AnErrorWithStatus200IsReported) {
  EXPECT_THAT(ReadReply(R"([{"error": {"message": "overloaded"}}])").error().message,
              HasSubstr("overloaded"));
}

TEST(ChatReplies, DeepNestingIsRejectedButBracketsInStringsAreNot) {
  const std::string deep = std::string(200'000, '[') + std::string(200'000, ']');
  EXPECT_FALSE(ReadReply(R"({"choices": [{"message": {"a": )" + deep + R"(, "b": 1}}]})"));
  EXPECT_EQ(RefusalText(deep), "");
  EXPECT_TRUE(ReadReply(R"({"choices": [{"text": "\")" + deep + R"("}]})"));
}

TEST(ResponsesApi, WritesAStatelessRequestWithTools) {
  const Json response = ProviderReply("responses");
  const Json body = BodyFor("responses", {.system = "s",
                                          .user = "u",
                                          .max_tokens = 99,
                                          .seed = 1,
                                          .tools = {kTools.data()},
                                          .calls = {ExchangeOf(response, ModelApi::kResponses)}});
  EXPECT_EQ(body.at("instructions"), "s");
  EXPECT_EQ(body.at("max_output_tokens"), 99);
  EXPECT_EQ(body.at("store"), false);
  EXPECT_EQ(body.at("include")[0], "reasoning.encrypted_content");
  EXPECT_EQ(body.at("tools")[0].at("name"), "compile");
  for (const char* field : {"seed", "max_tokens", "messages"}) EXPECT_FALSE(body.contains(field));
  Json input = Json::parse(R"([{"role": "user", "content": "u"}])");
  for (const Json& item : response["output"]) input.push_back(item);
  input.push_back({{"type", "function_call_output"}, {"call_id", "call_1"}, {"output", "correct"}});
  EXPECT_EQ(body.at("input"), input);
}

TEST(ResponsesApi, DropsAReasoningItemThatLedToNothing) {
  Json response = ProviderReply("responses");
  response["output"].push_back({{"id", "rs_2"}, {"type", "reasoning"}});
  EXPECT_EQ(BodyFor("responses", {.calls = {ExchangeOf(response, ModelApi::kResponses)}}),
            BodyFor("responses",
                    {.calls = {ExchangeOf(ProviderReply("responses"), ModelApi::kResponses)}}));
}

TEST(ResponsesApi, ReadsTextReasoningCallAndUsage) {
  const ModelReply reply =
      ReadReply(ProviderReply("responses").dump(), ModelApi::kResponses).value();
  EXPECT_EQ(reply.text, "I measure it.");
  EXPECT_EQ(reply.reasoning, "Rows.");
  EXPECT_EQ(reply.call, (ToolRequest{"measure", R"({"candidate": "k"})"}));
  EXPECT_EQ(reply.stop, GenerationStop::kDone);
  EXPECT_EQ(reply.prompt_tokens, 900);
  EXPECT_EQ(reply.tokens, 70);
}

TEST(ResponsesApi, DistinguishesACutOffFromAServersFailure) {
  const auto read = [](const std::string& members) {
    return ReadReply(R"({"output": [], )" + members + "}", ModelApi::kResponses);
  };
  const std::string incomplete = R"("status": "incomplete", "incomplete_details": {"reason": )";
  EXPECT_EQ(read(incomplete + R"("max_output_tokens"})").value().stop, GenerationStop::kLength);
  EXPECT_EQ(read(incomplete + R"("content_filter"})").value().stop, GenerationStop::kInterrupted);
  EXPECT_THAT(read(R"("status": "failed", "error": {"message": "a fault"})").error().message,
              HasSubstr("failed: a fault"));
  EXPECT_FALSE(read(R"("status": "queued")"));
  for (const char* body : {"7", "[]", "{}", R"({"output": 3})"})
    EXPECT_FALSE(ReadReply(body, ModelApi::kResponses)) << body;
}

TEST(Refusals, ListsOfErrorsAreRead) {
  EXPECT_EQ(RefusalText(R"([{"error": {"code": 400, "message": "no signature"}}])"),
            "no signature");
  EXPECT_EQ(RefusalText(R"({"object": "error", "message": {"detail": [
      {"loc": ["body", "seed"], "msg": "Extra inputs are not permitted"},
      {"loc": ["body", "messages", 2], "msg": "Field required"}]}})"),
            "body.seed: Extra inputs are not permitted; body.messages.2: Field required");
}

TEST(Refusals, ARejectedFieldGetsAdviceButALongPromptDoesNot) {
  const Dialect& openai = *FindDialect("openai");
  EXPECT_THAT(RejectedFieldAdvice(openai, "Unsupported parameter: 'max_tokens'"),
              HasSubstr("`rename` max_tokens"));
  EXPECT_EQ(RejectedFieldAdvice(openai, "max_tokens is too large for the context"), "");
}

TEST(Refusals, AnExhaustedQuotaIsNotARateLimit) {
  EXPECT_TRUE(
      IsOutOfQuota(R"({"error": {"message": "Your credit balance is too low to access"}})"));
  EXPECT_TRUE(IsOutOfQuota(R"({"quotaId": "GenerateRequestsPerDayPerProjectPerModel-FreeTier"})"));
  EXPECT_FALSE(IsOutOfQuota(R"({"quotaId": "GenerateRequestsPerMinutePerProjectPerModel"})"));
}

}  // namespace
}  // namespace warpsmith
