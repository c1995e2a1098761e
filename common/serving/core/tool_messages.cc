#include "common/serving/core/tool_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxToolNameLength = 64;

void RepairFunction(Json& function) {
  std::string name = TextIn(function, "name");
  std::ranges::replace_if(
      name, [](unsigned char c) { return c > 127 || (!std::isalnum(c) && c != '-'); }, '_');
  function["name"] = name.empty() ? "_" : name.substr(0, kMaxToolNameLength);
  if (const Json* object = Member(function, "arguments", Json::value_t::object))
    function["arguments"] = object->dump();
  else if (!ParseServerJson(TextIn(function, "arguments")).is_object())
    function["arguments"] = "{}";
}

// Returns the call's id, and first assigns one if the call has none. Mistral's models accept only
// ids of nine letters and digits.
std::string EnsureCallId(Json& call, const char* member, size_t unique_number) {
  if (TextIn(call, member).empty()) call[member] = fmt::format("call{:05}", unique_number);
  return TextIn(call, member);
}

// Removes entries that name no function, and returns whether any call remains.
bool KeepFunctionCalls(Json& message) {
  const Json* calls = Member(message, "tool_calls", Json::value_t::array);
  if (calls == nullptr) return false;
  Json kept = Json::array();
  for (const Json& call : *calls)
    if (Member(call, "function", Json::value_t::object)) kept.push_back(call);
  message["tool_calls"] = std::move(kept);
  return !message["tool_calls"].empty();
}

bool IsFunctionCallItem(const Json& item) { return TextIn(item, "type") == "function_call"; }

}  // namespace

Json FunctionDeclaration(const Tool& tool) {
  Json properties = Json::object();
  if (tool.takes_candidate)
    properties["candidate"] = {{"type", "string"},
                               {"description", "the complete source, with any launch plan"}};
  if (tool.takes_index)
    properties["index"] = {{"type", "array"},
                           {"items", {{"type", "integer"}}},
                           {"description", "the index of an element in each dimension"}};
  Json required = Json::array();
  for (const auto& property : properties.items()) required.push_back(property.key());
  return {{"name", tool.name},
          {"description", tool.what},
          {"parameters", {{"type", "object"}, {"properties", properties}, {"required", required}}}};
}

void AppendChatMessages(const ToolExchange& exchange, Json& messages) {
  Json message = ParseServerJson(exchange.message);
  if (!KeepFunctionCalls(message)) {
    const Json function = {{"name", exchange.call.name}, {"arguments", exchange.call.arguments}};
    const Json call = {{"type", "function"}, {"function", function}};
    message = {{"role", "assistant"}, {"content", ""}, {"tool_calls", Json::array({call})}};
  }
  message["role"] = "assistant";
  std::vector<Json> results;
  for (Json& call : message["tool_calls"]) {
    RepairFunction(call["function"]);
    const std::string id = EnsureCallId(call, "id", messages.size() + results.size());
    results.push_back({{"role", "tool"},
                       {"tool_call_id", id},
                       {"content", results.empty() ? exchange.call.result : kToolCallNotRun}});
  }
  messages.push_back(std::move(message));
  for (Json& result : results) messages.push_back(std::move(result));
}

void AppendResponsesItems(const ToolExchange& exchange, Json& items) {
  Json output = ParseServerJson(exchange.message);
  if (!output.is_array() || std::none_of(output.begin(), output.end(), IsFunctionCallItem)) {
    const Json call = {{"type", "function_call"},
                       {"name", exchange.call.name},
                       {"arguments", exchange.call.arguments}};
    output = Json::array({call});
  }
  // The API rejects a reasoning item without the item that it led to, as a cut-off reply has.
  while (TextIn(output.back(), "type") == "reasoning") output.erase(output.size() - 1);
  std::vector<Json> results;
  for (Json& item : output) {
    if (IsFunctionCallItem(item)) {
      RepairFunction(item);
      const std::string id = EnsureCallId(item, "call_id", items.size());
      results.push_back({{"type", "function_call_output"},
                         {"call_id", id},
                         {"output", results.empty() ? exchange.call.result : kToolCallNotRun}});
    }
    items.push_back(std::move(item));
  }
  for (Json& result : results) items.push_back(std::move(result));
}

// The Responses API needs no reasoning item before a call that has no item id, so its replies are
// replaced by the minimal one.
std::string AbridgedMessage(const std::string& message) {
  Json abridged = ParseServerJson(message);
  if (!KeepFunctionCalls(abridged)) return "";
  for (const char* name : {"content", "reasoning_content", "reasoning"})
    if (abridged.contains(name) && !abridged[name].is_null()) abridged[name] = "";
  for (Json& call : abridged["tool_calls"]) call["function"]["arguments"] = "{}";
  return JsonLine(abridged);
}

}  // namespace warpsmith
