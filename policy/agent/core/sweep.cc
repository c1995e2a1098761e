#include "policy/agent/core/sweep.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/text.h"

namespace warpsmith {
namespace {

std::string_view WithoutLeadingBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t"), text.size()));
}

// Returns the length of the number at the start of the text, with its sign and suffix, or 0.
size_t NumberLength(std::string_view text) {
  size_t end = text.starts_with('-') ? 1 : 0;
  if (end == text.size() || std::isdigit(static_cast<unsigned char>(text[end])) == 0) return 0;
  while (end < text.size() && (IsWordCharacter(text[end]) || text[end] == '.' ||
                               (text[end] == '-' && text[end - 1] == 'e')))
    ++end;
  return end;
}

// Returns the value that the source gives to the name which lies from `at` to `end`.
std::optional<std::string_view> DefinedNumber(std::string_view source, size_t at, size_t end) {
  if ((at > 0 && IsWordCharacter(source[at - 1])) ||
      (end < source.size() && IsWordCharacter(source[end])))
    return std::nullopt;
  const size_t line = source.rfind('\n', at) + 1;
  std::string_view before = source.substr(line, at - line);
  before = before.substr(0, before.find_last_not_of(" \t") + 1);
  std::string_view rest = WithoutLeadingBlanks(source.substr(end));
  const bool is_plan_key =
      source.substr(end).starts_with(':') && before.find('?') == std::string_view::npos;
  if (is_plan_key || rest.starts_with('='))
    rest = WithoutLeadingBlanks(rest.substr(1));
  else if (!before.ends_with("#define"))
    return std::nullopt;
  const size_t length = NumberLength(rest);
  const std::string_view after = WithoutLeadingBlanks(rest.substr(length));
  const bool is_whole_value =
      after.empty() || after.starts_with("//") || after.starts_with("/*") ||
      std::string_view(",;})>#\r\n").find(after.front()) != std::string_view::npos;
  return length > 0 && is_whole_value ? std::optional(rest.substr(0, length)) : std::nullopt;
}

// Returns nothing if the source has no definition of the name.
std::optional<std::string> WithConstant(std::string_view source, std::string_view name,
                                        std::string_view value) {
  std::string changed;
  size_t copied = 0;
  for (size_t at = source.find(name); at != std::string_view::npos;
       at = source.find(name, at + 1)) {
    const auto number = at >= copied ? DefinedNumber(source, at, at + name.size()) : std::nullopt;
    if (!number) continue;
    const auto start = static_cast<size_t>(number->data() - source.data());
    changed.append(source.substr(copied, start - copied)).append(value);
    copied = start + number->size();
  }
  if (copied == 0) return std::nullopt;
  return changed.append(source.substr(copied));
}

}  // namespace

Result<std::vector<SourceVariant>> SweepVariants(const std::string& source,
                                                 std::span<const std::string> sweeps) {
  std::vector<SourceVariant> variants{{"", source}};
  for (const std::string& sweep : sweeps) {
    const auto refuse = [&](const std::string& why) {
      return Fail(ErrorCode::kInvalidInput, fmt::format("--sweep {}: {}", sweep, why));
    };
    const std::string name = sweep.substr(0, sweep.find('='));
    if (name.empty() || name == sweep || !std::ranges::all_of(name, IsWordCharacter))
      return refuse("write NAME=VALUE,VALUE");
    std::vector<SourceVariant> product;
    for (const SourceVariant& variant : variants)
      for (size_t at = name.size(); at < sweep.size();) {
        const std::string value = sweep.substr(at + 1, sweep.find(',', at + 1) - at - 1);
        at += value.size() + 1;
        if (value.empty() || NumberLength(value) != value.size())
          return refuse(fmt::format("'{}' is not a number", value));
        auto changed = WithConstant(variant.source, name, value);
        if (!changed)
          return refuse(fmt::format(
              "the file has no `#define {0} NUMBER`, `{0} = NUMBER` or `{0}: NUMBER`", name));
        if (product.size() == kMaxVariantsPerCommand)
          return refuse(fmt::format("a command takes at most {} variants", kMaxVariantsPerCommand));
        product.push_back({fmt::format("{}{}{}={}", variant.settings,
                                       variant.settings.empty() ? "" : " ", name, value),
                           *std::move(changed)});
      }
    variants = std::move(product);
  }
  return variants;
}

}  // namespace warpsmith
