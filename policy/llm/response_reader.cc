#include "policy/llm/response_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/serving/core/refusal.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/usage_report.h"
#include "common/serving/http_call.h"
#include "policy/llm/core/prompt_data.h"

namespace warpsmith {
namespace {

// These two are chosen so that an estimate is rather too high than too low.
constexpr int64_t kAssumedTokensPerSecond = 100;
constexpr int64_t kAssumedBytesPerToken = 3;

TokenUsage ReportedUsage(const Json& response, ModelApi api) {
  ModelReply counts;
  ReadUsage(response, api, counts);
  return counts.billed;
}

TokenUsage UsageOfReply(const ModelReply& reply, int64_t most_prompt_tokens) {
  TokenUsage usage = reply.billed;
  const std::string output =
      reply.reasoning + reply.text + (reply.call ? reply.call->arguments : "");
  if (usage.prompt == 0) usage.prompt = most_prompt_tokens;
  if (usage.reply == 0 && !output.empty()) usage.reply = MostTokens(output);
  return usage;
}

}  // namespace

ResponseReader::Received ResponseReader::Append(std::string_view bytes, bool is_stream) {
  Received received;
  if (!is_stream) {
    body_.append(bytes);
    return received;
  }
  if (!stream_) stream_.emplace(request_.dialect->api);
  for (std::string& event : splitter_.Append(bytes)) {
    const StreamAssembler::Event kind = stream_->Add(event);
    received.has_output |= kind == StreamAssembler::Event::kOutput;
    if (kind != StreamAssembler::Event::kOnlyUsage || !request_.hides_usage)
      received.events += WithoutKey(std::move(event), request_.key);
  }
  has_output_ |= received.has_output;
  return received;
}

bool ResponseReader::is_too_large() const {
  return std::max({body_.size(), splitter_.rest().size(), stream_ ? stream_->held_bytes() : 0}) >
         kMaxReplyBytes;
}

std::string ResponseReader::UnfinishedEvent() const {
  return WithoutKey(splitter_.rest(), request_.key);
}

TryResult ResponseReader::End(TransferEnd transfer, int status, const std::string& why,
                              Duration elapsed) {
  TryResult result{.end = {.kind = TryEnd::Kind::kBroken}, .why = why};
  if (transfer == TransferEnd::kWhole) result.status = result.end.status = status;
  const bool is_accepted = KindOfStatus(status) == TryEnd::Kind::kReplied;
  const bool has_hung_up =
      transfer == TransferEnd::kTimedOut || transfer == TransferEnd::kAbandoned;
  if (transfer == TransferEnd::kTimedOut) result.fault = SetAsideReason::kLateReply;
  if (transfer == TransferEnd::kNotSent) {
    result.end.kind = TryEnd::Kind::kAway;
  } else if (is_accepted || (status == 0 && has_hung_up)) {
    ReadContent(transfer, elapsed, result);
  } else if (transfer == TransferEnd::kWhole) {
    ReadError(status, body_, result);
    result.billed = ReportedUsage(ParseServerJson(body_), request_.dialect->api);
  }
  if (is_too_large()) {
    result.fault = SetAsideReason::kOversizedReply;
    result.why = fmt::format("the reply is larger than {} MiB", kMaxReplyBytes >> 20);
  }
  result.why = WithoutKey(std::move(result.why), request_.key);
  return result;
}

void ResponseReader::ReadContent(TransferEnd transfer, Duration elapsed, TryResult& result) {
  const ModelApi api = request_.dialect->api;
  bool is_whole = transfer == TransferEnd::kWhole;
  if (stream_ && is_whole) stream_->Add(splitter_.rest());
  if (stream_) {
    if (is_whole) result.why = "the stream ended before its last event";
    is_whole = (is_whole || stream_->has_last_event()) && stream_->has_reply_ended() &&
               stream_->error().empty() && !is_too_large();
  }
  if (is_whole) {
    std::string body = stream_ ? JsonLine(stream_->Body()) : body_;
    Result<ModelReply> reply = ReadReply(body, api);
    if (reply) {
      reply->body = std::move(body);
      result.end.kind = TryEnd::Kind::kReplied;
      result.billed = UsageOfReply(*reply, request_.prompt_tokens);
      result.reply = *std::move(reply);
      return;
    }
    result.why = reply.error().message;
  }
  const Json response = stream_ ? stream_->Body() : ParseServerJson(is_whole ? body_ : "");
  if (stream_ && !stream_->has_reply_ended() && !is_too_large())
    if (auto beginning = ReadReply(JsonLine(response), api); beginning && !beginning->ids.empty())
      result.beginning = *std::move(beginning);
  result.billed = ReportedUsage(response, api);
  const Json& in_body = ObjectIn(response, "error");
  const std::string error = stream_ ? stream_->error() : in_body.empty() ? "" : JsonLine(in_body);
  if (!error.empty()) ReadError(StatusOfErrorObject(error), error, result);
  // Each further try would be billed too, so a failure after some output is not waited out.
  if (has_output_ && result.end.kind != TryEnd::Kind::kRefused)
    result.end.kind = TryEnd::Kind::kBroken;
  const bool is_final_usage = result.billed.reply > 0 && (!stream_ || stream_->has_reply_ended());
  if (!is_final_usage && (has_output_ || result.end.kind == TryEnd::Kind::kBroken))
    result.billed = Estimate(result.billed, transfer, elapsed);
}

void ResponseReader::ReadError(int status, const std::string& error, TryResult& result) const {
  TryEnd& end = result.end;
  end = {.kind = KindOfStatus(status), .status = status, .out_of_quota = IsOutOfQuota(error)};
  result.why = DescribeRefusal({status, error}, request_.key);
  if (status >= 400) result.body = WithoutKey(error, request_.key);
  const std::string advice = RejectedFieldAdvice(*request_.dialect, result.why);
  end.rejects_field = !advice.empty();
  if (end.rejects_field) result.why += (result.why.ends_with('.') ? " " : ". ") + advice;
  if (IsUnknownAdapter(error)) end.status = 404;
  if (IsPausedRefusal(status, error)) end.kind = TryEnd::Kind::kPaused;
  if (status == 429 && ExceedsRateLimitAlone(error)) end.kind = TryEnd::Kind::kRefused;
  if (end.kind != TryEnd::Kind::kRefused) return;
  result.fault = IsContextOverflow(error)  ? SetAsideReason::kContextOverflow
                 : IsContentRefusal(error) ? SetAsideReason::kRefusedReply
                                           : SetAsideReason::kRejectedRequest;
  // Some providers filter a prompt with the status of a wrong key.
  if (status == 403 && result.fault == SetAsideReason::kRefusedReply) end.status = 400;
}

TokenUsage ResponseReader::Estimate(TokenUsage reported, TransferEnd transfer,
                                    Duration elapsed) const {
  const auto bytes = static_cast<int64_t>(stream_ ? stream_->output_bytes() : body_.size());
  const int64_t in_time = elapsed * kAssumedTokensPerSecond / std::chrono::seconds(1);
  // A provider finishes a reply that it does not stream, even if the client has hung up.
  const int64_t estimate = transfer == TransferEnd::kTimedOut && !stream_
                               ? request_.max_tokens
                               : std::max(bytes / kAssumedBytesPerToken, in_time);
  if (reported.prompt == 0) reported.prompt = request_.prompt_tokens;
  reported.reply = std::max(reported.reply, std::min(estimate, request_.max_tokens));
  return reported;
}

}  // namespace warpsmith
