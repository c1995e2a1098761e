#include "gateway/core/reading.h"

#include <algorithm>
#include <charconv>

#include "common/base/text.h"
#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

constexpr Duration kLongestPatience = std::chrono::minutes(10);
constexpr size_t kMaxRequestValues = 1'000'000;  // A value takes up to 30 times its text's memory.

}  // namespace

std::string Decoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    uint8_t byte = 0;
    const char* const digits = &text[i] + 1;
    const bool is_escape = text[i] == '%' && i + 2 < text.size() &&
                           std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    decoded += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 2;
  }
  return decoded;
}

std::map<std::string, std::string, std::less<>> ReadQuery(std::string_view text) {
  std::map<std::string, std::string, std::less<>> query;
  for (const std::string_view part : SplitAt(text, '&')) {
    const size_t equals = part.find('=');
    query[Decoded(part.substr(0, equals))] =
        equals == std::string_view::npos ? "" : Decoded(part.substr(equals + 1));
  }
  return query;
}

Result<Json> ReadRequestJson(std::string_view text, const std::string& name) {
  Result<Json> json = ReadJson(text, {.max_values = kMaxRequestValues});
  if (!json) return Fail(ErrorCode::kInvalidInput, name + " " + json.error().message);
  return json;
}

Result<uint64_t> ReadNumber(const std::map<std::string, std::string, std::less<>>& words,
                            std::string_view name, uint64_t fallback) {
  const auto found = words.find(name);
  if (found == words.end()) return fallback;
  if (const auto number = ParseWhole<uint64_t>(found->second)) return *number;
  return Fail(ErrorCode::kInvalidInput,
              std::string(name) + " is `" + found->second + "`; write a non-negative integer");
}

Duration ReadPatience(std::string_view prefer) {
  const size_t wait = prefer.find("wait");
  if (wait == std::string_view::npos) return {};
  std::string_view rest = prefer.substr(wait + 4);
  if (!rest.starts_with('=')) return kLongestPatience;
  rest.remove_prefix(1);
  const auto seconds = ParseWhole<uint32_t>(rest.substr(0, rest.find_first_not_of("0123456789")));
  return std::min<Duration>(std::chrono::seconds(seconds.value_or(0)), kLongestPatience);
}

}  // namespace warpsmith
