#include "common/serving/core/responses_api.h"

#include <algorithm>
#include <utility>

#include "common/serving/core/refusal.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/tool_messages.h"
#include "common/serving/core/usage_report.h"

namespace warpsmith {
namespace {

void AppendParagraph(const std::string& paragraph, std::string& text) {
  if (!text.empty() && !paragraph.empty()) text += "\n\n";
  text += paragraph;
}

void ReadResponseStatus(const Json& response, ModelReply& reply) {
  if (TextIn(response, "status") != "incomplete") return;
  const std::string reason = TextIn(ObjectIn(response, "incomplete_details"), "reason");
  if (reason.empty() || reason == "max_output_tokens")
    reply.stop = GenerationStop::kLength;
  else
    reply.Interrupt(reason == "content_filter" ? SetAsideReason::kRefusedReply
                                               : SetAsideReason::kAbortedReply);
}

bool IsRefusalMessage(const Json& item) {
  const Json* parts = Member(item, "content", Json::value_t::array);
  return parts != nullptr && std::any_of(parts->begin(), parts->end(), [](const Json& part) {
           return TextIn(part, "type") == "refusal";
         });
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
  ModelReply reply{.served = TextIn(response, "model")};
  ReadResponseStatus(response, reply);
  for (const Json& item : *output) {
    const std::string type = TextIn(item, "type");
    if (type == "message") AppendParagraph(ContentIn(item, "content"), reply.text);
    if (IsRefusalMessage(item)) reply.Interrupt(SetAsideReason::kRefusedReply);
    if (type == "reasoning") {
      const std::string full = ContentIn(item, "content");
      AppendParagraph(full.empty() ? ContentIn(item, "summary") : full, reply.reasoning);
    }
    if (type == "function_call" && !reply.call)
      reply.call = ToolRequest{TextIn(item, "name"), TextIn(item, "arguments")};
  }
  if (reply.call) reply.message = output->dump();
  ReadUsage(response, ModelApi::kResponses, reply);
  return reply;
}

}  // namespace warpsmith
