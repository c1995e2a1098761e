// Recognizes tool calls that a server returns as text, because it has no tool parser or the wrong
// one. The model must not be punished for them. Pure.
#pragma once

#include <atomic>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/trajectory.h"

namespace warpsmith {

struct TextCall {
  std::optional<ToolRequest>
      request;          // Only a call in JSON can be read without the model's parser.
  std::string message;  // With `request`, this is the JSON for Generation::message.
};

// Returns the reply's call of one of these tools, if the text after its reasoning has one.
[[nodiscard]] std::optional<TextCall> FindTextCall(std::string_view reply,
                                                   std::span<const std::string> tools);

// Decides for one run whether the model or its server is at fault for a call that cannot be run.
// Thread-safe.
class ToolParserCheck {
 public:
  static constexpr std::string_view kProblem =
      "returns tool calls as text; start it with the model's tool parser (--tool-call-parser)";

  void CallWasParsed() { has_parsed_ = true; }
  // Returns false if the server has parsed another call, so that this one is malformed.
  // kInvalidInput: the server has left several calls unparsed, and has parsed none.
  [[nodiscard]] Result<bool> BlameServer();

 private:
  std::atomic<bool> has_parsed_ = false;
  std::atomic<int> unparsed_ = 0;
};

}  // namespace warpsmith
