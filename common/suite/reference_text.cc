#include "common/suite/reference_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <set>

#include "common/suite/expression.h"

namespace warpsmith {
namespace {

// Returns the text without its comments, and with `0` in place of each string literal.
std::string PythonCodeOf(std::string_view text) {
  std::string code;
  for (size_t at = 0; at < text.size();) {
    const char c = text[at];
    if (c == '#') {
      at = text.find('\n', at);
    } else if (c == '"' || c == '\'') {
      const std::string quote(text.substr(at).starts_with(std::string(3, c)) ? 3 : 1, c);
      for (at += quote.size(); at < text.size() && !text.substr(at).starts_with(quote); ++at)
        if (text[at] == '\\') ++at;
      at += quote.size();
      code += '0';
    } else {
      code += text[at++];
    }
  }
  return code;
}

bool HasTopLevelStatement(std::string_view code) {
  std::optional<size_t> margin;
  int depth = 0;
  while (!code.empty()) {
    const std::string_view line = code.substr(0, code.find('\n'));
    code.remove_prefix(std::min(code.size(), line.size() + 1));
    if (const size_t indent = line.find_first_not_of(" \t\r");
        depth == 0 && indent != std::string_view::npos) {
      if (!margin) margin = indent;
      const std::string_view statement = line.substr(indent);
      if (indent <= *margin && !statement.starts_with("def ") && !statement.starts_with("def\t"))
        return true;
    }
    for (const char c : line) {
      if (c == '(' || c == '[' || c == '{') ++depth;
      if (c == ')' || c == ']' || c == '}') --depth;
    }
  }
  return false;
}

// Returns each dotted name, such as `torch.fft.fft`, split at its dots.
std::vector<std::vector<std::string>> DottedNamesOf(std::string_view code) {
  std::vector<std::vector<std::string>> names;
  bool inside = false;
  for (const char c : code) {
    const bool belongs = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '.';
    if (belongs && !inside) names.emplace_back(1);
    if (c == '.')
      names.back().emplace_back();
    else if (belongs)
      names.back().back() += c;
    inside = belongs;
  }
  return names;
}

}  // namespace

bool IsPythonReference(std::string_view text) {
  static const std::set<std::string> modules{"F", "math", "nn"};
  static const std::set<std::string> python_members_of_torch{
      "autograd", "e",   "fft", "finfo", "func", "iinfo",  "inf",
      "linalg",   "nan", "nn",  "ops",   "pi",   "special"};
  const std::string code = PythonCodeOf(text);
  if (HasTopLevelStatement(code)) return true;
  const auto names = DottedNamesOf(code);
  return std::ranges::any_of(names, [&](const std::vector<std::string>& name) {
    if (name.size() == 1) return name[0] == "import" || name[0] == "lambda";
    // A name that also appears without an attribute is a variable, such as a tensor `F`.
    if (modules.contains(name[0]) && std::ranges::count(names, std::vector{name[0]}) == 0)
      return true;
    return name.back() == "backward" ||
           (name[0] == "torch" && python_members_of_torch.contains(name[1]));
  });
}

Result<std::vector<std::string>> ReferenceParameters(std::string_view source) {
  const std::string code = PythonCodeOf(source);
  const std::string_view text = code;
  constexpr std::string_view kHead = "def reference(";
  const size_t head = text.find(kHead);
  if (head == std::string_view::npos)
    return Fail(ErrorCode::kInvalidInput,
                "no `def reference(`; write def reference(x: Tensor) -> Tensor: and its body");
  if (text.find(kHead, head + 1) != std::string_view::npos)
    return Fail(ErrorCode::kInvalidInput, "`def reference(` appears twice; keep one");
  const size_t begin = head + kHead.size();
  size_t end = begin;
  for (int depth = 1; end < text.size(); ++end) {
    if (text[end] == '(' || text[end] == '[') ++depth;
    if ((text[end] == ')' || text[end] == ']') && --depth == 0) break;
  }
  if (end >= text.size())
    return Fail(ErrorCode::kInvalidInput,
                "the parameters of `def reference(` never end; write `)`");

  std::vector<std::string> names;
  auto inside = text.substr(begin, end - begin);
  const size_t last = inside.find_last_not_of(" \t\r\n");
  if (last == std::string_view::npos) return names;
  if (inside[last] == ',') inside = inside.substr(0, last);
  ASSIGN_OR_RETURN(const auto parts, SplitList(inside));
  for (const auto& part : parts) {
    if (part == "*") continue;  // Arguments are bound by name anyway.
    auto name = part.substr(0, part.find_first_of(":= \t\n"));
    if (!IsIdentifier(name))
      return Fail(
          ErrorCode::kInvalidInput,
          fmt::format("`{}` is not a parameter; write a name and its type, as x: Tensor", part));
    names.push_back(std::move(name));
  }
  return names;
}

}  // namespace warpsmith
