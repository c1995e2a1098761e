// Any record as JSON, derived from its description: members by their names, enums by their words,
// a variant as an object whose one key is the alternative's name, {"correct": {...}}; durations in
// seconds, under the member's name and "_s". Numbers that are not finite become null when they are
// written. Pure.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "common/base/clock.h"
#include "common/base/ids.h"
#include "schema/record.h"

namespace warpsmith {

using Json = nlohmann::ordered_json;

template <typename T>
requires std::is_arithmetic_v<T> Json ToJson(T value) { return value; }
inline Json ToJson(const std::string& text) { return text; }
inline Json ToJson(const Unrecognized& unknown) { return unknown.number; }
template <RecordEnum E>
Json ToJson(E value) {
  return ToString(value);
}
template <typename Tag, typename Rep>
Json ToJson(const Id<Tag, Rep>& id) {
  return id.value();
}
template <typename T>
requires requires { RecordOf<T>::kName; }
Json ToJson(const T& record);
template <typename... Alternatives>
Json ToJson(const std::variant<Alternatives...>& variant);
template <typename T>
Json ToJson(const std::optional<T>& value);
template <typename T>
Json ToJson(const std::vector<T>& values);
template <typename T, size_t N>
Json ToJson(const std::array<T, N>& values);
template <typename T>
Json ToJson(const std::map<std::string, T>& values);

void SetMember(Json& object, const char* name, Json&& value);
void SetMember(Json& object, const char* name, const std::string& value);
void SetMember(Json& object, const char* name, Duration value);
[[nodiscard]] Json ObjectOf(const char* name, Json&& value);

// All records share this visitor, so that it is compiled once for each type of member.
struct MemberWriter {
  Json* object;

  template <typename T>
  [[gnu::noinline]] void operator()(const char* name, const T& member) const {
    if constexpr (std::is_same_v<T, Duration> || std::is_same_v<T, std::string>)
      SetMember(*object, name, member);
    else
      SetMember(*object, name, ToJson(member));
  }
};

template <typename T>
requires requires { RecordOf<T>::kName; }
Json ToJson(const T& record) {
  Json json = Json::object();
  RecordOf<T>::ForEach(record, MemberWriter{&json});
  return json;
}
template <typename... Alternatives>
Json ToJson(const std::variant<Alternatives...>& variant) {
  const char* name = UnionOf<std::variant<Alternatives...>>::kNames[variant.index()];
  return ObjectOf(name,
                  std::visit([](const auto& alternative) { return ToJson(alternative); }, variant));
}
template <typename T>
Json ToJson(const std::optional<T>& value) {
  return value ? ToJson(*value) : Json();
}
template <typename List>
Json ListJson(const List& values) {
  Json json = Json::array();
  for (const auto& value : values) json.push_back(ToJson(value));
  return json;
}
template <typename T>
Json ToJson(const std::vector<T>& values) {
  return ListJson(values);
}
template <typename T, size_t N>
Json ToJson(const std::array<T, N>& values) {
  return ListJson(values);
}
template <typename T>
Json ToJson(const std::map<std::string, T>& values) {
  Json json = Json::object();
  // The names are distinct, so the search that `json[name]` makes for each of them is not needed.
  Json::object_t& members = json.get_ref<Json::object_t&>();
  members.reserve(values.size());
  for (const auto& [name, value] : values) members.emplace_back(name, ToJson(value));
  return json;
}

// One line. Texts of candidates may hold bytes that are no UTF-8: those become U+FFFD.
std::string JsonLine(const Json& json);
// Returns the same line with escapes for all characters outside ASCII.
std::string AsciiJsonLine(const Json& json);

// Returns a discarded value if `text` is not JSON. Each direct use of Json::parse or Json::dump
// compiles the library's parser or serializer again. These two functions have no limits, so the
// text of a user or a model goes to ReadJson (json_reader.h).
[[nodiscard]] Json ParseJson(std::string_view text);
// Throws Json::parse_error if `text` is not JSON.
[[nodiscard]] Json ParseJsonOrThrow(std::string_view text);

}  // namespace warpsmith
