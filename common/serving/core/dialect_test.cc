// replies/: what each server answers, after its documentation.
#include "common/serving/core/dialect.h"

#include <gmock/gmock.h>

#include <fstream>
#include <sstream>

#include "common/serving/core/refusal.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Recorded(const std::string& dialect) {
  std::ostringstream text;
  text << std::ifstream(WARPSMITH_REPLIES "/" + dialect + ".json").rdbuf();
  return text.str();
}

std::string WhyNot(const std::string& body) {
  const auto reply = ReadReply(body);
  return reply ? "" : reply.error().message;
}

TEST(ReadReply, GarbageIsToldApart) {
  const std::string whole = Recorded("openai");
  EXPECT_THAT(WhyNot(""), HasSubstr("not JSON"));
  EXPECT_THAT(WhyNot("<html>502</html>"), HasSubstr("not JSON"));
  EXPECT_THAT(WhyNot(R"({"choices": [], "logprob": -1e999})"), HasSubstr("not JSON"));
  EXPECT_THAT(WhyNot(whole.substr(0, whole.size() / 2)), HasSubstr("not JSON"));
  for (const char* odd : {"[]", "7", "{}", R"({"choices": 3})", R"({"choices": []})",
                          R"({"choices": [null]})", R"({"error": {"message": "no"}})"})
    EXPECT_THAT(WhyNot(odd), HasSubstr("`choices`")) << odd;
  EXPECT_THAT(WhyNot(R"({"choices": [{"text": 3}]})"), HasSubstr("neither"));
}

TEST(ReadReply, AServerThatCountsWrongTeachesNothing) {
  const std::string honest = Recorded("vllm");
  const auto with = [&](const std::string& from, const std::string& to) {
    std::string body = honest;
    body.replace(body.find(from), from.size(), to);
    return *ReadReply(body);
  };
  for (const auto& [from, to] : std::vector<std::pair<std::string, std::string>>{
           {"[64, 151645]", "[64, 151645, 7]"}, {"-0.25", "0.5"}, {"-0.25", "\"no\""}}) {
    const ModelReply reply = with(from, to);
    EXPECT_THAT(reply.ids, IsEmpty()) << to;
    EXPECT_THAT(reply.log_probs, IsEmpty()) << to;
    EXPECT_NE(reply.disbelieved, "") << to;
    EXPECT_THAT(reply.text, HasSubstr("kernel")) << "what it wrote is judged all the same";
  }
  EXPECT_THAT(with("[64, 151645]", "[64, -1]").ids, IsEmpty());
  EXPECT_THAT(with("[64, 151645]", "[64, 99999999999]").ids, IsEmpty());
  EXPECT_EQ(
      with("\"completion_tokens\": 2, \"total_tokens\": 5", "\"completion_tokens\": -2").tokens, 0);
}

TEST(ReadReply, TokensOfEachDialect) {
  for (const char* dialect : {"vllm", "sglang", "llama.cpp"}) {
    const auto reply = ReadReply(Recorded(dialect));
    ASSERT_TRUE(reply) << dialect << ": " << reply.error().message;
    EXPECT_THAT(reply->ids, ElementsAre(64, 151645)) << dialect;
    EXPECT_THAT(reply->log_probs, ElementsAre(-0.25F, 0.0F)) << dialect;
    EXPECT_EQ(reply->tokens, 2);
    EXPECT_EQ(reply->disbelieved, "");
    if (std::string(dialect) != "llama.cpp") {
      EXPECT_THAT(reply->prompt_ids, ElementsAre(151644, 872, 198)) << dialect;
    }
  }
  EXPECT_EQ(ReadReply(Recorded("vllm"))->reasoning, "Rows.");
  EXPECT_EQ(ReadReply(Recorded("sglang"))->served, "Qwen/Qwen3-8B step-12");
  EXPECT_EQ(ReadReply(Recorded("llama.cpp"))->served, "qwen3-8b.gguf b8646-0d9f730");
  const ModelReply plain = *ReadReply(Recorded("openai"));
  EXPECT_THAT(plain.ids, IsEmpty());
  EXPECT_EQ(plain.disbelieved, "");
  EXPECT_EQ(ReadReply(Recorded("completions"))->stop, GenerationStop::kLength);
}

TEST(ReadReply, TheWeightsThatWroteIt) {
  const auto versions = [](const std::string& body) { return ReadReply(body)->versions; };
  EXPECT_THAT(versions(Recorded("vllm")),
              ElementsAre(VersionSpan{0, {1, 500}}, VersionSpan{1, {1, 600}}));
  EXPECT_THAT(versions(Recorded("sglang")), ElementsAre(VersionSpan{0, {1, 12}}));
  EXPECT_THAT(versions(Recorded("openai")), IsEmpty());
  const auto spans = [&](const std::string& metadata) {
    return versions(R"({"choices": [{"text": "x"}], "metadata": )" + metadata + "}");
  };
  EXPECT_THAT(spans(R"({"weight_versions": [{"version": "default", "start": 0}]})"),
              ElementsAre(VersionSpan{}));
  EXPECT_THAT(spans(R"({"weight_versions": [{"version": "2", "start": 0}, {"start": 1}, 7]})"),
              ElementsAre(VersionSpan{0, {1, 2}}))
      << "it has no second token";
  for (const char* odd : {"7", "{}", R"({"weight_versions": 7})", R"({"weight_version": 7})",
                          R"({"weight_versions": [{"start": 3}]})"})
    EXPECT_THAT(spans(odd), IsEmpty()) << odd;
}

TEST(NumberIn, TheLastOne) {
  EXPECT_EQ(NumberIn("checkpoint-500"), 500u);
  EXPECT_EQ(NumberIn("global_step_12/actor/huggingface"), 12u);
  EXPECT_EQ(NumberIn("0"), 0u);
  for (const char* none : {"", "default", "99999999999999999999999"})
    EXPECT_FALSE(NumberIn(none)) << none;
}

TEST(WriteRequest, SaysWhatTheDialectKnowsAndTheOperatorAdds) {
  ModelRequest request{
      .model = "m", .system = "s", .user = "u\xff", .max_tokens = 100, .seed = ~0ull};
  const auto written = [&](const char* dialect) {
    return Json::parse(WriteRequest(*FindDialect(dialect), request));
  };
  EXPECT_EQ(written("openai")["messages"][0]["content"], "s");
  EXPECT_EQ(written("openai")["seed"], 0x7fffffff);
  EXPECT_FALSE(written("openai").contains("logprobs"));
  EXPECT_TRUE(written("vllm")["return_token_ids"]);
  EXPECT_THAT(written("completions")["prompt"].get<std::string>(), HasSubstr("s\n\nu"));
  request.extra = R"({"max_completion_tokens": 50, "temperature": 0.5})";
  EXPECT_EQ(written("openai")["temperature"], 0.5);
  EXPECT_FALSE(written("openai").contains("max_tokens"));
  EXPECT_EQ(FindDialect("gopher"), nullptr);
}

TEST(WriteRequest, ToolsAndWhatTheyAnswered) {
  const std::vector<const Tool*> tools = {&kTools[0], &kTools[4]};
  ModelRequest request{.tools = tools,
                       .calls = {{{"compile", R"({"candidate": "x"})", "it compiles"}},
                                 {{"look", "{\"candidate\": \"cut", "no JSON object", true}}},
                       .may_call = false};
  const Json json = Json::parse(WriteRequest(*FindDialect("openai"), request));
  EXPECT_EQ(json["tools"][1]["function"]["parameters"]["required"], Json({"candidate", "index"}));
  EXPECT_EQ(json["tool_choice"], "none");
  const Json& messages = json["messages"];
  ASSERT_EQ(messages.size(), 6u);
  EXPECT_EQ(messages[2]["tool_calls"][0]["function"]["arguments"], R"({"candidate": "x"})");
  EXPECT_EQ(messages[3]["tool_call_id"], messages[2]["tool_calls"][0]["id"]);
  EXPECT_EQ(messages[4]["tool_calls"][0]["function"]["arguments"], "{}") << "servers read it";
  EXPECT_EQ(messages[5]["content"], "no JSON object");
}

TEST(ReadReply, ACallOfATool) {
  const auto read = [](const std::string& calls) {
    return *ReadReply(R"({"choices": [{"finish_reason": "tool_calls", "message": {"content": null,
                          "tool_calls": )" +
                      calls + "}}]}");
  };
  const ModelReply reply = read(R"([{"id": "a", "type": "function",
      "function": {"name": "compile", "arguments": "{\"candidate\": 1}"}}, 7])");
  EXPECT_EQ(reply.call, (ToolRequest{"compile", R"({"candidate": 1})"}));
  EXPECT_EQ(reply.stop, GenerationStop::kDone);
  EXPECT_EQ(read(R"([{"function": {"name": "look", "arguments": {"index": []}}}])").call->arguments,
            R"({"index":[]})");
  for (const char* odd : {"[]", "null", "[3]", R"([{"function": "f"}])"})
    EXPECT_FALSE(read(odd).call) << odd;
}

TEST(RefusalText, WhateverShapeItHas) {
  EXPECT_EQ(RefusalText(R"({"error": {"message": "no such model"}})"), "no such model");
  EXPECT_EQ(RefusalText(R"({"error": "busy"})"), "busy");
  EXPECT_EQ(RefusalText(R"({"detail": "off"})"), "off");
  EXPECT_EQ(RefusalText("<html>"), "");
  EXPECT_LT(RefusalText(R"({"error": ")" + std::string(5000, 'x') + "\"}").size(), 500u);
}

TEST(Dialects, ThoseWithTokenIdsRequestThem) {
  for (const char* name : {"vllm", "sglang"})
    EXPECT_THAT(WriteRequest(*FindDialect(name), {}), HasSubstr(R"("return_token_ids":true)"));
}

TEST(Dialects, ExactSamplingOverridesTheOperatorsFilters) {
  const std::string body = WriteRequest(
      *FindDialect("vllm"),
      {.exact_sampling = true, .adapter = "v7", .extra = R"({"top_k": 20, "model": "base"})"});
  EXPECT_THAT(body, HasSubstr(R"("top_k":-1)"));
  EXPECT_THAT(body, HasSubstr(R"("model":"v7")"));
}

TEST(Dialects, RequestsForTrainingDoNotTurnOnConstrainedDecoding) {
  const auto body = [](ModelRequest request) {
    request.tools = {&kTools[0]};
    return Json::parse(WriteRequest(*FindDialect("vllm"), request));
  };
  EXPECT_EQ(body({})["parallel_tool_calls"], false);
  EXPECT_FALSE(body({.single_call = false}).contains("parallel_tool_calls"));
  EXPECT_FALSE(body({.exact_sampling = true, .extra = R"({"parallel_tool_calls": false})"})
                   .contains("parallel_tool_calls"));
}

TEST(Dialects, AServerWithoutAToolParserIsToldItsFlags) {
  for (const char* message :
       {"\"auto\" tool choice requires --enable-auto-tool-choice and --tool-call-parser to be set",
        "tool parsing is disabled by frontend configuration"})
    EXPECT_THAT(RejectedFieldAdvice(*FindDialect("vllm"), message),
                HasSubstr("--tool-call-parser"));
}

TEST(Dialects, OnlyAServersFailureCountsAsAnInterruption) {
  const auto stop = [](const std::string& reason) {
    return ReadReply(R"({"choices": [{"text": "", "finish_reason": ")" + reason + R"("}]})")->stop;
  };
  EXPECT_EQ(stop("abort"), GenerationStop::kInterrupted);
  EXPECT_EQ(stop("eos_token"), GenerationStop::kDone);
  EXPECT_EQ(stop("length"), GenerationStop::kLength);
}

TEST(Dialects, SglangSelectsAnAdapterByItsOwnField) {
  const std::string body = WriteRequest(*FindDialect("sglang"), {.model = "base", .adapter = "v7"});
  EXPECT_THAT(body, HasSubstr(R"("lora_path":"v7")"));
  EXPECT_THAT(body, HasSubstr(R"("model":"base")"));
  EXPECT_TRUE(
      IsUnknownAdapter(R"({"message": "Got LoRA adapter that has never been loaded: v7"})"));
  EXPECT_FALSE(IsUnknownAdapter(R"({"message": "LoRA is not enabled."})"));
}

}  // namespace
}  // namespace warpsmith
