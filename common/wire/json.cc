#include "common/wire/json.h"

#include "common/wire/from_json.h"

namespace warpsmith {

std::string JsonLine(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

std::string AsciiJsonLine(const Json& json) {
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

void SetMember(Json& object, const char* name, Json&& value) {
  // An ordered object is a vector with constant keys, which would copy all nested values to grow.
  auto* members = object.get_ptr<Json::object_t*>();
  if (members != nullptr && members->size() == members->capacity()) {
    Json::object_t larger;
    larger.reserve((2 * members->size()) + 4);
    for (auto& [key, member] : *members) larger.emplace_back(key, std::move(member));
    members->swap(larger);
  }
  object[name] = std::move(value);
}

void SetMember(Json& object, const char* name, const std::string& value) {
  SetMember(object, name, Json(value));
}

void SetMember(Json& object, const char* name, Duration value) {
  SetMember(object, (std::string(name) + "_s").c_str(),
            Json(std::chrono::duration<double>(value).count()));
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
