#include "common/wire/json.h"

#include "common/wire/from_json.h"

namespace warpsmith {

std::string JsonLine(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

std::string AsciiJsonLine(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

Json ParseJson(std::string_view text) {
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}

Json ParseJsonOrThrow(std::string_view text) { return Json::parse(text); }

void SetMember(Json& object, const char* name, Json&& value) { object[name] = std::move(value); }

void SetMember(Json& object, const char* name, const std::string& value) { object[name] = value; }

void SetMember(Json& object, const char* name, Duration value) {
  object[std::string(name) + "_s"] = std::chrono::duration<double>(value).count();
}

Json ObjectOf(const char* name, Json&& value) {
  Json object = Json::object();
  SetMember(object, name, std::move(value));
  return object;
}

const Json* FindMember(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found == object.end() ? nullptr : &*found;
}

void NameThePart(std::string_view name, Status& read) {
  if (!read) read = Misread(std::string(name) + ": " + read.error().message);
}

void DurationFromJson(const Json& object, const char* name, Duration& to, Status& read) {
  const Json* found = FindMember(object, (std::string(name) + "_s").c_str());
  if (found == nullptr) return;
  double seconds = 0;
  read = FromJson(*found, seconds);
  if (read && !(std::abs(seconds) <= kMostSeconds)) read = Misread("not a valid duration");
  if (read) to = std::chrono::round<Duration>(std::chrono::duration<double>(seconds));
  NameThePart(name, read);
}

}  // namespace warpsmith
