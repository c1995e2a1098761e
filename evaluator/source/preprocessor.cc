#include "evaluator/source/preprocessor.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "evaluator/source/condition.h"

namespace warpsmith {
namespace {

using TokenSpan = std::span<const SourceToken>;

constexpr int kMaxIncludeDepth = 64;
constexpr size_t kMaxHeaderUses = 1024;

size_t EndOfLine(TokenSpan tokens, size_t at) {
  for (++at; at < tokens.size() && !tokens[at].starts_line;) ++at;
  return at;
}

// Returns the name between the quotes or angle brackets at the start of `tokens`.
std::optional<std::string> HeaderName(TokenSpan tokens) {
  if (tokens.empty()) return std::nullopt;
  const std::string_view first = tokens[0].text;
  if (tokens[0].kind == TokenKind::kString && first.starts_with('"'))
    return std::string(first.substr(1, first.size() - 2));
  if (!tokens[0].Is("<")) return std::nullopt;
  for (size_t end = 1; end < tokens.size(); ++end)
    if (tokens[end].Is(">")) return SpellTokens(tokens.subspan(1, end - 1));
  return std::nullopt;
}

std::string DescribeStray(const SourceToken& token) {
  if (token.text.starts_with("/*")) return "a comment has no closing `*/`";
  if (token.text.find_first_of("\"'") != std::string_view::npos)
    return "a literal has no closing quote";
  if (token.text[0] < ' ' || token.text[0] > '~')
    return "a non-ASCII or control character stands outside of comments and literals";
  return fmt::format("stray `{}` in the program", token.text);
}

class Preprocessor {
 public:
  Preprocessor(const SourceFiles& files, const PreprocessorOptions& options, TokenStore& store,
               ExpansionBudget& budget)
      : files_(files),
        options_(options),
        store_(store),
        budget_(budget),
        macros_(files, store, budget),
        once_(files.files().size()) {}

  Result<PreprocessedUnit> Run(size_t file) {
    const Tokens predefined = Lex(options_.predefined, store_);
    for (size_t at = 0, end = 0; at < predefined.size(); at = end) {
      end = EndOfLine(predefined, at);
      RETURN_IF_ERROR(macros_.Define(TokenSpan(predefined).subspan(at, end - at), 1));
    }
    RETURN_IF_ERROR(ReadFile(file, 0));
    RETURN_IF_ERROR(Flush());
    return std::move(unit_);
  }

 private:
  struct Branch {
    int line = 0;
    bool active = false;
    bool settled = false;  // No later branch of this #if can be taken.
  };

  Status ReadFile(size_t file, int depth) {
    const TokenSpan tokens = files_.files()[file].tokens;
    std::vector<Branch> branches;
    for (size_t at = 0, end = 0; at < tokens.size(); at = end) {
      end = EndOfLine(tokens, at);
      const TokenSpan line = tokens.subspan(at, end - at);
      for (const SourceToken& token : line)
        if (!budget_.Charge(token)) return files_.Rejection(token.line, ExpansionBudget::kSpent);
      const bool active = branches.empty() || branches.back().active;
      if (!line[0].Is("#")) {
        if (active) pending_.insert(pending_.end(), line.begin(), line.end());
      } else if (line.size() > 1) {
        const SourceToken& name = line[1];
        if (name.text.starts_with("if") || name.text.starts_with("el") || name.Is("endif"))
          RETURN_IF_ERROR(Conditional(name, line.subspan(2), file, branches));
        else if (active)
          RETURN_IF_ERROR(Directive(name, line.subspan(2), file, depth));
      }
    }
    if (!branches.empty()) return files_.SyntaxError(branches.back().line, "#if has no #endif");
    return {};
  }

  Status Conditional(const SourceToken& name, TokenSpan rest, size_t file,
                     std::vector<Branch>& branches) {
    const bool opens = name.text.starts_with("if");
    if (opens) branches.push_back({name.line, false, !branches.empty() && !branches.back().active});
    if (branches.empty())
      return files_.SyntaxError(name.line, fmt::format("#{} has no #if", name.text));
    if (name.Is("endif")) {
      branches.pop_back();
      return {};
    }
    Branch& branch = branches.back();
    const std::string_view test = opens ? name.text : name.text.substr(2);
    if (branch.settled) {
      branch.active = false;
    } else if (name.Is("else")) {
      branch.active = true;
    } else if (test == "if") {
      ASSIGN_OR_RETURN(branch.active, Evaluate(rest, name.line, file));
    } else if ((test == "ifdef" || test == "ifndef") && !rest.empty()) {
      branch.active = IsDefined(rest[0].text) == (test == "ifdef");
    } else {
      return files_.SyntaxError(name.line, fmt::format("#{} is malformed", name.text));
    }
    branch.settled = branch.settled || branch.active;
    return {};
  }

  bool IsDefined(std::string_view name) const {
    return name == "__has_include" || macros_.IsDefined(name);
  }

  // Replaces each `defined` and `__has_include` operator by its value.
  Tokens ReplaceQueries(TokenSpan tokens, size_t file) const {
    Tokens out;
    for (size_t at = 0; at < tokens.size(); ++at) {
      out.push_back(tokens[at]);
      const bool defined = tokens[at].Is("defined");
      if ((!defined && !tokens[at].Is("__has_include")) || at + 1 == tokens.size()) continue;
      size_t begin = ++at;
      size_t end = begin + 1;
      if (tokens[at].Is("(")) {
        while (at < tokens.size() && !tokens[at].Is(")")) ++at;
        ++begin;
        end = at;
      }
      const TokenSpan operand = tokens.subspan(begin, end - begin);
      const auto header = defined ? std::nullopt : HeaderName(operand);
      const bool value = header ? files_.Find(*header, file) || options_.has_header(*header)
                                : defined && !operand.empty() && IsDefined(operand[0].text);
      out.back().kind = TokenKind::kNumber;
      out.back().text = value ? "1" : "0";
    }
    return out;
  }

  Result<bool> Evaluate(TokenSpan condition, int line, size_t file) {
    ASSIGN_OR_RETURN(const Tokens expanded, macros_.Expand(ReplaceQueries(condition, file)));
    const auto value = EvaluateCondition(ReplaceQueries(expanded, file));
    if (!value) return files_.SyntaxError(line, "the condition is not an integer expression");
    return *value;
  }

  Status Directive(const SourceToken& name, TokenSpan rest, size_t file, int depth) {
    if (name.Is("define") || name.Is("undef")) {
      RETURN_IF_ERROR(Flush());
      if (name.Is("define")) return macros_.Define(rest, name.line);
      if (!rest.empty()) macros_.Undefine(rest[0].text);
    } else if (name.Is("include")) {
      return Include(rest, name.line, file, depth);
    } else if (name.Is("pragma")) {
      if (!rest.empty() && rest[0].Is("once")) once_[file] = true;
      return AppendPragma(name, rest, pending_);
    } else if (name.Is("error")) {
      return files_.SyntaxError(name.line, "#error " + SpellTokens(rest));
    } else if (name.Is("include_next") || name.Is("import") || name.Is("embed")) {
      return files_.Rejection(name.line, fmt::format("#{} is not allowed", name.text));
    } else if (!name.Is("warning") && !name.Is("line") && name.kind != TokenKind::kNumber) {
      return files_.SyntaxError(name.line, fmt::format("unknown directive #{}", name.text));
    }
    return {};
  }

  Status Include(TokenSpan rest, int line, size_t file, int depth) {
    auto name = HeaderName(rest);
    if (!name) {
      ASSIGN_OR_RETURN(const Tokens expanded, macros_.Expand(rest));
      name = HeaderName(expanded);
    }
    if (!name) return files_.SyntaxError(line, "#include needs \"name\" or <name>");
    if (const auto own = files_.Find(*name, file)) {
      if (depth == kMaxIncludeDepth)
        return files_.SyntaxError(
            line, fmt::format("includes nest too deeply; at most {} levels are allowed", depth));
      return once_[*own] ? Status() : ReadFile(*own, depth + 1);
    }
    if (unit_.headers.size() == kMaxHeaderUses)
      return files_.Rejection(line, ExpansionBudget::kSpent);
    unit_.headers.push_back({std::move(*name), line});
    unit_.asserts_disabled = unit_.asserts_disabled || macros_.IsDefined("NDEBUG");
    return {};
  }

  // Drops every pragma that does not concern loops, layout or NVIDIA's compiler.
  Status AppendPragma(SourceToken token, TokenSpan words, Tokens& out) {
    if (words.empty()) return {};
    const SourceToken& first = words[0];
    // The host device's compiler knows only its own spelling of `unroll`.
    const bool unrolls =
        first.Is("unroll") || (first.Is("GCC") && words.size() > 1 && words[1].Is("unroll"));
    if (!unrolls && !first.Is("pack") && !first.text.starts_with("nv_")) return {};
    ASSIGN_OR_RETURN(const Tokens rest, macros_.Expand(words.subspan(1)));
    token.kind = TokenKind::kPragma;
    token.column = std::max(0, token.column - 1);
    token.text =
        store_.Keep(std::string(first.text) + (rest.empty() ? "" : " ") + SpellTokens(rest));
    out.push_back(token);
    return {};
  }

  // Expands the text that has been read since the macros last changed.
  Status Flush() {
    ASSIGN_OR_RETURN(const Tokens tokens, macros_.Expand(pending_));
    pending_.clear();
    for (size_t at = 0; at < tokens.size(); ++at) {
      const SourceToken& token = tokens[at];
      if (token.kind == TokenKind::kInvalid || token.Is("#") || token.Is("##"))
        return files_.SyntaxError(token.line, DescribeStray(token));
      if (!token.Is("_Pragma")) {
        unit_.tokens.push_back(token);
        continue;
      }
      const bool plain = at + 3 < tokens.size() && tokens[at + 1].Is("(") && tokens[at + 3].Is(")");
      const auto words = plain ? HeaderName(TokenSpan(tokens).subspan(at + 2, 1)) : std::nullopt;
      if (!words) return files_.SyntaxError(token.line, "_Pragma takes one plain string");
      RETURN_IF_ERROR(AppendPragma(token, Lex(*words, store_, token.line), unit_.tokens));
      at += 3;
    }
    return {};
  }

  const SourceFiles& files_;
  const PreprocessorOptions& options_;
  TokenStore& store_;
  ExpansionBudget& budget_;
  MacroTable macros_;
  std::vector<bool> once_;
  Tokens pending_;
  PreprocessedUnit unit_;
};

bool HasExtension(std::string_view name, std::initializer_list<std::string_view> extensions) {
  return std::ranges::any_of(extensions, [&](std::string_view e) { return name.ends_with(e); });
}

}  // namespace

Result<PreprocessedUnit> Preprocess(const SourceFiles& files, size_t file,
                                    const PreprocessorOptions& options, TokenStore& store,
                                    ExpansionBudget& budget) {
  return Preprocessor(files, options, store, budget).Run(file);
}

std::vector<size_t> TranslationUnits(const SourceFiles& files) {
  std::vector<bool> included(files.files().size());
  for (size_t file = 0; file < included.size(); ++file) {
    const TokenSpan tokens = files.files()[file].tokens;
    for (size_t at = 0, end = 0; at < tokens.size(); at = end) {
      end = EndOfLine(tokens, at);
      if (end - at < 3 || !tokens[at].Is("#") || !tokens[at + 1].Is("include")) continue;
      const auto name = HeaderName(tokens.subspan(at + 2, end - at - 2));
      if (const auto own = name ? files.Find(*name, file) : std::nullopt; own && *own != file)
        included[*own] = true;
    }
  }
  std::vector<size_t> sources;
  std::vector<size_t> others;
  for (size_t file = 0; file < included.size(); ++file) {
    const std::string& name = files.files()[file].name;
    if (included[file] || files.files()[file].tokens.empty()) continue;
    if (HasExtension(name, {".cu", ".cpp", ".cc", ".cxx", ".c"})) sources.push_back(file);
    if (!name.ends_with(".py")) others.push_back(file);
  }
  return sources.empty() ? others : sources;
}

}  // namespace warpsmith
