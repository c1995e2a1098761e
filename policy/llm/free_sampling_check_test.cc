#include "policy/llm/free_sampling_check.h"

#include <gmock/gmock.h>

#include "common/wire/json.h"

namespace warpsmith {
namespace {

// A server with one token for the opener of a tool call, which its grammar never repeats.
struct BiasedServer {
  bool has_grammar = false, obeys_bias = true, is_down = false;
  std::string opener = "<tool_call>";

  [[nodiscard]] Result<std::string> Check(const char* dialect) const {
    const ModelServer model{.dialect = FindDialect(dialect)};
    return CheckFreeSampling(model, [&](const std::string& path, const std::string& body) {
      return Answer(path, Json::parse(body));
    });
  }
  [[nodiscard]] Result<std::string> Answer(const std::string& path, const Json& request) const {
    if (is_down) return Fail(ErrorCode::kUnavailable, "down");
    if (path == "/tokenize")
      return request.at("prompt") == opener ? R"({"tokens": [7]})" : R"({"tokens": [1, 2]})";
    const bool is_biased = obeys_bias && request.at("logit_bias").contains("7");
    const bool is_constrained = has_grammar && request.contains("tools");
    Json choice = {{"text", ""}};
    for (int i = 0; i < request.at("max_tokens"); ++i) {
      choice["token_ids"].push_back(is_biased && (i == 0 || !is_constrained) ? 7 : 8);
      choice["logprobs"]["content"].push_back({{"logprob", 0}});
    }
    return Json{{"choices", Json::array({choice})}}.dump();
  }
};

TEST(FreeSampling, AGrammarForToolCallsIsRefusedWithItsRemedy) {
  for (const auto& [dialect, remedy] :
       {std::pair{"vllm", "VLLM_ENFORCE_STRICT_TOOL_CALLING=0"}, std::pair{"sglang", "glm47"}}) {
    EXPECT_EQ(BiasedServer().Check(dialect), "");
    const auto free = BiasedServer{.has_grammar = true}.Check(dialect);
    ASSERT_FALSE(free);
    EXPECT_EQ(free.error().code, ErrorCode::kInvalidInput);
    EXPECT_THAT(free.error().message, ::testing::HasSubstr(remedy));
  }
}

TEST(FreeSampling, AnotherOpenerIsCheckedOrReportedAsUnknown) {
  EXPECT_FALSE((BiasedServer{.has_grammar = true, .opener = "[TOOL_CALLS]"}.Check("vllm")));
  EXPECT_THAT((BiasedServer{.has_grammar = true, .opener = "CALL:"}.Check("vllm").value()),
              ::testing::HasSubstr("no known opener"));
}

TEST(FreeSampling, AServerThatIgnoresTheBiasOrIsDownIsNotBlamed) {
  EXPECT_THAT(BiasedServer{.obeys_bias = false}.Check("vllm").value(),
              ::testing::HasSubstr("ignores logit_bias"));
  EXPECT_EQ(BiasedServer{.is_down = true}.Check("vllm").error().code, ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace warpsmith
