#include "gateway/core/exchange.h"

#include "common/wire/json.h"
#include "schema/http.h"

namespace warpsmith {
namespace {

class AnsweredExchange : public Exchange {
 public:
  explicit AnsweredExchange(HttpReply reply) : reply_(std::move(reply)) {}
  ExchangeStep Go(TimePoint, std::vector<Result<ClientReply>>) override {
    return {.reply = std::move(reply_)};
  }

 private:
  HttpReply reply_;
};

struct Meaning {
  int status;
  const char* title;
};

Meaning MeaningOf(ErrorCode code) {
  switch (code) {
    case ErrorCode::kInvalidInput: return {400, "Invalid request"};
    case ErrorCode::kNotFound: return {404, "Not found"};
    case ErrorCode::kMissing: return {503, "The cluster lacks a dependency"};
    case ErrorCode::kUnavailable: return {503, "The coordinator is unavailable"};
    case ErrorCode::kExhausted: return {503, "The cluster is at capacity"};
    case ErrorCode::kTimeout: return {504, "The request timed out"};
    case ErrorCode::kCorrupt: return {502, "The coordinator's reply is corrupt"};
    case ErrorCode::kInternal: break;
  }
  return {500, "Internal error"};
}

}  // namespace

ExchangePtr Answered(HttpReply reply) {
  return std::make_unique<AnsweredExchange>(std::move(reply));
}

HttpReply Problem(int status, const std::string& title, const std::string& detail) {
  HttpReply reply{
      .status = status,
      .body = JsonLine(ToJson(ProblemDetails{.title = title, .status = status, .detail = detail})),
      .type = "application/problem+json"};
  if (status == 503 || status == 429) reply.headers.emplace_back("Retry-After", "1");
  return reply;
}

HttpReply Problem(const Error& error) {
  const auto [status, title] = MeaningOf(error.code);
  return Problem(status, title, error.message);
}

}  // namespace warpsmith
