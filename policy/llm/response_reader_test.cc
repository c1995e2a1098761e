#include "policy/llm/response_reader.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
using TransferEnd = ResponseReader::TransferEnd;

constexpr const char* kTextChunk = R"({"choices": [{"delta": {"content": "123456"}}]})";
constexpr const char* kStopChunk = R"({"choices": [{"finish_reason": "stop"}]})";
constexpr const char* kUsageChunk =
    R"({"choices": [], "usage": {"prompt_tokens": 30, "completion_tokens": 800}})";
constexpr Dialect kMessagesDialect{"messages", "/messages", ModelApi::kMessages};

class ResponseReaderTest : public ::testing::Test {
 protected:
  TryResult Whole(int status, const std::string& body) {
    ResponseReader reader(request_);
    (void)reader.Append(body, false);
    return reader.End(TransferEnd::kWhole, status, "", 0s);
  }
  TryResult Streamed(const std::vector<std::string>& data,
                     TransferEnd transfer = TransferEnd::kWhole, Duration elapsed = 0s) {
    ResponseReader reader(request_);
    for (const std::string& one : data)
      passed_on_ += reader.Append("data: " + one + "\n\n", true).events;
    return reader.End(transfer, 200, "", elapsed);
  }

  ResponseReader::Request request_{
      .dialect = FindDialect("openai"), .key = "sk-1", .prompt_tokens = 50, .max_tokens = 1000};
  std::string passed_on_;
};

TEST_F(ResponseReaderTest, AStreamIsBilledByItsUsageWhichAnAgentGetsOnlyOnRequest) {
  for (const bool hides_usage : {true, false}) {
    request_.hides_usage = hides_usage;
    const TryResult result = Streamed({kTextChunk, kStopChunk, kUsageChunk, "[DONE]"});
    EXPECT_EQ(result.reply.value_or(ModelReply()).text, "123456");
    EXPECT_EQ(result.billed, (TokenUsage{.prompt = 30, .reply = 800}));
    EXPECT_EQ(passed_on_.find("usage") == std::string::npos, hides_usage);
  }
}

TEST_F(ResponseReaderTest, AConnectionThatBreaksAfterTheLastEventCostsNoRetry) {
  EXPECT_TRUE(Streamed({kTextChunk, kStopChunk, "[DONE]"}, TransferEnd::kBroke).reply);
  EXPECT_FALSE(Streamed({kTextChunk, kStopChunk}, TransferEnd::kBroke).reply);
}

TEST_F(ResponseReaderTest, AnUnfinishedStreamIsBilledByItsOutputOrItsTime) {
  for (const TransferEnd how :
       {TransferEnd::kWhole, TransferEnd::kBroke, TransferEnd::kAbandoned}) {
    EXPECT_EQ(Streamed({kTextChunk}, how).billed, (TokenUsage{.prompt = 50, .reply = 2}));
    EXPECT_EQ(Streamed({kTextChunk}, how, 3s).billed.reply, 300);
    EXPECT_EQ(Streamed({kTextChunk}, how, 1h).billed.reply, request_.max_tokens);
  }
}

TEST_F(ResponseReaderTest, AWholeReplyThatTimesOutIsBilledAtItsLimit) {
  const TryResult result = ResponseReader(request_).End(TransferEnd::kTimedOut, 0, "", 1s);
  EXPECT_EQ(result.billed, (TokenUsage{.prompt = 50, .reply = 1000}));
  EXPECT_EQ(result.fault, SetAsideReason::kLateReply);
}

TEST_F(ResponseReaderTest, AnErrorIsFreeUnlessItReportsUsage) {
  EXPECT_EQ(ResponseReader(request_).End(TransferEnd::kNotSent, 0, "", 9s).billed, TokenUsage());
  for (const int status : {400, 429, 500, 502}) EXPECT_EQ(Whole(status, "{}").billed, TokenUsage());
  for (const int status : {200, 500})
    EXPECT_EQ(Whole(status, kUsageChunk).billed, (TokenUsage{.prompt = 30, .reply = 800}));
  request_.dialect = FindDialect("responses");
  const TryResult failed =
      Streamed({R"({"type": "response.failed", "response": {"error": {"code":)"
                R"( "server_error"}, "usage": {"input_tokens": 7, "output_tokens": 9}}})"});
  EXPECT_EQ(failed.billed, (TokenUsage{.prompt = 7, .reply = 9}));
}

TEST_F(ResponseReaderTest, AnOverloadInAStreamIsWaitedOutOnlyIfNothingWasGenerated) {
  request_.dialect = &kMessagesDialect;
  const std::string start = R"({"type": "message_start", "message": {"usage": {"input_tokens": 7,)"
                            R"( "cache_creation_input_tokens": 20, "output_tokens": 1}}})";
  const std::string error = R"({"type": "error", "error": {"type": "overloaded_error"}})";
  EXPECT_EQ(Streamed({start, error}).end.kind, TryEnd::Kind::kAway);
  const TryResult late =
      Streamed({start, R"({"type": "content_block_start"})", error}, TransferEnd::kWhole, 2s);
  EXPECT_EQ(late.end.kind, TryEnd::Kind::kBroken);
  EXPECT_EQ(late.billed, (TokenUsage{.prompt = 27, .cache_writes = 20, .reply = 200}));
}

TEST_F(ResponseReaderTest, AnErrorMeansTheSameInAStreamAsInAResponse) {
  for (const auto& [code, fault] : std::map<std::string, SetAsideReason>{
           {"context_length_exceeded", SetAsideReason::kContextOverflow},
           {"content_policy_violation", SetAsideReason::kRefusedReply},
           {"invalid_request_error", SetAsideReason::kRejectedRequest}}) {
    const std::string error = R"({"error": {"message": "sk-1", "code": ")" + code + R"("}})";
    for (const TryResult& result : {Whole(400, error), Whole(200, error), Streamed({error})}) {
      EXPECT_EQ(result.end.kind, TryEnd::Kind::kRefused) << code;
      EXPECT_EQ(result.fault, fault) << code;
      EXPECT_EQ(result.why, "HTTP 400: (key)");
      EXPECT_EQ(result.billed, TokenUsage());
    }
  }
  EXPECT_TRUE(Streamed({R"({"error": {"code": "insufficient_quota"}})"}).end.out_of_quota);
  EXPECT_EQ(Whole(429, R"({"error": {"message": "Request too large for o3"}})").end.kind,
            TryEnd::Kind::kRefused);
}

}  // namespace
}  // namespace warpsmith
