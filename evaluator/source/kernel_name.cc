#include "evaluator/source/kernel_name.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/candidates/lexer.h"

namespace warpsmith {
namespace {

bool MayAppearInKernelName(const SourceToken& token) {
  if (token.is_word())
    return !token.text.starts_with("warpsmith") && !token.text.starts_with("WARPSMITH") &&
           !token.Is("lambda") && !token.Is("_Pragma");
  return token.kind == TokenKind::kNumber || token.Is("::") ||
         (token.kind == TokenKind::kPunctuator && token.text.size() == 1 &&
          std::string_view("<>,()*&-{}[]").find(token.text) != std::string_view::npos);
}

// The demangler writes a function as a template argument with its signature, as in
// `&(float twice<float>(float))`. This function leaves only the `&` and the function's name.
Tokens WithoutSignatures(const Tokens& tokens) {
  Tokens out;
  for (size_t at = 0; at < tokens.size(); ++at) {
    out.push_back(tokens[at]);
    if (!tokens[at].Is("&") || at + 1 == tokens.size() || !tokens[at + 1].Is("(")) continue;
    const size_t kept = out.size();
    int angles = 0;
    for (at += 2; at < tokens.size() && (angles > 0 || !tokens[at].Is("(")); ++at) {
      if (angles == 0 && tokens[at].after_space) out.resize(kept);  // That was the return type.
      angles += tokens[at].Is("<") ? 1 : tokens[at].Is(">") ? -1 : 0;
      out.push_back(tokens[at]);
      out[kept].after_space = false;
    }
    for (int open = 1; at < tokens.size(); ++at) {
      open += tokens[at].Is("(") ? 1 : tokens[at].Is(")") ? -1 : 0;
      if (open == 0) break;
    }
  }
  return out;
}

bool IsFixedWidthLong(const Tokens& tokens, size_t at, const KernelNameContext& context) {
  if (at == 0 || !tokens[at].Is("long") || tokens[at - 1].Is("long")) return false;
  if (at + 1 < tokens.size() && (tokens[at + 1].Is("long") || tokens[at + 1].Is("double")))
    return false;
  return tokens[at - 1].Is("unsigned") ? context.unsigned_long_is_uint64 : context.long_is_int64;
}

}  // namespace

std::string OverloadName(std::string_view name, int overload) {
  return fmt::format("{}_overload{}", name, overload);
}

std::optional<std::string> DeviceKernelName(std::string_view demangled,
                                            const KernelNameContext& context) {
  TokenStore store;
  const Tokens tokens = WithoutSignatures(Lex(demangled, store));
  if (tokens.empty() || !std::ranges::all_of(tokens, MayAppearInKernelName)) return std::nullopt;
  const auto arguments = std::ranges::find_if(tokens, [](const auto& t) { return t.Is("<"); });
  const size_t own_name = static_cast<size_t>(arguments - tokens.begin()) - 1;
  std::string name;
  for (size_t at = 0; at < tokens.size(); ++at) {
    const SourceToken& token = tokens[at];
    if (at > 0 && token.Is("::") && tokens[at - 1].Is(")")) return std::nullopt;  // A local type.
    if (token.after_space && at > 0) name += ' ';
    const bool unqualified = at == 0 || !tokens[at - 1].Is("::");
    if (unqualified && context.own_names != nullptr && context.own_names->contains(token.text))
      name += context.prefix;
    if (at == own_name && context.overload != 0)
      name += OverloadName(token.text, context.overload);
    else
      name += IsFixedWidthLong(tokens, at, context) ? "long long" : token.text;
  }
  return name;
}

}  // namespace warpsmith
