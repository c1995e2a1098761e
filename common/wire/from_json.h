// Records from JSON as json.h writes it, for files that people keep. A member that is missing stays
// as it is in a fresh record, and what is not known here is passed over, so that files of another
// release are read too. kInvalidInput says where something else stands than should. Numbers that
// were not finite come back as NaN, and durations to the nanosecond that a double holds. Pure.
#pragma once

#include <cmath>
#include <string>
#include <utility>

#include "common/base/result.h"
#include "common/wire/json.h"
#include "common/wire/stored_causes.h"

namespace warpsmith {

constexpr double kMostSeconds = 9e9;  // of a Duration: what 64 bits of nanoseconds hold

inline Status Misread(const std::string& what) { return Fail(ErrorCode::kInvalidInput, what); }

template <typename T>
requires std::is_arithmetic_v<T> Status FromJson(const Json& json, T& to) {
  bool fits = false;
  if constexpr (std::is_same_v<T, bool>)
    fits = json.is_boolean();
  else if constexpr (std::is_floating_point_v<T>)
    fits = json.is_number() || json.is_null();
  else if (json.is_number_unsigned())
    fits = std::in_range<T>(json.get<uint64_t>());
  else if (json.is_number_integer())
    fits = std::in_range<T>(json.get<int64_t>());
  if (!fits) return Misread("wrong type or range for this number or boolean");
  if constexpr (std::is_floating_point_v<T>)
    to = json.is_null() ? static_cast<T>(NAN) : json.get<T>();
  else
    to = json.get<T>();
  return {};
}
inline Status FromJson(const Json& json, std::string& to) {
  if (!json.is_string()) return Misread("not a string");
  to = json.get<std::string>();
  return {};
}
template <RecordEnum E>
Status FromJson(const Json& json, E& to) {
  const auto word = json.is_string() ? ParseWord<E>(json.get<std::string>()) : std::nullopt;
  if (!word) return Misread(JsonLine(json) + " is not a value that this release knows");
  to = *word;
  return {};
}
template <typename Tag, typename Rep>
Status FromJson(const Json& json, Id<Tag, Rep>& to) {
  Rep value{};
  RETURN_IF_ERROR(FromJson(json, value));
  to = Id<Tag, Rep>(std::move(value));
  return {};
}
template <typename T>
requires requires { RecordOf<T>::kName; }
Status FromJson(const Json& json, T& record);
template <typename... Known>
Status FromJson(const Json& json, std::variant<Unrecognized, Known...>& to);
template <typename T>
Status FromJson(const Json& json, std::optional<T>& to);
template <typename T>
Status FromJson(const Json& json, std::vector<T>& to);
template <typename T, size_t N>
Status FromJson(const Json& json, std::array<T, N>& to);
template <typename T>
Status FromJson(const Json& json, std::map<std::string, T>& to);

// Returns null if the object has no such member.
[[nodiscard]] const Json* FindMember(const Json& object, const char* name);
// Puts `name` in front of the error, if `read` holds one.
void NameThePart(std::string_view name, Status& read);
void DurationFromJson(const Json& object, const char* name, Duration& to, Status& read);

// One element or member, its name in front of what is wrong with it.
template <typename T>
Status PartFromJson(const Json& json, std::string_view name, T& to) {
  Status read = FromJson(json, to);
  NameThePart(name, read);
  return read;
}

// All records share this visitor, so that it is compiled once for each type of member.
struct MemberReader {
  const Json* object;
  Status* read;

  template <typename T>
  [[gnu::noinline]] void operator()(const char* name, T& member) const {
    if (!*read) return;
    if constexpr (std::is_same_v<T, Duration>)
      DurationFromJson(*object, name, member, *read);
    else if (const Json* found = FindMember(*object, name))
      *read = PartFromJson(*found, name, member);
  }
};

template <typename T>
requires requires { RecordOf<T>::kName; }
Status FromJson(const Json& json, T& record) {
  if (!json.is_object()) return Misread(std::string("no ") + RecordOf<T>::kName);
  Status read;
  RecordOf<T>::ForEach(record, MemberReader{&json, &read});
  ReadStoredCause(record);
  return read;
}
template <typename... Known>
Status FromJson(const Json& json, std::variant<Unrecognized, Known...>& to) {
  using Variant = std::variant<Unrecognized, Known...>;
  if (!json.is_object() || json.size() != 1) return Misread("not exactly one alternative");
  Status read = Misread(json.begin().key() + " is not known to this release");
  size_t index = 0;
  const auto take = [&]<typename T>(T value) {
    if (json.begin().key() != UnionOf<Variant>::kNames[++index]) return;
    read = PartFromJson(json.begin().value(), json.begin().key(), value);
    to = std::move(value);
  };
  (take(Known{}), ...);
  return read;
}
template <typename T>
Status FromJson(const Json& json, std::optional<T>& to) {
  to.reset();
  return json.is_null() ? Status() : FromJson(json, to.emplace());
}
template <typename T>
Status FromJson(const Json& json, std::vector<T>& to) {
  if (!json.is_array()) return Misread("not an array");
  // The list grows with its valid elements, because a record is far larger than a wrong element.
  to.clear();
  for (const Json& element : json) {
    const std::string name = "[" + std::to_string(to.size()) + "]";
    RETURN_IF_ERROR(PartFromJson(element, name, to.emplace_back()));
  }
  return {};
}
template <typename T, size_t N>
Status FromJson(const Json& json, std::array<T, N>& to) {
  if (!json.is_array() || json.size() != N) return Misread("not an array of the required length");
  for (size_t i = 0; i < N; ++i)
    RETURN_IF_ERROR(PartFromJson(json[i], "[" + std::to_string(i) + "]", to[i]));
  return {};
}
template <typename T>
Status FromJson(const Json& json, std::map<std::string, T>& to) {
  if (!json.is_object()) return Misread("not an object");
  to.clear();
  for (const auto& [name, value] : json.items())
    RETURN_IF_ERROR(PartFromJson(value, name, to[name]));
  return {};
}

}  // namespace warpsmith
