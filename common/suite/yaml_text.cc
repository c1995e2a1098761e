#include "common/suite/yaml_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace warpsmith {
namespace {

struct InvisibleSpace {
  std::string_view bytes;
  const char* code_point;
  const char* name;
};

constexpr std::array<InvisibleSpace, 10> kInvisibleSpaces{{
    {"\u00a0", "U+00A0", "a no-break space"},
    {"\u2002", "U+2002", "an en space"},
    {"\u2003", "U+2003", "an em space"},
    {"\u2007", "U+2007", "a figure space"},
    {"\u2009", "U+2009", "a thin space"},
    {"\u200b", "U+200B", "a zero-width space"},
    {"\u202f", "U+202F", "a narrow no-break space"},
    {"\u2060", "U+2060", "a word joiner"},
    {"\u3000", "U+3000", "an ideographic space"},
    {"\ufeff", "U+FEFF", "a byte-order mark"},
}};

// Returns the invisible space with which `text` begins, or null.
const InvisibleSpace* LeadingInvisibleSpace(std::string_view text) {
  if (text.empty() || static_cast<unsigned char>(text[0]) < 0x80) return nullptr;
  for (const InvisibleSpace& space : kInvisibleSpaces)
    if (text.starts_with(space.bytes)) return &space;
  return nullptr;
}

bool IsOneOfChars(char c, std::string_view chars) {
  return chars.find(c) != std::string_view::npos;
}

// Returns the line without its comment and trailing blanks, and with "x" for quoted text.
std::string YamlSyntaxOf(std::string_view line) {
  std::string syntax;
  char quote = 0;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    const char before = i == 0 ? ' ' : line[i - 1];
    if (quote == 0 && c == '#' && IsOneOfChars(before, " \t")) break;
    syntax += quote == 0 ? c : 'x';
    if (quote == 0 && IsOneOfChars(c, "\"'") && IsOneOfChars(before, " \t[{,:"))
      quote = c;
    else if (c == quote && (c == '\'' || before != '\\'))
      quote = 0;
  }
  syntax.erase(syntax.find_last_not_of(" \t") + 1);
  return syntax;
}

bool OpensBlockScalar(std::string_view syntax) {
  const size_t mark = syntax.find_last_not_of("+-123456789");
  return mark != std::string_view::npos && mark > 0 && IsOneOfChars(syntax[mark], "|>") &&
         IsOneOfChars(syntax[mark - 1], " \t");
}

// Returns the index of the first invisible space that is not between two words, or npos.
size_t FindMisplacedSpace(std::string_view syntax) {
  for (size_t i = 0; i < syntax.size(); ++i) {
    const InvisibleSpace* space = LeadingInvisibleSpace(syntax.substr(i));
    if (space == nullptr) continue;
    const size_t after = i + space->bytes.size();
    if (i == 0 || after == syntax.size() || IsOneOfChars(syntax[i - 1], " :-,[{") ||
        IsOneOfChars(syntax[after], " :,]}#") ||
        LeadingInvisibleSpace(syntax.substr(after)) != nullptr)
      return i;
  }
  return std::string_view::npos;
}

std::optional<YamlProblem> PastingMistakeOfLine(std::string_view syntax, int line, bool is_json) {
  const auto at = [&](size_t index, std::string text) {
    return YamlProblem{{line, static_cast<int>(index) + 1}, std::move(text), std::nullopt};
  };
  if (syntax.empty()) return std::nullopt;
  const size_t indent = syntax.find_first_not_of(' ');
  const std::string_view content = syntax.substr(indent);
  if (content.starts_with("```") || content.starts_with("~~~"))
    return at(indent, "a Markdown code fence; keep only the lines between the fences");
  if (content.starts_with('\t') && !is_json)
    return at(indent, "a tab in the indentation, which YAML does not allow; indent with spaces");
  const size_t index = FindMisplacedSpace(syntax);
  if (index == std::string_view::npos) return std::nullopt;
  const InvisibleSpace& space = *LeadingInvisibleSpace(syntax.substr(index));
  return at(index, fmt::format("{} ({}), which YAML does not treat as a space; replace each one in "
                               "the file with an ordinary space, or remove it",
                               space.name, space.code_point));
}

}  // namespace

std::optional<YamlProblem> FindPastingMistake(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t\n");
  const bool is_json = first != std::string_view::npos && text[first] == '{';
  // While a block scalar is open, this is the column of its key. Deeper lines are its content.
  size_t block_key_column = std::string_view::npos;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const size_t indent = line.find_first_not_of(' ');
    if (indent == std::string_view::npos || indent > block_key_column) continue;
    const std::string syntax = YamlSyntaxOf(line);
    if (auto mistake = PastingMistakeOfLine(syntax, number, is_json)) return mistake;
    block_key_column =
        OpensBlockScalar(syntax) ? syntax.find_first_not_of(" -") : std::string_view::npos;
  }
  return std::nullopt;
}

std::string RevealInvisibleSpaces(std::string_view text) {
  std::string revealed;
  while (!text.empty()) {
    const InvisibleSpace* space = LeadingInvisibleSpace(text);
    revealed += space == nullptr ? std::string(1, text[0]) : fmt::format("<{}>", space->code_point);
    text.remove_prefix(space == nullptr ? 1 : space->bytes.size());
  }
  return revealed;
}

}  // namespace warpsmith
