// Reads a streamed reply of a model's server while it arrives. The events of a long reply are a
// hundred times as large as its text, so they are not kept. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/serving/core/dialect.h"
#include "common/wire/json.h"

namespace warpsmith {

// Splits bytes into server-sent events.
class EventSplitter {
 public:
  // Returns the events that these bytes complete, each with its closing empty line.
  [[nodiscard]] std::vector<std::string> Append(std::string_view bytes);
  // Returns the bytes after the last complete event.
  [[nodiscard]] const std::string& rest() const { return rest_; }

 private:
  std::string rest_;
};

// Assembles the events of one reply.
class StreamAssembler {
 public:
  enum class Event : uint8_t {
    kOutput,     // The model has generated something.
    kOnlyUsage,  // This is the chunk without choices that `include_usage` adds.
    kOther,      // A keep-alive is of this kind.
  };

  explicit StreamAssembler(ModelApi api) : api_(api) {}

  Event Add(std::string_view event);

  // Returns the body that the server would have sent without streaming, as far as it has arrived.
  [[nodiscard]] Json Body() const;
  // Returns the first error object in the stream as JSON, or "".
  [[nodiscard]] const std::string& error() const { return error_; }
  // Returns whether the reply's end has arrived. The usage may still follow it.
  [[nodiscard]] bool has_reply_ended() const { return has_reply_ended_; }
  // Returns whether the stream's last event has arrived.
  [[nodiscard]] bool has_last_event() const { return has_last_event_; }
  // Returns the size of the generated text, reasoning and tool calls.
  [[nodiscard]] size_t output_bytes() const { return output_bytes_; }
  // Returns about how much memory the object holds.
  [[nodiscard]] size_t held_bytes() const { return output_bytes_ + structure_bytes_; }

 private:
  Event AddChunk(const Json& chunk);
  Event AddResponsesEvent(const Json& event);
  Event AddMessagesEvent(const Json& event);
  void AddSampledTokens(const Json& chunk, const Json& choice);
  void AddChatDelta(const Json& delta);
  void AddToolCallDelta(const Json& delta);
  void AddPart(const Json& part, Json& parts);
  void AppendText(const std::string& text, Json& member);
  // Returns `value`, and counts it as held.
  const Json& Hold(const Json& value);

  ModelApi api_;
  Json body_ = Json::object();              // It lacks the next three members.
  Json message_ = {{"role", "assistant"}};  // This is a chat's message without its tool calls.
  std::string finish_reason_;
  std::vector<Json> items_;  // These are the tool calls, content blocks or output items.
  Json prompt_ids_, ids_ = Json::array(), log_probs_ = Json::array();
  std::map<int64_t, size_t> item_of_index_;
  std::string error_;
  bool has_reply_ended_ = false, has_last_event_ = false;
  size_t output_bytes_ = 0, structure_bytes_ = 0;
};

}  // namespace warpsmith
