// Tolerant readers for the JSON of a model's server, in which any member may be missing or of an
// unexpected type. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/wire/json.h"

namespace warpsmith {

// Returns a discarded value for invalid JSON, and for nesting so deep that copying or printing the
// value could overflow the stack.
[[nodiscard]] Json ParseServerJson(std::string_view text);

// Returns null if the member is missing or has another type.
[[nodiscard]] const Json* Member(const Json& json, const char* name, Json::value_t type);
// Returns an empty object if the member is missing or is no object.
[[nodiscard]] inline const Json& ObjectIn(const Json& json, const char* name) {
  static const Json kEmpty = Json::object();
  const Json* object = Member(json, name, Json::value_t::object);
  return object != nullptr ? *object : kEmpty;
}
// These return "" and 0 if the member is missing or is not a string or a plausible count.
[[nodiscard]] std::string TextIn(const Json& json, const char* name);
[[nodiscard]] int64_t CountIn(const Json& json, const char* name);

// Returns the text of a member that is either a string or a list of content parts. Parts of other
// kinds, such as reasoning, are skipped.
[[nodiscard]] std::string ContentIn(const Json& json, const char* name);

}  // namespace warpsmith
