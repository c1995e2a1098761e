// Writes the tools and the tool calls of a request, for the Chat Completions and Responses APIs.
//
// A reply that called a tool goes back as it came, because providers verify its reasoning,
// signatures and call ids. Only what a server would reject is repaired: a missing call id, a name
// with other characters than letters, digits, _ and -, and arguments that are not a JSON object.
// Every call gets a result, although only the first call of a reply is run. Pure.
#pragma once

#include <string>

#include "common/model/episodes/tool.h"
#include "common/serving/core/attempts.h"
#include "common/wire/json.h"

namespace warpsmith {

// The result of each call of a reply after the first.
constexpr const char* kToolCallNotRun = "This call was not run. Make one tool call per reply.";

// Returns the tool's name, description and parameters.
[[nodiscard]] Json FunctionDeclaration(const Tool& tool);

// These append the reply and the results of its calls. If the stored reply is missing or belongs to
// the other API, they write a minimal one.
void AppendChatMessages(const ToolExchange& exchange, Json& messages);
void AppendResponsesItems(const ToolExchange& exchange, Json& items);

// Returns a stored reply without its prose, reasoning and arguments, but with its call ids and
// their signatures. It stands in for a reply that does not fit into the context.
[[nodiscard]] std::string AbridgedMessage(const std::string& message);

}  // namespace warpsmith
