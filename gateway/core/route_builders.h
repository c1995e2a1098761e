// The functions and parameters that the tables of routes share. Pure.
#pragma once

#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/client/json.h"
#include "common/runtime/sha256.h"
#include "common/wire/json_text.h"
#include "gateway/core/asking.h"
#include "gateway/core/reading.h"
#include "gateway/core/routes.h"

namespace warpsmith {

struct AsItIs {
  template <typename T>
  T operator()(T value) const {
    return value;
  }
};

template <typename T>
std::string JsonBodyOf(const T& shown) {
  if constexpr (std::is_same_v<T, Json>)  // the view has made it
    return JsonLine(shown);
  else if constexpr (requires { RecordOf<T>::kName; })
    return RecordJsonLine(shown);
  else
    return JsonLine(ToJson(shown));
}

inline bool WantsStream(const HttpRequest& request) {
  return request.Header("accept").find(kEventStream) != std::string_view::npos;
}

// `ask(call)` gives the request, `view(reply)` the part of the answer that is shown.
template <typename Reply, typename Ask, typename View = AsItIs>
Route Asks(Route route, Ask ask, View view = {}) {
  using Made = std::decay_t<std::invoke_result_t<View, Reply>>;
  using Shown = std::conditional_t<std::is_same_v<Made, Json>, Reply, Made>;
  route.answer = [](JsonSchemas& schemas) { return schemas.Written<Shown>(); };
  route.begin = [ask, view, streams = route.streams](const Call& call) -> Result<ExchangePtr> {
    ASSIGN_OR_RETURN(auto request, ask(call));
    const auto show = [view](Result<ClientReply> answer) -> HttpReply {
      auto reply = TakeAs<Reply>(answer);
      if (!reply) return Problem(reply.error());
      return {.body = JsonBodyOf(view(std::move(*reply)))};
    };
    return (streams && WantsStream(call.request) ? AskAgain : AskOnce)(std::move(request), show);
  };
  return route;
}

template <typename Request>
Result<Request> AboutRun(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t run, ReadNumber(call.path, "run", 0));
  Request request;
  request.run = RunId(run);
  return request;
}

// The body is the coordinator's own request.
template <typename Request, typename Reply>
Route Passes(Route route, std::vector<std::string> required) {
  route.body = [required](JsonSchemas& schemas) { return schemas.Read<Request>(required); };
  return Asks<Reply>(std::move(route), ReadBody<Request>);
}

template <typename T>
Result<ExchangePtr> Show(const T& value) {
  return Answered({.body = JsonLine(ToJson(value))});
}

// The same request with the same key is the same submission, and another request never is. `body`
// names a suite by its digest, so that a retry may send either the suite's text or its digest.
inline std::string KeyOf(const Call& call, const std::string& body) {
  const std::string_view key = call.request.Header("idempotency-key");
  if (key.empty()) return call.fresh_key;
  return "http-" + Sha256Hex(call.visitor.name + "\n" + std::string(key) + "\n" +
                             call.request.target + "\n" + body);
}

template <typename T>
std::function<Json(JsonSchemas&)> Writes() {
  return [](JsonSchemas& schemas) { return schemas.Written<T>(); };
}

inline const Json kCount{{"type", "integer"}, {"minimum", 0}};
inline const Parameter kIdempotencyKey{
    "Idempotency-Key",
    "header",
    {{"type", "string"}, {"maxLength", 255}},
    "idempotency key: repeating a request with the same key has no further effect"};

}  // namespace warpsmith
