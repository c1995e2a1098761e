#include "common/model/candidates/file_sections.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/model/candidates/lexer.h"

namespace warpsmith {
namespace {

constexpr std::string_view kOtherFilePrefix = "#|";

bool IsFileNameCharacter(char c) {
  const bool is_ascii = static_cast<unsigned char>(c) < 0x80;
  return !is_ascii || IsWordCharacter(c) || c == '.' || c == '/' || c == '-' || c == '+';
}

// Python cannot parse a `//` marker, whichever file it starts.
bool StartsOtherFile(std::string_view line) {
  const std::string_view name = MarkedFileName(line);
  if (name.empty()) return false;
  return line.starts_with("//") ||
         (name.find('.') != std::string_view::npos && !name.ends_with(".py"));
}

// Returns the quotes of the Python string that is open after the line, or "". `quotes` are those of
// the string that is open before it.
std::string_view OpenQuotesAfter(std::string_view line, std::string_view quotes) {
  for (size_t at = 0; at < line.size();) {
    const std::string_view rest = line.substr(at);
    if (!quotes.empty() && rest.starts_with(quotes)) {
      at += quotes.size();
      quotes = "";
    } else if (!quotes.empty()) {
      at += rest[0] == '\\' ? 2U : 1U;
    } else if (rest[0] == '#') {
      break;
    } else {
      if (rest[0] == '"' || rest[0] == '\'')
        quotes = rest.substr(0, rest.starts_with(R"(""")") || rest.starts_with("'''") ? 3 : 1);
      at += std::max<size_t>(quotes.size(), 1);
    }
  }
  const bool continues = quotes.size() == 3 || line.ends_with("\\\n");
  return continues ? quotes : "";
}

}  // namespace

std::string_view TakeSourceLine(std::string_view& text) {
  size_t end = std::min(text.find_first_of("\r\n"), text.size() - 1) + 1;
  if (text.substr(end - 1).starts_with("\r\n")) ++end;
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(end);
  return line;
}

std::string_view MarkedFileName(std::string_view text) {
  if (!text.starts_with("// file:") && !text.starts_with("# file:")) return "";
  std::string_view name = text.substr(0, text.find('\n')).substr(text.find(':') + 1);
  name = name.substr(0, name.find_last_not_of(" \t\r") + 1);
  name.remove_prefix(std::min(name.find_first_not_of(" \t"), name.size()));
  return std::ranges::all_of(name, IsFileNameCharacter) ? name : "";
}

std::vector<FileSection> SplitFiles(std::string_view source, bool starts_in_python) {
  std::vector<FileSection> sections(1);
  bool is_python = starts_in_python;
  std::string_view quotes;
  for (size_t at = 0, begin = 0; at < source.size();) {
    const size_t end = std::min(source.find('\n', at), source.size() - 1) + 1;
    const std::string_view line = source.substr(at, end - at);
    if (const std::string_view name = MarkedFileName(line); quotes.empty() && !name.empty()) {
      sections.push_back({.marker = line, .name = name});
      is_python = name.ends_with(".py");
      begin = end;
    } else if (is_python) {
      quotes = OpenQuotesAfter(line, quotes);
    }
    sections.back().text = source.substr(begin, end - begin);
    at = end;
  }
  return sections;
}

std::string JoinedFile(std::string_view name, std::string_view text, MarkerStyle style) {
  const bool has_hash = style == MarkerStyle::kOfLanguage && name.ends_with(".py");
  return fmt::format("{} file: {}\n{}{}", has_hash ? "#" : "//", name, text,
                     text.empty() || text.ends_with('\n') ? "" : "\n");
}

std::string WithoutFileMarkers(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const std::string_view line = TakeSourceLine(text);
    plain += MarkedFileName(line).empty() ? line : "\n";
  }
  return plain;
}

bool IsModulePath(std::string_view path) {
  if (!path.ends_with(".py")) return false;
  path.remove_suffix(std::string_view(".py").size());
  bool starts_name = true;
  for (const unsigned char c : path) {
    const bool is_letter = std::isalpha(c) != 0 || c == '_';
    if (!is_letter && (starts_name || (std::isdigit(c) == 0 && c != '/'))) return false;
    starts_name = c == '/';
  }
  return !starts_name;
}

std::map<std::string, std::string> TakeImportedFiles(std::string& candidate) {
  std::map<std::string, std::string> files;
  std::string rest;
  for (const auto& [marker, name, text] : SplitFiles(candidate, /*starts_in_python=*/true))
    if (marker.starts_with("//") && IsModulePath(name))
      files[std::string(name)] = text;
    else
      rest.append(marker).append(text);
  // Otherwise the main file is one of the sections, which its author has written.
  if (files.empty() || rest.empty() || rest.starts_with("//")) return {};
  candidate = std::move(rest);
  std::erase_if(files, [](const auto& file) { return file.second == kProblemAlias; });
  return files;
}

std::string CommentOutOtherFiles(std::string_view source) {
  std::string text;
  bool is_other = false;
  for (const FileSection& file : SplitFiles(source, /*starts_in_python=*/true)) {
    is_other = StartsOtherFile(file.marker) || (is_other && !file.name.ends_with(".py"));
    for (std::string_view rest : {file.marker, file.text})
      while (!rest.empty()) text.append(is_other ? kOtherFilePrefix : "") += TakeSourceLine(rest);
  }
  return text;
}

std::string UncommentOtherFiles(std::string_view text) {
  std::string source;
  for (bool is_other = false; !text.empty();) {
    const std::string_view line = TakeSourceLine(text);
    is_other = line.starts_with(kOtherFilePrefix) &&
               (is_other || StartsOtherFile(line.substr(kOtherFilePrefix.size())));
    source += line.substr(is_other ? kOtherFilePrefix.size() : 0);
  }
  return source;
}

}  // namespace warpsmith
