// An HTTP request and what becomes of it, as a story of questions to the coordinator: a shell asks
// them, waits and writes, and hands the answers back. Pure.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "schema/client.h"

namespace warpsmith {

struct HttpRequest {
  std::string method = "GET";
  std::string target = "/";                                      // path and query, as it came
  std::map<std::string, std::string, std::less<>> headers = {};  // names in small letters
  std::string body = {};

  std::string_view Header(std::string_view name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string_view() : found->second;
  }
};

struct HttpReply {
  int status = 200;
  std::string body = {};
  std::string type = "application/json";
  std::vector<std::pair<std::string, std::string>> headers = {};
};

constexpr const char* kEventStream = "text/event-stream";
constexpr Duration kSignOfLife = std::chrono::seconds(15);  // on a stream that has nothing to say

// What is to be done now, in the order of the members.
struct ExchangeStep {
  std::string say = {};                 // a part of an event stream; the first one begins it
  std::optional<HttpReply> reply = {};  // the end
  bool ended = false;                   // of the stream
  Duration wait{};
  // All at once. Their answers come in this order, with the next call.
  std::vector<ClientRequest> ask = {};
};

class Exchange {
 public:
  virtual ~Exchange() = default;
  // First without answers, then with those to the last step's questions, until a step has a reply
  // or says that it ended.
  virtual ExchangeStep Go(TimePoint now, std::vector<Result<ClientReply>> answers) = 0;
};

using ExchangePtr = std::unique_ptr<Exchange>;

// What was asked for, of an answer.
template <typename Reply>
Result<Reply> TakeAs(Result<ClientReply>& answer) {
  if (!answer) return tl::unexpected(answer.error());
  if (auto* reply = std::get_if<Reply>(&*answer)) return std::move(*reply);
  return Fail(ErrorCode::kCorrupt,
              "the coordinator sent an unexpected reply: check that it and this gateway are the "
              "same release");
}

// An exchange that needs nobody.
ExchangePtr Answered(HttpReply reply);

// RFC 9457: what is wrong, and what to do.
HttpReply Problem(int status, const std::string& title, const std::string& detail);
HttpReply Problem(const Error& error);

}  // namespace warpsmith
