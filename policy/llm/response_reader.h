// Reads the response to one try of a model request: its reply or its failure, and what it costs.
//
//   The try                                      The provider bills
//   reports its usage                            that usage
//   never arrived, or got an error status        nothing
//   gave a reply without usage                   an estimate from the lengths of the texts
//   broke off, timed out or was abandoned        the prompt, and an estimate from the output and
//                                                the time, because reasoning may be hidden
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/serving/core/dialect.h"
#include "common/serving/core/event_stream.h"
#include "common/serving/core/tries.h"

namespace warpsmith {

struct TryResult {
  TryEnd end;  // Its status may come from an error object inside a response with status 200.
  std::optional<ModelReply> reply;
  TokenUsage billed;
  std::optional<ModelReply> beginning = {};  // A stream has broken off after these token ids.
  // The remaining members describe a try without a reply. They never hold the key.
  SetAsideReason fault = SetAsideReason::kBrokenReply;
  std::string why;
  int status = 0;    // It is the HTTP status of a whole response, or 0.
  std::string body;  // It is the server's error, if there is one.
};

class ResponseReader {
 public:
  // This bounds a whole response, and the reply that a stream's events add up to.
  static constexpr size_t kMaxReplyBytes = 64 << 20;

  struct Request {
    const Dialect* dialect = nullptr;
    std::string key = {};
    int64_t prompt_tokens = 0;  // This is an upper bound.
    int64_t max_tokens = 0;
    bool hides_usage = false;  // The usage chunk is left out of Received::events.
  };
  struct Received {
    bool has_output = false;  // A keep-alive is no output.
    std::string events;       // These whole events may be passed on to an agent.
  };
  enum class TransferEnd : uint8_t { kWhole, kNotSent, kBroke, kTimedOut, kAbandoned };

  explicit ResponseReader(Request request) : request_(std::move(request)) {}

  // `is_stream` is the same in each call. The transfer must end once is_too_large().
  [[nodiscard]] Received Append(std::string_view bytes, bool is_stream);
  [[nodiscard]] bool is_too_large() const;
  // Returns the body of a response that is no stream.
  [[nodiscard]] const std::string& body() const { return body_; }
  // Returns the bytes of a stream after its last whole event.
  [[nodiscard]] std::string UnfinishedEvent() const;

  // `status` is 0 without a response. `why` describes a transfer that is not whole.
  [[nodiscard]] TryResult End(TransferEnd transfer, int status, const std::string& why,
                              Duration elapsed);

 private:
  void ReadContent(TransferEnd transfer, Duration elapsed, TryResult& result);
  void ReadError(int status, const std::string& error, TryResult& result) const;
  [[nodiscard]] TokenUsage Estimate(TokenUsage reported, TransferEnd transfer,
                                    Duration elapsed) const;

  Request request_;
  std::string body_;
  EventSplitter splitter_;
  std::optional<StreamAssembler> stream_;
  bool has_output_ = false;
};

}  // namespace warpsmith
