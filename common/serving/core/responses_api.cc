#include "common/serving/core/responses_api.h"

#include <utility>

#include "common/serving/core/refusal.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/tool_messages.h"

namespace warpsmith {
namespace {

void AppendParagraph(const std::string& paragraph, std::string& text) {
  if (!text.empty() && !paragraph.empty()) text += "\n\n";
  text += paragraph;
}

GenerationStop StopOfResponse(const Json& response) {
  if (TextIn(response, "status") != "incomplete") return GenerationStop::kDone;
  const Json* details = Member(response, "incomplete_details", Json::value_t::object);
  return details && TextIn(*details, "reason") != "max_output_tokens" ? GenerationStop::kInterrupted
                                                                      : GenerationStop::kLength;
}

}  // namespace

void WriteResponsesInput(const ModelRequest& request, Json& body) {
  body["instructions"] = request.system;
  Json input = Json::array({{{"role", "user"}, {"content", request.user}}});
  for (const ToolExchange& exchange : request.calls) AppendResponsesItems(exchange, input);
  body["input"] = std::move(input);
  for (const Tool* tool : request.tools) {
    Json function = {{"type", "function"}, {"strict", false}};
    function.update(FunctionDeclaration(*tool));
    body["tools"].push_back(std::move(function));
  }
  if (!request.tools.empty()) body["include"] = Json::array({"reasoning.encrypted_content"});
}

Result<ModelReply> ReadResponsesOutput(const Json& response) {
  const std::string status = TextIn(response, "status");
  const Json* output = Member(response, "output", Json::value_t::array);
  if (output == nullptr || (!status.empty() && status != "completed" && status != "incomplete")) {
    const std::string message = RefusalText(JsonLine(response));
    return Fail(ErrorCode::kCorrupt,
                (output ? "the response has the status " + status : "the reply has no `output`") +
                    (message.empty() ? "" : ": " + message));
  }
  ModelReply reply{.stop = StopOfResponse(response), .served = TextIn(response, "model")};
  for (const Json& item : *output) {
    const std::string type = TextIn(item, "type");
    if (type == "message") AppendParagraph(ContentIn(item, "content"), reply.text);
    if (type == "reasoning") {
      const std::string full = ContentIn(item, "content");
      AppendParagraph(full.empty() ? ContentIn(item, "summary") : full, reply.reasoning);
    }
    if (type == "function_call" && !reply.call)
      reply.call = ToolRequest{TextIn(item, "name"), TextIn(item, "arguments")};
  }
  if (reply.call) reply.message = output->dump();
  if (const Json* usage = Member(response, "usage", Json::value_t::object)) {
    reply.prompt_tokens = CountIn(*usage, "input_tokens");
    if (const Json* details = Member(*usage, "input_tokens_details", Json::value_t::object))
      reply.cached_tokens = CountIn(*details, "cached_tokens");
    reply.tokens = CountIn(*usage, "output_tokens");
  }
  return reply;
}

}  // namespace warpsmith
