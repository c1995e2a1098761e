#include "common/wire/json_schema.h"

#include <utility>

namespace warpsmith {

void JsonSchemas::Members::Add(const char* name, Maker maker) { list.emplace_back(name, maker); }

void JsonSchemas::Members::operator()(const char* name, const Duration& /*member*/) {
  Add((std::string(name) + "_s").c_str(), &JsonSchemas::Of<double>);
}

Json JsonSchemas::OfType(const char* type) { return {{"type", type}}; }

// A number that is not finite is written as null.
Json JsonSchemas::OfNumber(bool written) {
  return written ? Json{{"type", {"number", "null"}}} : OfType("number");
}

Json JsonSchemas::OfInteger(int64_t minimum, uint64_t maximum) {
  return {{"type", "integer"}, {"minimum", minimum}, {"maximum", maximum}};
}

Json JsonSchemas::OfEnum(std::span<const char* const> words) {
  Json values = Json::array();
  for (const char* word : words)
    if (word != nullptr) values.push_back(word);
  return {{"type", "string"}, {"enum", std::move(values)}};
}

Json JsonSchemas::OfOptional(const Json& value) { return {{"anyOf", {value, OfType("null")}}}; }

Json JsonSchemas::OfArray(const Json& element, std::optional<size_t> length) {
  Json schema{{"type", "array"}, {"items", element}};
  if (length) {
    schema["minItems"] = *length;
    schema["maxItems"] = *length;
  }
  return schema;
}

Json JsonSchemas::OfMap(const Json& value) {
  return {{"type", "object"}, {"additionalProperties", value}};
}

Json JsonSchemas::OfUnion(const Members& alternatives, bool written) {
  return {{"type", "object"},
          {"properties", Properties(alternatives, written)},
          {"minProperties", 1},
          {"maxProperties", 1}};
}

Json JsonSchemas::OfRecord(const std::string& name, const Members& members, bool written) {
  if (!definitions_.contains(name)) {
    definitions_[name] = Json::object();  // This ends the recursion of a record that holds itself.
    Json schema{{"type", "object"}, {"properties", Properties(members, written)}};
    if (written) {
      schema["required"] = Json::array();
      for (const auto& member : members.list) schema["required"].push_back(member.first);
    } else {
      schema["additionalProperties"] = false;
    }
    definitions_[name] = std::move(schema);
  }
  return {{"$ref", "#/components/schemas/" + name}};
}

Json JsonSchemas::Properties(const Members& members, bool written) {
  Json properties = Json::object();
  for (const auto& [name, maker] : members.list) properties[name] = (this->*maker)(written);
  return properties;
}

}  // namespace warpsmith
