#include "evaluator/source/launches.h"

#include <optional>

namespace warpsmith {
namespace {

// This limit on the tokens of a kernel's name or configuration keeps the searches linear.
constexpr size_t kMaxLaunchTokens = 1024;

bool OpensGroup(const SourceToken& token) {
  return token.Is("(") || token.Is("[") || token.Is("{");
}
bool ClosesGroup(const SourceToken& token) {
  return token.Is(")") || token.Is("]") || token.Is("}");
}

bool IsOperandWord(const SourceToken& token) {
  for (const std::string_view keyword :
       {"if", "else", "for", "while", "do", "return", "switch", "constexpr"})
    if (token.Is(keyword)) return false;
  return token.is_word();
}

// Returns the start of the brackets or template arguments that end at `last`.
std::optional<size_t> GroupStart(const Tokens& tokens, size_t last, size_t lowest) {
  int brackets = 0;
  int angles = 0;
  for (size_t at = last + 1; at-- > lowest;) {
    brackets += ClosesGroup(tokens[at]) ? 1 : OpensGroup(tokens[at]) ? -1 : 0;
    if (brackets < 0 || tokens[at].Is(";")) break;
    if (brackets == 0 && tokens[at].Is(">")) ++angles;
    if (brackets == 0 && tokens[at].Is("<")) {
      if (at > lowest && tokens[at - 1].Is("<"))
        --at;  // This is a shift.
      else
        --angles;
    }
    if (brackets == 0 && angles == 0) return at;
  }
  return std::nullopt;
}

// Returns the start of the expression at the end of `tokens` that names a kernel, such as
// `ns::scale<T>`, `(*pointer)` or `table[i]`.
std::optional<size_t> KernelStart(const Tokens& tokens) {
  const size_t lowest = tokens.size() - std::min(tokens.size(), kMaxLaunchTokens);
  std::optional<size_t> start;
  for (size_t at = tokens.size(); at > lowest;) {
    const SourceToken& last = tokens[at - 1];
    if (last.Is(")") || last.Is("]") || last.Is(">")) {
      const auto group = GroupStart(tokens, at - 1, lowest);
      if (!group) return start;
      const bool control = last.Is(")") && *group > 0 && tokens[*group - 1].is_word() &&
                           !IsOperandWord(tokens[*group - 1]);
      if (control && start) return start;  // This is the condition of an `if` or a loop.
      start = at = *group;
      continue;
    }
    if (!IsOperandWord(last)) return start;
    start = --at;
    if (at > lowest && tokens[at - 1].Is("template")) --at;
    if (at == lowest ||
        !(tokens[at - 1].Is("::") || tokens[at - 1].Is(".") || tokens[at - 1].Is("->")))
      return start;
    start = --at;
  }
  return start;
}

// Returns the position of the `>>>` that follows the configuration at `begin`.
std::optional<size_t> ConfigurationEnd(std::span<const SourceToken> tokens, size_t begin) {
  int depth = 0;
  for (size_t at = begin; at + 3 < tokens.size() && at - begin < kMaxLaunchTokens; ++at) {
    depth += OpensGroup(tokens[at]) ? 1 : ClosesGroup(tokens[at]) ? -1 : 0;
    if (depth < 0 || (depth == 0 && tokens[at].Is(";"))) break;
    if (depth == 0 && tokens[at].Is(">") && tokens[at + 1].Is(">") && tokens[at + 2].Is(">") &&
        tokens[at + 3].Is("("))
      return at;
  }
  return std::nullopt;
}

}  // namespace

bool StartsLaunch(std::span<const SourceToken> tokens, size_t at) {
  return at > 0 && at + 2 < tokens.size() && tokens[at].Is("<") && tokens[at + 1].Is("<") &&
         tokens[at + 2].Is("<") && !tokens[at - 1].Is("operator");
}

void AppendGenerated(std::initializer_list<std::string_view> texts, const SourceToken& place,
                     Tokens& out) {
  SourceToken token = place;
  token.from_macro = true;
  for (const std::string_view text : texts) {
    token.text = text;
    token.kind = IsWordCharacter(text.front()) ? TokenKind::kWord : TokenKind::kPunctuator;
    out.push_back(token);
  }
}

Result<Tokens> RewriteLaunches(std::span<const SourceToken> tokens, const SourceFiles& files) {
  Tokens out;
  int depth = 0;
  std::vector<int> open_launches;  // Each is the depth at which a launch's arguments end.
  for (size_t at = 0; at < tokens.size(); ++at) {
    if (!StartsLaunch(tokens, at)) {
      out.push_back(tokens[at]);
      depth += OpensGroup(tokens[at]) ? 1 : ClosesGroup(tokens[at]) ? -1 : 0;
      if (!tokens[at].Is(")") || open_launches.empty() || open_launches.back() != depth) continue;
      open_launches.pop_back();
      AppendGenerated({")"}, tokens[at], out);
      continue;
    }
    const auto start = KernelStart(out);
    const auto end = ConfigurationEnd(tokens, at + 3);
    if (!start || !end)
      return files.SyntaxError(tokens[at].line,
                               "a launch must have the form kernel<<<grid, block>>>(arguments)");
    const SourceToken place = out[*start];
    Tokens prefix;
    AppendGenerated({"(", "WARPSMITH_LAUNCH", "("}, place, prefix);
    prefix.front().from_macro = place.from_macro;
    for (SourceToken token : tokens.subspan(at + 3, *end - at - 3)) {
      token.line = place.line;
      token.from_macro = true;
      prefix.push_back(token);
    }
    AppendGenerated({")"}, place, prefix);
    out.insert(out.begin() + static_cast<ptrdiff_t>(*start), prefix.begin(), prefix.end());
    open_launches.push_back(depth);
    at = *end + 2;
  }
  return out;
}

}  // namespace warpsmith
