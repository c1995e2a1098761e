#include "common/serving/core/reply_json.h"

#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

constexpr int64_t kMaxTokenCount = 400'000'000;

}  // namespace

Json ParseServerJson(std::string_view text) {
  return ReadJson(text).value_or(Json::value_t::discarded);
}

const Json* Member(const Json& json, const char* name, Json::value_t type) {
  if (!json.is_object()) return nullptr;
  const auto found = json.find(name);
  return found == json.end() || found->type() != type ? nullptr : &*found;
}

std::string TextIn(const Json& json, const char* name) {
  const Json* text = Member(json, name, Json::value_t::string);
  return text ? text->get<std::string>() : "";
}

int64_t CountIn(const Json& json, const char* name) {
  const Json* count = Member(json, name, Json::value_t::number_unsigned);
  return count && count->get<uint64_t>() < kMaxTokenCount ? count->get<int64_t>() : 0;
}

std::string ContentIn(const Json& json, const char* name) {
  const Json* parts = Member(json, name, Json::value_t::array);
  if (parts == nullptr) return TextIn(json, name);
  std::string text;
  for (const Json& part : *parts) {
    const std::string type = TextIn(part, "type");
    if (part.is_string()) text += part.get<std::string>();
    if (type == "text" || type.ends_with("_text")) text += TextIn(part, "text");
    if (type == "refusal") text += TextIn(part, "refusal");
  }
  return text;
}

}  // namespace warpsmith
