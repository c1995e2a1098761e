#include "evaluator/source/reachability.h"

#include <unordered_map>

namespace warpsmith {
namespace {

template <typename Visit>
void ForEachWord(std::string_view text, const Visit& visit) {
  for (size_t at = 0, end = 0; at < text.size(); at = ++end) {
    while (end < text.size() && IsWordCharacter(text[end])) ++end;
    if (end > at) visit(text.substr(at, end - at));
  }
}

class ReachabilityWalk {
 public:
  explicit ReachabilityWalk(const std::vector<Fragment>& fragments)
      : fragments_(fragments), kept_(fragments.size()) {
    for (size_t i = 0; i < fragments.size(); ++i) {
      if (fragments[i].always_kept) Keep(i);
      for (const std::string_view name : fragments[i].names)
        (fragments[i].ignores_calls ? by_value_use_ : by_any_use_)[name].push_back(i);
    }
  }

  std::vector<bool> From(const std::set<std::string_view>& roots) {
    for (const std::string_view root : roots) Use(root, false);
    while (!pending_.empty()) {
      const Tokens& tokens = fragments_[pending_.back()].tokens;
      pending_.pop_back();
      for (size_t at = 0; at < tokens.size(); ++at) {
        if (tokens[at].kind == TokenKind::kPragma)
          ForEachWord(tokens[at].text, [&](std::string_view word) { Use(word, false); });
        if (tokens[at].is_word() && (at == 0 || !tokens[at - 1].Is(".")))
          Use(tokens[at].text, at + 1 < tokens.size() && tokens[at + 1].Is("("));
      }
    }
    return kept_;
  }

 private:
  using Index = std::unordered_map<std::string_view, std::vector<size_t>>;

  void Keep(size_t fragment) {
    if (!kept_[fragment]) pending_.push_back(fragment);
    kept_[fragment] = true;
  }

  void KeepNamed(Index& index, std::string_view name) {
    if (const auto node = index.extract(name))
      for (const size_t fragment : node.mapped()) Keep(fragment);
  }

  void Use(std::string_view name, bool call) {
    KeepNamed(by_any_use_, name);
    if (!call) KeepNamed(by_value_use_, name);
  }

  const std::vector<Fragment>& fragments_;
  std::vector<bool> kept_;
  std::vector<size_t> pending_;
  Index by_any_use_;
  Index by_value_use_;
};

}  // namespace

std::vector<Fragment> KeepReachable(std::vector<Fragment> fragments,
                                    const std::set<std::string_view>& roots) {
  const std::vector<bool> kept = ReachabilityWalk(fragments).From(roots);
  std::vector<Fragment> reachable;
  for (size_t i = 0; i < fragments.size(); ++i)
    if (kept[i]) reachable.push_back(std::move(fragments[i]));
  return reachable;
}

bool IsUsedImplicitly(const Declaration& declaration) {
  const std::string_view scope = declaration.scope;
  if (scope.starts_with("cute::") || scope.starts_with("cutlass::") || scope.starts_with("cub::"))
    return true;
  if (declaration.kind != DeclarationKind::kFunction) return declaration.is_specialization;
  const std::string_view name = declaration.names[0];
  // The operator of a class is kept with its class.
  return declaration.names.size() == 1 && !declaration.global &&
         (declaration.is_operator || name == "begin" || name == "end");
}

void CollectWords(std::span<const SourceToken> tokens, std::set<std::string_view>& words) {
  for (const SourceToken& token : tokens) {
    if (token.is_word()) words.insert(token.text);
    if (token.kind == TokenKind::kPragma)
      ForEachWord(token.text, [&](std::string_view word) { words.insert(word); });
  }
}

}  // namespace warpsmith
