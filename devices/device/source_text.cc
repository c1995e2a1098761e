#include "devices/device/source_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace warpsmith {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsHexDigit(char c) { return std::isxdigit(static_cast<unsigned char>(c)) != 0; }

// What g++ takes for spaces between a backslash and the end of its line.
bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\f' || c == '\v' || c == '\r'; }

// Reads one identifier or number whole from `text`, which begins with one of its characters: where
// a number ends and a character literal begins is where readers differ. Nothing: a number with a
// quote that separates no digits.
std::optional<std::string_view> Word(std::string_view text) {
  const bool number = IsDigit(text[0]) || (text[0] == '.' && text.size() > 1 && IsDigit(text[1]));
  size_t end = 1;
  for (; end < text.size(); ++end) {
    const char c = text[end], before = text[end - 1];
    if (IsIdentifierCharacter(c)) continue;
    if (!number) break;
    if (c == '.') continue;
    const bool exponent = before == 'e' || before == 'E' || before == 'p' || before == 'P';
    if (exponent && (c == '+' || c == '-')) continue;
    if (c != '\'') break;
    if (!IsHexDigit(before) || end + 1 >= text.size() || !IsHexDigit(text[end + 1]))
      return std::nullopt;
  }
  return text.substr(0, end);
}

bool StartsWithHash(std::string_view text) {
  return text.starts_with('#') || text.starts_with("%:");
}

bool EndsInDirective(std::string_view code) {
  const size_t first = code.find_first_not_of(" \t\v\f", code.rfind('\n') + 1);
  return first != std::string_view::npos && StartsWithHash(code.substr(first));
}

bool IsRawStringPrefix(std::string_view word) {
  return word == "R" || word == "LR" || word == "uR" || word == "UR" || word == "u8R";
}

struct RawString {
  std::string_view content;
  size_t size = 0;  // From its opening quote to its closing quote.
};

// `text` begins with the opening quote. Returns nothing if the literal is malformed.
std::optional<RawString> ReadRawString(std::string_view text) {
  constexpr size_t kMaxDelimiter = 16;
  const size_t open = SkipWord(text, 1);
  if (open > kMaxDelimiter + 1 || !text.substr(open).starts_with('(')) return std::nullopt;
  const std::string close = fmt::format("){}\"", text.substr(1, open - 1));
  const size_t end = text.find(close, open + 1);
  if (end == std::string_view::npos) return std::nullopt;
  return RawString{text.substr(open + 1, end - open - 1), end + close.size()};
}

// Returns the first `#` that could begin a directive for a compiler that ends a raw string
// elsewhere: one that follows `*/`, or that starts a line of a comment or literal.
std::optional<size_t> FindHiddenDirective(std::string_view text, const std::vector<bool>& is_code) {
  std::string_view before;  // The text up to the last character that is not blank.
  for (size_t i = 0; i < text.size(); ++i) {
    const bool suspect = before.ends_with("*/") || (before.ends_with('\n') && !is_code[i]);
    if (suspect && StartsWithHash(text.substr(i))) return i;
    if (!IsBlank(text[i])) before = text.substr(0, i + 1);
  }
  return std::nullopt;
}

}  // namespace

bool IsIdentifierCharacter(char c) { return IsWordCharacter(c); }

size_t SkipWord(std::string_view code, size_t at) {
  while (at < code.size() && IsIdentifierCharacter(code[at])) ++at;
  return at;
}

size_t SkipSpaces(std::string_view code, size_t at) {
  while (at < code.size() && std::isspace(static_cast<unsigned char>(code[at]))) ++at;
  return at;
}

std::variant<StrippedText, Rejected> StripText(std::string_view text) {
  for (const std::string_view trigraph : {"?\?=", "?\?/"})
    if (text.find(trigraph) != std::string_view::npos)
      return Rejected{fmt::format("trigraph {} is not allowed", trigraph)};
  StrippedText out;
  std::string spliced;
  std::vector<int> lines;
  int line = 1;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      size_t next = i + 1;
      if (next < text.size() && text[next] == '\r') ++next;
      if (next < text.size() && text[next] == '\n') {
        ++line;
        i = next;
        continue;
      }
      while (next < text.size() && IsBlank(text[next])) ++next;
      // Some join the lines all the same.
      if (next < text.size() && text[next] == '\n')
        return Rejected{fmt::format(
            "line {}: spaces between a backslash and the end of its line: remove them", line)};
    }
    // Compilers differ on whether it ends a line; a reader of this text must not.
    if (text[i] == '\r' && (i + 1 >= text.size() || text[i + 1] != '\n'))
      return Rejected{fmt::format("line {}: a carriage return without a line feed", line)};
    const bool ends = text[i] == '\n';
    spliced.push_back(text[i] == '\r' ? ' ' : text[i]);
    lines.push_back(line);
    if (ends) ++line;
  }

  std::vector<bool> is_code(spliced.size());
  bool has_raw_string = false;
  size_t last_long_comment = 0;  // Where the last comment of several lines stands in `out.code`.
  const auto put = [&](char c, size_t at) {
    is_code[at] = true;
    out.code.push_back(c);
    out.line.push_back(lines[at]);
  };
  size_t i = 0;
  const size_t n = spliced.size();
  while (i < n) {
    const char c = spliced[i];
    if (c == '/' && i + 1 < n && spliced[i + 1] == '/') {
      while (i < n && spliced[i] != '\n') ++i;
      continue;
    }
    if (c == '/' && i + 1 < n && spliced[i + 1] == '*') {
      const size_t end = spliced.find("*/", i + 2);
      // A directive continues after a comment of several lines.
      const size_t stop = end == std::string::npos ? n : end + 2;
      if (lines[stop - 1] != lines[i]) last_long_comment = out.code.size();
      put(' ', i);
      i = stop;
      continue;
    }
    // After code and a comment of several lines, NVRTC sees a directive here and g++ does not.
    if (StartsWithHash(std::string_view(spliced).substr(i))) {
      const size_t last = out.code.find_last_not_of(" \t\v\f");
      if (last != std::string::npos && out.code[last] != '\n' && last < last_long_comment)
        return Rejected{fmt::format(
            "line {}: # follows a comment of several lines: start a new line before it", lines[i])};
    }
    if (c == '"' || c == '\'') {
      const size_t open = out.code.size();
      put(c, i++);
      std::string literal;
      while (i < n && spliced[i] != c && spliced[i] != '\n') {
        if (spliced[i] == '\\' && i + 1 < n && spliced[i + 1] != '\n')
          literal.push_back(spliced[i++]);
        literal.push_back(spliced[i++]);
      }
      if (i < n && spliced[i] == c) put(c, i++);
      if (c == '"') out.literals.emplace(open, literal);
      continue;
    }
    const bool point = c == '.' && i + 1 < n && IsDigit(spliced[i + 1]);
    if (IsIdentifierCharacter(c) || point) {
      const auto word = Word(std::string_view(spliced).substr(i));
      if (!word)
        return Rejected{
            fmt::format("line {}: a quote in a number that separates no digits", lines[i])};
      const bool after_literal = out.code.ends_with('"') || out.code.ends_with('\'');
      const int first_line = lines[i];
      for (const char letter : *word) put(letter == '\'' ? ' ' : letter, i++);
      if (!IsRawStringPrefix(*word) || spliced[i] != '"') continue;
      const auto reject = [&](std::string_view why) {
        return Rejected{fmt::format("line {}: a raw string {}", first_line, why)};
      };
      const auto raw = ReadRawString(std::string_view(spliced).substr(i));
      if (!raw) return reject("needs a delimiter of at most 16 letters or digits, and an end");
      if (after_literal) return reject("must not touch the literal before it: add a space");
      const auto newlines = std::ranges::count(raw->content, '\n');
      if (lines[i + raw->size - 1] - first_line != newlines)
        return reject("must not have a backslash at the end of a line");
      if (newlines > 0 && EndsInDirective(out.code))
        return reject("in a directive must end on its line");
      has_raw_string = true;
      out.literals.emplace(out.code.size(), raw->content);
      put('"', i);
      i += raw->size;
      put('"', i - 1);
      continue;
    }
    // Compilers differ on what may belong to a name, and a backslash could begin such a character.
    if (c == '$' || c == '\\' || static_cast<unsigned char>(c) >= 0x80)
      return Rejected{fmt::format("line {}: {} outside of comments and literals", lines[i],
                                  c == '$'    ? "a dollar sign"
                                  : c == '\\' ? "a backslash"
                                              : "a non-ASCII character")};
    put(c, i++);
  }
  if (const auto hash = has_raw_string ? FindHiddenDirective(spliced, is_code) : std::nullopt)
    return Rejected{
        fmt::format("line {}: in a source with a raw string, # must not follow */ or start a line "
                    "of a comment or literal",
                    lines[*hash])};
  return out;
}

std::vector<Directive> Directives(const StrippedText& stripped) {
  std::vector<Directive> found;
  const std::string& code = stripped.code;
  size_t start = 0;
  while (start < code.size()) {
    size_t end = code.find('\n', start);
    if (end == std::string::npos) end = code.size();
    size_t at = code.find_first_not_of(" \t\v\f", start);
    if (at < end) {
      const bool hash = code[at] == '#';
      const bool digraph = code.compare(at, 2, "%:") == 0;
      if (hash || digraph) {
        Directive directive;
        directive.line = stripped.line[at];
        at += hash ? 1 : 2;
        while (at < end && std::isspace(static_cast<unsigned char>(code[at]))) ++at;
        while (at < end && IsIdentifierCharacter(code[at])) directive.name.push_back(code[at++]);
        directive.rest = code.substr(at, end - at);
        // The name inside quotes was set apart.
        const size_t quote = directive.name == "include" ? code.find('"', at) : end;
        if (quote < end) {
          const auto literal = stripped.literals.find(quote);
          if (literal != stripped.literals.end())
            directive.rest = code.substr(at, quote - at) + '"' + literal->second +
                             code.substr(quote + 1, end - quote - 1);
        }
        found.push_back(directive);
      }
    }
    start = end + 1;
  }
  return found;
}

std::optional<int> FindToken(const StrippedText& stripped, std::string_view token) {
  const bool word = IsIdentifierCharacter(token.front());
  for (size_t at = stripped.code.find(token); at != std::string::npos;
       at = stripped.code.find(token, at + 1)) {
    const size_t end = at + token.size();
    const bool whole =
        !word || ((at == 0 || !IsIdentifierCharacter(stripped.code[at - 1])) &&
                  (end >= stripped.code.size() || !IsIdentifierCharacter(stripped.code[end])));
    if (whole) return stripped.line[at];
  }
  return std::nullopt;
}

const std::vector<std::string>& StandardHeaders() {
  static const std::vector<std::string> headers = {
#define WARPSMITH_HEADER(name) name,
#include "common/base/text.h"
#include "devices/device/standard_headers.inc"
#undef WARPSMITH_HEADER
  };
  return headers;
}

}  // namespace warpsmith
