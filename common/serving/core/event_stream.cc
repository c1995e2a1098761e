#include "common/serving/core/event_stream.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kValueOverheadBytes = 256;  // A JSON object takes about this much beside its text.

// Returns the data lines of an event, joined.
std::string DataOfEvent(std::string_view event) {
  std::string data;
  while (!event.empty()) {
    const std::string_view line = event.substr(0, event.find('\n'));
    event.remove_prefix(std::min(line.size() + 1, event.size()));
    if (line.starts_with("data:")) data.append(line.substr(5)).push_back('\n');
  }
  return data;
}

// Returns the error that the event reports, or null.
Json ErrorOfEvent(const Json& event) {
  const Json& owner = event.contains("response") ? event["response"] : event;
  if (const Json& error = ObjectIn(owner, "error"); !error.empty()) return error;
  if (const std::string text = TextIn(event, "error"); !text.empty()) return {{"message", text}};
  const std::string type = TextIn(event, "type");
  const bool is_error =
      type == "error" || type == "response.failed" || TextIn(event, "object") == "error";
  return is_error ? event : Json();
}

bool IsOneOfNames(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, name) > 0;
}

// Returns the member in which a content part grows, or null if each part is whole.
const char* GrowingMemberOf(const Json& part) {
  const std::string type = TextIn(part, "type");
  if (type == "text" || type == "reasoning.text") return "text";
  if (type == "reasoning.summary") return "summary";
  return type == "thinking" ? "thinking" : nullptr;
}

// Later events search this object, so a wide one would take quadratic time.
const Json& NarrowObjectIn(const Json& json, const char* name) {
  constexpr size_t kMaxMembers = 64;
  static const Json kEmpty = Json::object();
  const Json& object = ObjectIn(json, name);
  return object.size() <= kMaxMembers ? object : kEmpty;
}

Json TextPart(std::string text) { return {{"type", "text"}, {"text", std::move(text)}}; }

}  // namespace

std::vector<std::string> EventSplitter::Append(std::string_view bytes) {
  std::vector<std::string> events;
  while (!bytes.empty()) {
    const size_t length = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    rest_.append(bytes.substr(0, length));
    bytes.remove_prefix(length);
    if (rest_.ends_with("\n\n") || rest_.ends_with("\n\r\n"))
      events.push_back(std::exchange(rest_, {}));
  }
  return events;
}

StreamAssembler::Event StreamAssembler::Add(std::string_view event) {
  const std::string data = DataOfEvent(event);
  if (data.starts_with("[DONE]") || data.starts_with(" [DONE]")) has_last_event_ = true;
  const Json json = ParseServerJson(data);
  if (!json.is_object()) return Event::kOther;
  if (const Json error = ErrorOfEvent(json); error_.empty() && !error.is_null())
    error_ = JsonLine(error);
  if (api_ == ModelApi::kResponses) return AddResponsesEvent(json);
  return api_ == ModelApi::kMessages ? AddMessagesEvent(json) : AddChunk(json);
}

StreamAssembler::Event StreamAssembler::AddChunk(const Json& chunk) {
  for (const char* member : {"id", "created", "model", "system_fingerprint", "metadata", "usage"})
    if (chunk.contains(member) && !chunk[member].is_null()) body_[member] = chunk[member];
  const Json* choices = Member(chunk, "choices", Json::value_t::array);
  if (choices == nullptr || choices->empty())
    return ObjectIn(chunk, "usage").empty() || !error_.empty() ? Event::kOther : Event::kOnlyUsage;
  const Json& choice = choices->front();
  if (CountIn(choice, "index") != 0) return Event::kOther;
  const size_t before = output_bytes_ + ids_.size();
  AddSampledTokens(chunk, choice);
  if (api_ == ModelApi::kCompletions) AppendText(TextIn(choice, "text"), message_["content"]);
  AddChatDelta(ObjectIn(choice, "delta"));
  if (std::string reason = TextIn(choice, "finish_reason"); !reason.empty()) {
    finish_reason_ = std::move(reason);
    has_reply_ended_ = true;
  }
  return output_bytes_ + ids_.size() > before ? Event::kOutput : Event::kOther;
}

void StreamAssembler::AddSampledTokens(const Json& chunk, const Json& choice) {
  for (const Json* owner : {&chunk, &choice})
    if (const Json* ids = Member(*owner, "prompt_token_ids", Json::value_t::array))
      prompt_ids_ = Hold(*ids);
  const auto append = [&](const Json& value, Json& list) {
    list.push_back(value.is_number() ? value : Json());
    structure_bytes_ += sizeof(Json);
  };
  const Json* ids = Member(choice, "token_ids", Json::value_t::array);
  if (ids == nullptr) return;
  for (const Json& id : *ids) append(id, ids_);
  const Json& logprobs = ObjectIn(choice, "logprobs");
  if (const Json* values = Member(logprobs, "token_logprobs", Json::value_t::array))
    for (const Json& value : *values) append(value, log_probs_);
  if (const Json* tokens = Member(logprobs, "content", Json::value_t::array))
    for (const Json& token : *tokens)
      append(token.contains("logprob") ? token["logprob"] : Json(), log_probs_);
}

// A later request returns the message, and providers then verify its reasoning and signatures.
void StreamAssembler::AddChatDelta(const Json& delta) {
  for (const char* name : {"reasoning_content", "reasoning", "refusal"})
    if (Member(delta, name, Json::value_t::string)) AppendText(TextIn(delta, name), message_[name]);
  if (const Json* parts = Member(delta, "reasoning_details", Json::value_t::array))
    for (const Json& part : *parts) AddPart(part, message_["reasoning_details"]);
  if (const Json& signatures = ObjectIn(delta, "extra_content"); !signatures.empty())
    message_["extra_content"] = signatures;
  if (const Json* calls = Member(delta, "tool_calls", Json::value_t::array))
    for (const Json& call : *calls)
      if (call.is_object()) AddToolCallDelta(call);
  // Mistral sends its reasoning as parts of the content, and then its text as strings.
  if (!delta.contains("content")) return;
  Json& content = message_["content"];
  if (const Json* parts = Member(delta, "content", Json::value_t::array)) {
    for (const Json& part : *parts) AddPart(part, content);
  } else if (const std::string text = TextIn(delta, "content"); !content.is_array()) {
    if (Member(delta, "content", Json::value_t::string)) AppendText(text, content);
  } else if (!text.empty()) {
    AddPart(TextPart(text), content);
  }
}

// Gemini sends calls without an index, or several calls with the same index.
void StreamAssembler::AddToolCallDelta(const Json& delta) {
  const Json& function = ObjectIn(delta, "function");
  const std::string id = TextIn(delta, "id");
  const std::string name = TextIn(function, "name");
  const bool is_indexed = Member(delta, "index", Json::value_t::number_unsigned) != nullptr;
  const auto [entry, is_first] = item_of_index_.try_emplace(CountIn(delta, "index"), items_.size());
  const std::string known_id = is_first ? "" : TextIn(items_[entry->second], "id");
  const bool is_next_call =
      !name.empty() && (id.empty() || known_id.empty() ? !is_indexed : id != known_id);
  if (is_first || is_next_call) {
    entry->second = items_.size();
    items_.push_back(Hold({{"type", "function"}, {"function", {{"name", ""}, {"arguments", ""}}}}));
  }
  Json& call = items_[entry->second];
  if (!id.empty() && !call.contains("id")) call["id"] = Hold(id);
  if (const Json& signatures = ObjectIn(delta, "extra_content"); !signatures.empty())
    call["extra_content"] = Hold(signatures);
  if (call["function"]["name"] != name) AppendText(name, call["function"]["name"]);
  const Json* object = Member(function, "arguments", Json::value_t::object);
  AppendText(object != nullptr ? JsonLine(*object) : TextIn(function, "arguments"),
             call["function"]["arguments"]);
}

void StreamAssembler::AddPart(const Json& part, Json& parts) {
  if (!part.is_object()) return;
  if (!parts.is_array()) {
    std::string text = parts.is_string() ? parts.get<std::string>() : "";
    parts = text.empty() ? Json::array() : Json::array({TextPart(std::move(text))});
  }
  const char* growing = GrowingMemberOf(part);
  if (growing == nullptr) return parts.push_back(Hold(part));
  const bool continues = !parts.empty() && TextIn(parts.back(), "type") == TextIn(part, "type") &&
                         CountIn(parts.back(), "index") == CountIn(part, "index");
  if (!continues) parts.push_back(Hold({{"type", part["type"]}}));
  Json& last = parts.back();
  for (const char* name : {"id", "index", "format", "signature"})
    if (part.contains(name) && !part[name].is_null() && part[name] != "" &&
        last.value(name, Json()) != part[name])
      last[name] = Hold(part[name]);
  if (const Json* inner = Member(part, growing, Json::value_t::array))
    for (const Json& one : *inner) AddPart(one, last[growing]);
  else if (!last[growing].is_array())
    AppendText(TextIn(part, growing), last[growing]);
}

StreamAssembler::Event StreamAssembler::AddResponsesEvent(const Json& event) {
  const std::string type = TextIn(event, "type");
  if (IsOneOfNames(type, {"response.completed", "response.incomplete", "response.failed"})) {
    body_ = ObjectIn(event, "response");
    has_reply_ended_ = has_last_event_ = true;
  }
  if (type == "response.output_item.done") items_.push_back(Hold(ObjectIn(event, "item")));
  if (type == "response.output_item.added") structure_bytes_ += kValueOverheadBytes;
  const size_t added = type.ends_with(".delta") ? TextIn(event, "delta").size() : 0;
  output_bytes_ += added;
  return added > 0 || type.starts_with("response.output_item.") ? Event::kOutput : Event::kOther;
}

StreamAssembler::Event StreamAssembler::AddMessagesEvent(const Json& event) {
  const std::string type = TextIn(event, "type");
  const Json& delta = ObjectIn(event, "delta");
  if (type == "message_start") body_ = NarrowObjectIn(event, "message");
  if (type == "message_stop") has_reply_ended_ = has_last_event_ = true;
  if (type == "message_delta") {
    Json usage = NarrowObjectIn(body_, "usage");
    for (const auto& count : NarrowObjectIn(Hold(event), "usage").items())
      if (!count.value().is_null()) usage[count.key()] = count.value();
    for (const char* name : {"stop_reason", "stop_sequence", "stop_details"})
      if (delta.contains(name)) body_[name] = delta[name];
    body_["usage"] = std::move(usage);
  }
  if (type == "content_block_start") {
    item_of_index_[CountIn(event, "index")] = items_.size();
    items_.push_back(Hold(NarrowObjectIn(event, "content_block")));
    return Event::kOutput;
  }
  const auto block = item_of_index_.find(CountIn(event, "index"));
  if (type != "content_block_delta" || block == item_of_index_.end()) return Event::kOther;
  const size_t before = output_bytes_;
  for (const char* part : {"text", "thinking", "signature", "partial_json", "content"})
    if (delta.contains(part)) AppendText(TextIn(delta, part), items_[block->second][part]);
  return output_bytes_ > before ? Event::kOutput : Event::kOther;
}

void StreamAssembler::AppendText(const std::string& text, Json& member) {
  if (!member.is_string()) member = "";
  member.get_ref<std::string&>() += text;
  output_bytes_ += text.size();
}

const Json& StreamAssembler::Hold(const Json& value) {
  structure_bytes_ += kValueOverheadBytes + JsonLine(value).size();
  return value;
}

Json StreamAssembler::Body() const {
  Json body = body_;
  if (api_ == ModelApi::kResponses) {
    if (!items_.empty() || !body.contains("output")) body["output"] = items_;
  } else if (api_ == ModelApi::kMessages) {
    body["content"] = items_;
    for (Json& block : body["content"]) {
      if (Json input = ParseServerJson(TextIn(block, "partial_json")); input.is_object())
        block["input"] = std::move(input);
      block.erase("partial_json");
    }
  } else {
    Json message = message_;
    if (!items_.empty()) message["tool_calls"] = items_;
    body["object"] = "chat.completion";
    body["choices"] = Json::array(
        {{{"index", 0}, {"message", std::move(message)}, {"finish_reason", finish_reason_}}});
    // A reasoning parser may drop a chunk, and training must not get ids with a gap.
    if (!ids_.empty() && CountIn(ObjectIn(body, "usage"), "completion_tokens") == std::ssize(ids_))
      body["choices"][0].update({{"prompt_token_ids", prompt_ids_},
                                 {"token_ids", ids_},
                                 {"logprobs", {{"token_logprobs", log_probs_}}}});
  }
  return body;
}

}  // namespace warpsmith
