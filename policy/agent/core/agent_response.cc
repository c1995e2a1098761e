#include "policy/agent/core/agent_response.h"

#include <utility>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// Returns the objects in a list. The server may have sent anything.
Json ObjectsIn(const Json& json, const char* name) {
  Json objects = Json::array();
  if (const Json* list = Member(json, name, Json::value_t::array))
    for (const Json& one : *list)
      if (one.is_object()) objects.push_back(one);
  return objects;
}

Json ChatMessageIn(const Json& reply) {
  const Json* message = Member(reply["choices"][0], "message", Json::value_t::object);
  return message != nullptr ? *message : Json{{"role", "assistant"}, {"content", ""}};
}

Json PublicChatReply(const Json& reply) {
  Json choice{{"index", 0},
              {"message", ChatMessageIn(reply)},
              {"finish_reason", reply["choices"][0].value("finish_reason", Json("stop"))}};
  Json visible{{"object", "chat.completion"}, {"choices", Json::array({std::move(choice)})}};
  for (const char* member : {"id", "created", "model", "usage"})
    if (reply.contains(member)) visible[member] = reply[member];
  return visible;
}

std::string ChatEvents(Json reply) {
  Json delta = ChatMessageIn(reply);
  const Json reason = reply["choices"][0]["finish_reason"];
  Json calls = ObjectsIn(delta, "tool_calls");
  for (size_t i = 0; i < calls.size(); ++i) calls[i]["index"] = i;
  if (!calls.empty()) delta["tool_calls"] = std::move(calls);
  reply["object"] = "chat.completion.chunk";
  reply["choices"][0] = {{"index", 0}, {"delta", Json::object()}, {"finish_reason", reason}};
  Json first = reply;
  first.erase("usage");
  first["choices"][0] = {{"index", 0}, {"delta", std::move(delta)}, {"finish_reason", nullptr}};
  return "data: " + JsonLine(first) + "\n\ndata: " + JsonLine(reply) + "\n\ndata: [DONE]\n\n";
}

std::string NamedEvent(const std::string& type, Json data) {
  data["type"] = type;
  return "event: " + type + "\ndata: " + JsonLine(data) + "\n\n";
}

std::string ResponsesEvents(const Json& reply) {
  std::string events;
  size_t count = 0;
  const auto add = [&](const std::string& type, Json data) {
    data["sequence_number"] = count++;
    events += NamedEvent("response." + type, std::move(data));
  };
  Json opening = reply;
  opening.update({{"status", "in_progress"}, {"output", Json::array()}, {"usage", nullptr}});
  add("created", {{"response", opening}});
  const Json items = ObjectsIn(reply, "output");
  for (size_t i = 0; i < items.size(); ++i)
    for (const char* phase : {"output_item.added", "output_item.done"})
      add(phase, {{"output_index", i}, {"item", items[i]}});
  add(TextIn(reply, "status") == "incomplete" ? "incomplete" : "completed", {{"response", reply}});
  return events;
}

// A block starts empty, and its content follows in deltas.
std::string BlockEvents(size_t index, Json block) {
  std::string deltas;
  const auto add = [&](const std::string& type, const char* member, const Json& value) {
    deltas += NamedEvent("content_block_delta",
                         {{"index", index}, {"delta", {{"type", type}, {member, value}}}});
  };
  for (const char* member : {"text", "thinking", "signature"})
    if (block.contains(member))
      add(std::string(member) + "_delta", member, std::exchange(block[member], ""));
  if (block.contains("input"))
    add("input_json_delta", "partial_json",
        JsonLine(std::exchange(block["input"], Json::object())));
  return NamedEvent("content_block_start", {{"index", index}, {"content_block", block}}) + deltas +
         NamedEvent("content_block_stop", {{"index", index}});
}

std::string MessagesEvents(const Json& reply) {
  Json opening = reply;
  opening.update({{"content", Json::array()}, {"stop_reason", nullptr}});
  std::string events = NamedEvent("message_start", {{"message", opening}});
  const Json blocks = ObjectsIn(reply, "content");
  for (size_t i = 0; i < blocks.size(); ++i) events += BlockEvents(i, blocks[i]);
  const Json delta{{"stop_reason", reply.value("stop_reason", Json("end_turn"))},
                   {"stop_sequence", reply.value("stop_sequence", Json())}};
  return events +
         NamedEvent("message_delta",
                    {{"delta", delta}, {"usage", reply.value("usage", Json::object())}}) +
         NamedEvent("message_stop", Json::object());
}

std::string CommandText(const Json& call) {
  const Json given = call.value("arguments", call.value("input", Json()));
  const std::string text = given.is_string() ? given.get<std::string>() : JsonLine(given);
  const Json arguments = ParseServerJson(text);
  for (const char* member : {"command", "cmd"})
    if (std::string command = TextIn(arguments, member); !command.empty()) return command;
  return TextIn(call, "name") + " " + text;
}

}  // namespace

AgentResponse ResponseForAgent(ModelApi api, std::string_view reply, bool streams) {
  Json json = ParseServerJson(reply);
  if (api == ModelApi::kChat) json = PublicChatReply(json);
  if (!streams) return {.body = JsonLine(json)};
  if (api == ModelApi::kChat) return {.body = ChatEvents(json), .is_stream = true};
  return {.body = api == ModelApi::kResponses ? ResponsesEvents(json) : MessagesEvents(json),
          .is_stream = true};
}

AgentResponse AgentError(int status, const std::string& message, const std::string& code) {
  const Json error{{"type", status < 500 ? "invalid_request_error" : "api_error"},
                   {"message", message},
                   {"code", code.empty() ? Json() : Json(code)}};
  return {.status = status, .body = JsonLine(Json{{"type", "error"}, {"error", error}})};
}

AgentResponse ContextLengthError(const std::string& detail) {
  return AgentError(400, "prompt is too long for this model's maximum context length: " + detail,
                    "context_length_exceeded");
}

std::string CommandsIn(ModelApi api, std::string_view reply) {
  const Json json = ParseServerJson(reply);
  Json commands = Json::array();
  if (api == ModelApi::kChat) {
    for (const Json& call : ObjectsIn(ChatMessageIn(json), "tool_calls"))
      if (const Json* function = Member(call, "function", Json::value_t::object))
        commands.push_back(CommandText(*function));
  } else {
    for (const Json& item : ObjectsIn(json, api == ModelApi::kResponses ? "output" : "content"))
      if (const std::string type = TextIn(item, "type");
          type == "tool_use" || type.ends_with("_call"))
        commands.push_back(CommandText(item));
  }
  return JsonLine(Json{{"commands", commands}});
}

}  // namespace warpsmith
