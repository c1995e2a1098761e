#include "evaluator/source/host_skeleton.h"

#include <algorithm>
#include <ranges>

namespace warpsmith {
namespace {

constexpr size_t kNoPosition = std::string_view::npos;

// Returns the position after the brace that matches the one at `open`, or kNoPosition.
size_t EndOfBraces(std::string_view source, size_t open) {
  int depth = 0;
  for (size_t at = open; at < source.size(); ++at) {
    const std::string_view rest = source.substr(at);
    if (rest.starts_with("//")) at = source.find('\n', at);
    if (rest.starts_with("/*")) at = source.find("*/", at);
    if (at == kNoPosition) break;
    if (rest[0] == '{') ++depth;
    if (rest[0] == '}' && --depth == 0) return at + 1;
  }
  return kNoPosition;
}

bool MayAffectHostCode(std::string_view head, std::string_view body) {
  const auto has = [](std::string_view text, std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](auto word) { return text.find(word) != kNoPosition; });
  };
  if (has(head, {"__host__", "HOST_DEVICE", "constexpr", "\"", "'"}) || !has(head, {"("}) ||
      has(body, {R"(""")", "'''"}))
    return true;
  for (size_t at = body.find('#'); at != kNoPosition; at = body.find('#', at + 1))
    if (!body.substr(at).starts_with("#pragma")) return true;
  return false;
}

// Replaces each body by its line breaks.
std::string WithoutDeviceBodies(std::string_view source) {
  std::string kept;
  size_t copied = 0;
  for (size_t at = source.find("__"); at != kNoPosition; at = source.find("__", at + 1)) {
    const std::string_view rest = source.substr(at);
    if (!rest.starts_with("__global__") && !rest.starts_with("__device__")) continue;
    const size_t open = source.find_first_of("{;", at);
    if (open == kNoPosition) break;
    const size_t end = source[open] == '{' ? EndOfBraces(source, open) : open;
    if (end == kNoPosition) break;
    const size_t line = source.rfind('\n', at) + 1;
    const std::string_view body = source.substr(open, end - open);
    const std::string_view before = source.substr(line, at - line);
    // Earlier on the line, a quote may open the Python string.
    const size_t start = line + before.find_last_of("\"';}") + 1;
    if (!body.empty() && !MayAffectHostCode(source.substr(start, open - start), body)) {
      kept.append(source.substr(copied, open - copied));
      kept.append(static_cast<size_t>(std::ranges::count(body, '\n')), '\n');
      copied = end;
    }
    at = end - 1;
  }
  return kept.append(source.substr(copied));
}

}  // namespace

HostSkeleton HostSkeletonOf(std::string_view source) {
  HostSkeleton skeleton;
  uint32_t number = 0;
  const std::string kept = WithoutDeviceBodies(source);
  for (const auto range : std::views::split(kept, '\n')) {
    const std::string_view line(range.begin(), range.end());
    ++number;
    if (line.find_first_not_of(" \t\r") == kNoPosition) continue;
    skeleton.text.append(line).push_back('\n');
    skeleton.lines.push_back(number);
  }
  return skeleton;
}

uint32_t MovedLine(uint32_t line, const HostSkeleton& from, const HostSkeleton& to) {
  const auto found = std::ranges::lower_bound(from.lines, line);
  const auto index = static_cast<size_t>(found - from.lines.begin());
  return found != from.lines.end() && *found == line && index < to.lines.size() ? to.lines[index]
                                                                                : 0;
}

}  // namespace warpsmith
