#include "gateway/core/description.h"

#include "schema/http.h"

namespace warpsmith {
namespace {

// The names in a path. Those of runs, jobs and evaluations are numbers.
Json PathParameters(const std::string& path) {
  Json parameters = Json::array();
  for (size_t open = path.find('{'); open != std::string::npos; open = path.find('{', open + 1)) {
    const std::string name = path.substr(open + 1, path.find('}', open) - open - 1);
    const bool number = name == "run" || name == "job" || name == "number" || name == "group" ||
                        name == "episode" || name == "round";
    parameters.push_back({{"name", name},
                          {"in", "path"},
                          {"required", true},
                          {"schema", {{"type", number ? "integer" : "string"}}}});
    if (number) parameters.back()["schema"]["minimum"] = 0;
  }
  return parameters;
}

Json Content(const std::string& type, Json schema) {
  return {{"content", {{type, {{"schema", std::move(schema)}}}}}};
}

Json Operation(const Route& route, JsonSchemas& schemas) {
  Json operation{{"operationId", route.name},
                 {"summary", route.about},
                 {"parameters", PathParameters(route.path)}};
  for (const Parameter& parameter : route.parameters)
    operation["parameters"].push_back({{"name", parameter.name},
                                       {"in", parameter.in},
                                       {"description", parameter.about},
                                       {"schema", parameter.schema}});
  if (route.body) {
    operation["requestBody"] = Content(route.body_type, route.body(schemas));
    operation["requestBody"]["required"] = true;
  }
  Json answer = Content(route.type, route.answer(schemas));
  answer["description"] = "the response";
  Json problem = Content("application/problem+json", schemas.Written<ProblemDetails>());
  problem["description"] = "the error and its remedy";
  operation["responses"] = {{"200", answer}, {"default", std::move(problem)}};
  if (route.name.find("evaluat") != std::string::npos) {
    answer["description"] = "some evaluations are still pending";
    operation["responses"]["202"] = std::move(answer);
  }
  if (route.access == AccessLevel::kOpen)
    operation["security"] = Json::array();
  else
    operation["description"] =
        std::string("For tokens of the role ") + ToString(route.access) + " and above.";
  return operation;
}

// Adds the members that common/client/json.cc derives from a record. Only some routes write them.
Json WithDerivedMembers(Json schemas) {
  const Json number{{"type", {"number", "null"}}};
  if (schemas.contains("Evaluation")) {
    Json& members = schemas["Evaluation"]["properties"];
    for (const char* name :
         {"label", "describe", "advice", "sizes_note", "checks_note", "nan_note"})
      members[name] = {{"type", "string"}};
    members["speedup"] = number;
  }
  if (schemas.contains("Judged")) {
    Json& rewards = schemas["Judged"]["properties"]["rewards"];
    rewards["type"] = "object";
    for (const char* name : {"milestone", "hybrid", "speedup"})
      rewards["properties"][name] = number;
  }
  return schemas;
}

std::string Escaped(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '<')
      escaped += "&lt;";
    else if (c == '&')
      escaped += "&amp;";
    else
      escaped += c;
  }
  return escaped;
}

std::string Code(const std::string& text) { return "<code>" + Escaped(text) + "</code>"; }

// A schema in a few words, with links to those that have a name.
std::string InWords(const Json& schema) {
  if (schema.contains("$ref")) {
    const std::string reference = schema["$ref"];
    const std::string name = reference.substr(reference.rfind('/') + 1);
    return "<a href=\"#" + name + "\">" + name + "</a>";
  }
  for (const char* kind : {"anyOf", "allOf"}) {
    if (!schema.contains(kind)) continue;
    std::string words;
    for (const Json& part : schema[kind])
      words += (words.empty() ? "" : kind[1] == 'n' ? " or " : " and ") + InWords(part);
    return words;
  }
  if (schema.contains("enum")) {
    std::string words;
    for (const Json& word : schema["enum"])
      words += (words.empty() ? "" : " ") + Code(word.get<std::string>());
    return words;
  }
  if (schema.contains("items")) return "list of " + InWords(schema["items"]);
  if (schema.contains("additionalProperties") && schema["additionalProperties"].is_object())
    return "map of " + InWords(schema["additionalProperties"]);
  if (schema.contains("properties")) {
    std::string words;
    for (const auto& [name, member] : schema["properties"].items())
      words += (words.empty() ? "" : ", ") + Code(name) + ": " + InWords(member);
    return words;
  }
  if (!schema.contains("type")) return "anything";
  return schema["type"].is_string() ? schema["type"].get<std::string>() : "number or null";
}

std::string Members(const Json& schema) {
  std::string rows;
  if (schema.contains("properties"))
    for (const auto& [name, member] : schema["properties"].items())
      rows += "<tr><td>" + Code(name) + "</td><td>" + InWords(member) + "</td></tr>\n";
  return "<table>\n" + rows + "</table>\n";
}

constexpr const char* kHead = R"(<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Warpsmith: HTTP API</title>
<meta name="viewport" content="width=device-width">
<style>
body { font: 16px/1.5 system-ui, sans-serif; max-width: 52rem; margin: 2rem auto; padding: 0 1rem }
code { font-size: .9em } h2 { margin-top: 2.5rem } h3 { margin: 1.5rem 0 0 }
table { border-collapse: collapse } td { padding: .15rem 1rem .15rem 0; vertical-align: top }
pre { overflow-x: auto; padding: .8rem; border: 1px solid #8886 }
@media (prefers-color-scheme: dark) { body { background: #111; color: #ddd } a { color: #8bf } }
</style></head><body>
<h1>Warpsmith: HTTP API</h1>
<p>Send candidates, get verdicts and rewards. For programs: <a href="openapi.json">OpenAPI</a>.</p>
<pre>curl -s localhost:PORT/v1/evaluations -H 'Prefer: wait=60' \
  -H 'Content-Type: application/json' \
  -d '{"task": "starter/softmax_rows", "candidates": ["..."]}'</pre>
)";

}  // namespace

Json OpenApi(const std::vector<Route>& routes) {
  JsonSchemas schemas;
  Json paths = Json::object();
  for (const Route& route : routes) {
    std::string method = route.method;
    for (char& c : method) c = static_cast<char>(c - 'A' + 'a');
    paths[route.path][method] = Operation(route, schemas);
  }
  return {{"openapi", "3.1.0"},
          {"info",
           {{"title", "Warpsmith"},
            {"version", "1"},
            {"description",
             "Verdicts and rewards for CUDA kernels. If the gateway has tokens, every route that "
             "is not public requires one."}}},
          {"security", Json::array({Json::object({{"token", Json::array()}})})},
          {"paths", std::move(paths)},
          {"components",
           {{"securitySchemes", {{"token", {{"type", "http"}, {"scheme", "bearer"}}}}},
            {"schemas", WithDerivedMembers(schemas.definitions())}}}};
}

std::string OpenApiPage(const Json& open_api) {
  std::string page = kHead;
  page += "<h2>Requests</h2>\n";
  for (const auto& [path, methods] : open_api["paths"].items()) {
    for (const auto& [method, operation] : methods.items()) {
      std::string name = method;
      for (char& c : name) c = static_cast<char>(c - 'a' + 'A');
      page += "<h3>" + Code(name + " " + path) + "</h3>\n<p>" +
              Escaped(operation["summary"].get<std::string>());
      if (operation.contains("description"))
        page += " " + Escaped(operation["description"].get<std::string>());
      page += "</p>\n<table>\n";
      for (const Json& parameter : operation["parameters"])
        if (parameter.contains("description"))
          page += "<tr><td>" + Code(parameter["name"].get<std::string>()) + "</td><td>" +
                  Escaped(parameter["description"].get<std::string>()) + "</td></tr>\n";
      if (operation.contains("requestBody"))
        page += "<tr><td>body</td><td>" +
                InWords(operation["requestBody"]["content"].front()["schema"]) + "</td></tr>\n";
      page += "<tr><td>answer</td><td>" +
              InWords(operation["responses"]["200"]["content"].front()["schema"]) +
              "</td></tr>\n</table>\n";
    }
  }
  page += "<h2>Records</h2>\n";
  for (const auto& [name, schema] : open_api["components"]["schemas"].items())
    page += "<h3 id=\"" + name + "\">" + name + "</h3>\n" + Members(schema);
  return page + "</body></html>\n";
}

}  // namespace warpsmith
