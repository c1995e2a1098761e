#include "common/serving/core/event_stream.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// Returns the events whose data is a JSON object.
std::vector<Json> EventObjects(std::string_view events) {
  std::vector<Json> objects;
  std::string data;
  const auto end_event = [&] {
    if (Json json = ParseServerJson(std::exchange(data, {})); json.is_object())
      objects.push_back(std::move(json));
  };
  while (!events.empty()) {
    std::string_view line = events.substr(0, events.find('\n'));
    events.remove_prefix(std::min(line.size() + 1, events.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.starts_with("data:")) data.append(line.substr(5)).push_back('\n');
    if (line.empty() && !data.empty()) end_event();
  }
  end_event();
  return objects;
}

Json ObjectIn(const Json& json, const char* name) {
  const Json* object = Member(json, name, Json::value_t::object);
  return object != nullptr ? *object : Json::object();
}

void AppendToMember(Json& object, const std::string& name, const std::string& text) {
  Json& member = object[name];
  if (!member.is_string()) member = "";
  member.get_ref<std::string&>() += text;
}

// Each function returns null if the last event is missing.
Json AssembleResponse(const std::vector<Json>& events) {
  Json items = Json::array();
  for (const Json& event : events) {
    const std::string type = TextIn(event, "type");
    if (type == "response.output_item.done") items.push_back(ObjectIn(event, "item"));
    if (type != "response.completed" && type != "response.incomplete") continue;
    Json response = ObjectIn(event, "response");
    if (!items.empty() || !response.contains("output")) response["output"] = std::move(items);
    return response;
  }
  return nullptr;
}

Json AssembleMessage(const std::vector<Json>& events) {
  Json message = Json::object(), usage = Json::object();
  std::map<int64_t, Json> blocks;
  for (const Json& event : events) {
    const std::string type = TextIn(event, "type");
    const Json delta = ObjectIn(event, "delta");
    if (type == "message_start") message = ObjectIn(event, "message");
    if (type == "message_delta") message.update(delta);
    const Json counts = ObjectIn(type == "message_start" ? message : event, "usage");
    for (const auto& count : counts.items())
      if (!count.value().is_null()) usage[count.key()] = count.value();
    const int64_t index = CountIn(event, "index");
    if (type == "content_block_start") blocks[index] = ObjectIn(event, "content_block");
    if (type == "content_block_delta" && blocks.contains(index))
      for (const char* part : {"text", "thinking", "signature", "partial_json"})
        if (delta.contains(part)) AppendToMember(blocks[index], part, TextIn(delta, part));
    if (type != "message_stop") continue;
    message["usage"] = std::move(usage);
    message["content"] = Json::array();
    for (auto& [number, block] : blocks) {
      if (Json input = ParseServerJson(TextIn(block, "partial_json")); input.is_object())
        block["input"] = std::move(input);
      block.erase("partial_json");
      message["content"].push_back(std::move(block));
    }
    return message;
  }
  return nullptr;
}

void AddToolCallDeltas(const Json& delta, std::map<int64_t, Json>& calls) {
  const Json* parts = Member(delta, "tool_calls", Json::value_t::array);
  if (parts == nullptr) return;
  for (const Json& part : *parts) {
    // Gemini sends each call whole, and without an index.
    const bool indexed = part.is_object() && part.contains("index");
    Json& call = calls[indexed ? CountIn(part, "index") : std::ssize(calls)];
    if (const std::string id = TextIn(part, "id"); !id.empty()) call["id"] = id;
    call["type"] = "function";
    for (const char* member : {"name", "arguments"})
      AppendToMember(call["function"], member, TextIn(ObjectIn(part, "function"), member));
  }
}

Json AssembleChatCompletion(const std::vector<Json>& events) {
  Json reply = Json::object(), message{{"role", "assistant"}};
  std::map<int64_t, Json> calls;
  std::string finish_reason;
  for (const Json& event : events) {
    for (const char* member : {"id", "created", "model", "usage"})
      if (event.contains(member) && !event[member].is_null()) reply[member] = event[member];
    const Json* choices = Member(event, "choices", Json::value_t::array);
    if (choices == nullptr || choices->empty()) continue;
    const Json delta = ObjectIn(choices->front(), "delta");
    for (const char* member : {"content", "reasoning_content", "reasoning", "refusal"})
      if (const std::string text = ContentIn(delta, member); !text.empty())
        AppendToMember(message, member, text);
    AddToolCallDeltas(delta, calls);
    if (std::string reason = TextIn(choices->front(), "finish_reason"); !reason.empty())
      finish_reason = std::move(reason);
  }
  if (finish_reason.empty()) return nullptr;
  for (auto& [index, call] : calls) message["tool_calls"].push_back(std::move(call));
  reply["choices"] = Json::array({{{"message", message}, {"finish_reason", finish_reason}}});
  return reply;
}

}  // namespace

Result<std::string> ReplyOfEvents(ModelApi api, std::string_view events) {
  const std::vector<Json> objects = EventObjects(events);
  Json reply;
  if (api == ModelApi::kResponses)
    reply = AssembleResponse(objects);
  else
    reply = api == ModelApi::kMessages ? AssembleMessage(objects) : AssembleChatCompletion(objects);
  if (!reply.is_null()) return JsonLine(reply);
  for (const Json& event : objects) {
    Json error = ObjectIn(event.contains("response") ? event["response"] : event, "error");
    if (error.empty() && TextIn(event, "type") == "error") error = event;
    if (!error.empty()) return Fail(ErrorCode::kCorrupt, "the stream failed: " + JsonLine(error));
  }
  return Fail(ErrorCode::kCorrupt, "the stream ended before its last event");
}

}  // namespace warpsmith
