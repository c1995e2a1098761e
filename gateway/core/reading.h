// What a request says, read strictly: each mistake comes with what to write instead. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/base/parse.h"
#include "common/wire/from_json.h"
#include "gateway/core/routes.h"

namespace warpsmith {

// "a%20b" -> "a b"; what is no such code stays.
std::string Decoded(std::string_view text);
std::map<std::string, std::string, std::less<>> ReadQuery(std::string_view text);

// Parses a body, or a member that holds JSON as text. kInvalidInput starts with `name`.
[[nodiscard]] Result<Json> ReadRequestJson(std::string_view text, const std::string& name);

// A number in a query or a path. kInvalidInput where it is none, `fallback` where it is missing.
Result<uint64_t> ReadNumber(const std::map<std::string, std::string, std::less<>>& words,
                            std::string_view name, uint64_t fallback);

// How long to wait, of `Prefer: wait=SECONDS` (RFC 7240); without a number as long as is allowed.
Duration ReadPatience(std::string_view prefer);

// The body as a record. A name that the record has not is a mistake, since it was meant to say
// something.
template <typename Record>
Result<Record> ReadBody(const Call& call) {
  ASSIGN_OR_RETURN(const Json json, ReadRequestJson(call.request.body, "the body"));
  Record record;
  std::string names;
  std::map<std::string, bool> known;
  RecordOf<Record>::ForEach(record, [&]<typename Member>(const char* member, Member&) {
    const std::string name = std::string(member) + (std::is_same_v<Member, Duration> ? "_s" : "");
    known[name] = true;
    names += (names.empty() ? "" : ", ") + name;
  });
  if (!json.is_object())
    return Fail(ErrorCode::kInvalidInput,
                "the body is not a JSON object; its members may be " + names);
  for (const auto& [name, value] : json.items())
    if (!known.contains(name))
      return Fail(ErrorCode::kInvalidInput,
                  "unknown member `" + name + "` in this request; its members may be " + names);
  RETURN_IF_ERROR(FromJson(json, record));
  return record;
}

}  // namespace warpsmith
