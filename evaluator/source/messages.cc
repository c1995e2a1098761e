#include "evaluator/source/messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

namespace warpsmith {
namespace {

constexpr size_t kMaxHostLogBytes = size_t{8} << 10;
constexpr size_t kMaxHostLogLineBytes = 600;

// Removes a number from the start of `text`.
std::optional<int> TakeNumber(std::string_view& text) {
  int number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  if (read.ec != std::errc() || number < 1) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(read.ptr - text.data()));
  return number;
}

// Returns the place at the start of a line such as "a.cu:3:9: error", if it is the author's.
std::optional<SourceLocation> AuthorLocation(std::string_view line, const SourceFiles& files) {
  const std::string_view file = line.substr(0, line.find(':'));
  if (std::ranges::count(files.files(), file, &SourceFile::name) == 0) return std::nullopt;
  line.remove_prefix(std::min(file.size() + 1, line.size()));
  const auto number = TakeNumber(line);
  return number ? std::optional(SourceLocation{file, *number}) : std::nullopt;
}

std::vector<std::string_view> UsefulLogLines(std::string_view log) {
  std::vector<std::string_view> lines;
  while (!log.empty()) {
    std::string_view line = log.substr(0, log.find('\n'));
    log.remove_prefix(std::min(line.size() + 1, log.size()));
    if (line.starts_with("In file included") || line.starts_with("In module") ||
        line.ends_with(" generated.") || line.starts_with(' ') ||
        line.starts_with("compilation terminated") || line.ends_with(": At global scope:") ||
        line.find(": In function '") != std::string_view::npos ||
        line.find("poisoning existing macro") != std::string_view::npos)
      continue;
    if (line.starts_with('/')) line.remove_prefix(line.rfind('/', line.find(':')) + 1);
    lines.push_back(line.substr(0, kMaxHostLogLineBytes));
  }
  return lines;
}

}  // namespace

std::string MapDeviceLines(std::string_view message, const std::vector<int>& origins,
                           const SourceFiles& files) {
  std::string out;
  while (!message.empty()) {
    const bool boundary = out.empty() || !IsWordCharacter(out.back());
    const bool file = message.starts_with("candidate.cu:") || message.starts_with("candidate.cu(");
    const size_t prefix = !boundary ? 0 : file ? 13 : message.starts_with("line ") ? 5 : 0;
    std::string_view rest = message.substr(prefix);
    const auto number = prefix == 0 ? std::nullopt : TakeNumber(rest);
    // NVRTC writes "at line 9 of header.h" for a place in a header.
    if (!number || static_cast<size_t>(*number) > origins.size() || rest.starts_with(" of ")) {
      out.push_back(message.front());
      message.remove_prefix(1);
      continue;
    }
    const int origin = origins[*number - 1];
    const SourceLocation location = files.Locate(origin);
    out += file ? fmt::format("{}{}{}", location.file, message[prefix - 1], location.line)
                : files.Describe(origin);
    message = rest;
  }
  return out;
}

std::string PublicHostLog(std::string_view log, const SourceFiles& files) {
  const std::vector<std::string_view> lines = UsefulLogLines(log);
  const auto is_error = [](std::string_view line) {
    return line.find("error: ") != std::string_view::npos;
  };
  const auto is_authors = [&](std::string_view line) {
    return AuthorLocation(line, files).has_value();
  };
  std::string out;
  const auto first = std::ranges::find_if(lines, is_error);
  if (first != lines.end() && (first != lines.begin() || !is_authors(*first))) {
    // The author's place is in a "required from here" before the error, or in a note after it.
    auto place = first;
    while (place != lines.begin() && !is_authors(*place)) --place;
    if (!is_authors(*place)) place = std::find_if(first, lines.end(), is_authors);
    const auto at = place == lines.end() ? std::nullopt : AuthorLocation(*place, files);
    if (at)
      out = fmt::format("{}:{}: {}\n", at->file, at->line, first->substr(first->find("error: ")));
  }
  for (const std::string_view line : lines) {
    if (out.size() > kMaxHostLogBytes) return out + "... (cut)";
    out.append(line).append("\n");
    if (const auto at = is_error(line) ? AuthorLocation(line, files) : std::nullopt)
      out +=
          fmt::format("{:5} | {}\n", at->line, files.LineText(*at).substr(0, kMaxHostLogLineBytes));
  }
  if (!out.empty()) out.pop_back();
  return out;
}

}  // namespace warpsmith
