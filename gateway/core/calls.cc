#include "gateway/core/calls.h"

#include <utility>
#include <variant>

#include "common/model/messages/client_requests.h"
#include "common/model/messages/protocol.h"
#include "common/model/messages/transferred_files.h"
#include "common/wire/codec.h"
#include "common/wire/gateway_route.h"
#include "gateway/core/asking.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

// A request of a later release could be an operator's.
AccessLevel AccessFor(const ClientRequest& request) {
  if (IsForOperators(request) || std::holds_alternative<Unrecognized>(request))
    return AccessLevel::kOperator;
  return IsQuery(request) ? AccessLevel::kReader : AccessLevel::kSubmitter;
}

// The learner can also read its keys, and its errors quote the file.
bool ReadsLearnersFiles(const ClientRequest& request) {
  const auto* run = std::get_if<SubmitRun>(&request);
  return run != nullptr && !run->spec.conversations.empty() && !IsInUpload(run->spec.conversations);
}

// A failure that the client should retry becomes an HTTP error, and any other keeps its code.
HttpReply EncodedAnswer(Result<ClientReply> answer) {
  if (!answer && answer.error().code == ErrorCode::kUnavailable) return Problem(answer.error());
  ClientReply reply =
      answer ? *std::move(answer)
             : ClientReply(RequestFailed{ToString(answer.error().code), answer.error().message});
  return {.body = Encode(FromCoordinator{ClientAnswer{0, std::move(reply)}}),
          .type = kEncodedMessageType};
}

Result<ExchangePtr> ForwardCall(const Call& call) {
  auto message = Decode<ToCoordinator>(call.request.body);
  auto* sent = message ? std::get_if<ClientCall>(&*message) : nullptr;
  if (sent == nullptr)
    return Fail(ErrorCode::kInvalidInput, "the body is not an encoded call of a client");
  RETURN_IF_ERROR(CheckProtocol("gateway", "client", sent->protocol_version));
  const Visitor& visitor = call.visitor;
  if (const AccessLevel needed = AccessFor(sent->request); visitor.access < needed)
    return Answered(Forbidden(needed, visitor));
  if (visitor.access < AccessLevel::kOperator && ReadsLearnersFiles(sent->request))
    return Answered(Problem(403, "This token may not do that",
                            "only an operator may name a path at the learner as demonstrations; "
                            "name a file or folder of your own machine, which is uploaded"));
  return AskOnce(std::move(sent->request), EncodedAnswer);
}

}  // namespace

std::vector<Route> RoutesOfCalls() {
  const auto bytes = [](JsonSchemas&) -> Json {
    return {{"type", "string"}, {"contentMediaType", kEncodedMessageType}};
  };
  return {{.method = "POST",
           .path = kGatewayCallPath,
           .name = "call_coordinator",
           .about = "Forwards one encoded request of the `warpsmith` command to the coordinator. "
                    "The request needs the same role as its JSON route.",
           .answer = bytes,
           .body = bytes,
           .begin = ForwardCall,
           .type = kEncodedMessageType,
           .body_type = kEncodedMessageType}};
}

}  // namespace warpsmith
