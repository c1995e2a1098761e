// What can be asked: one table, from which requests are answered and the API's description is made.
// Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/wire/json_schema.h"
#include "gateway/core/access.h"
#include "gateway/core/exchange.h"
#include "gateway/core/importing.h"
#include "gateway/core/sent_suites.h"
#include "schema/task.h"

namespace warpsmith {

struct Call {
  const HttpRequest& request;
  const Visitor& visitor;
  const std::vector<Suite>& suites;  // that the gateway has
  SentSuites& sent;
  const PollImport& imports;
  const std::string& fresh_key;                               // that no other call has
  const std::string& description;                             // of the API, as JSON
  const std::string& page;                                    // the same for people
  std::map<std::string, std::string, std::less<>> path = {};  // the words in place of {names}
  std::map<std::string, std::string, std::less<>> query = {};
};

struct Parameter {
  std::string name;
  std::string in = "query";  // or header
  Json schema = {};
  std::string about = {};
};

struct Route {
  std::string method;
  std::string path;  // "/v1/runs/{run}"
  std::string name;  // one word for it, as programs that are made of the description call it
  AccessLevel access = AccessLevel::kReader;
  std::string about;
  // Of the answer, and of the body where there is one (else null). They put what they refer to into
  // the schemas.
  std::function<Json(JsonSchemas&)> answer;
  std::function<Json(JsonSchemas&)> body;
  std::function<Result<ExchangePtr>(const Call&)> begin;
  std::vector<Parameter> parameters = {};
  std::string type = "application/json";  // of the answer
  bool streams = false;                   // whoever wants to hears of each change (AskAgain)
  std::string body_type = "application/json";
};

std::vector<Route> AllRoutes();

}  // namespace warpsmith
