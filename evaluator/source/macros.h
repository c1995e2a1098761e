// Defines and expands preprocessor macros. Pure.
#pragma once

#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "evaluator/source/source_files.h"

namespace warpsmith {

// Macros and includes can grow a source exponentially, so all work on one candidate is charged to
// one budget. A token costs one unit, and one more for every eight characters.
class ExpansionBudget {
 public:
  // Returns false once the budget is spent.
  [[nodiscard]] bool Charge(const SourceToken& token) {
    left_ -= 1 + static_cast<int64_t>(token.text.size() / 8);
    return left_ >= 0;
  }

  static constexpr std::string_view kSpent = "macros and includes make the source too large";

 private:
  int64_t left_ = 3'000'000;
};

class MacroTable {
 public:
  MacroTable(const SourceFiles& files, TokenStore& store, ExpansionBudget& budget)
      : files_(files), store_(store), budget_(budget) {}

  // `definition` holds the tokens after `#define`.
  [[nodiscard]] Status Define(std::span<const SourceToken> definition, int line);
  void Undefine(std::string_view name) { macros_.erase(name); }
  bool IsDefined(std::string_view name) const { return macros_.contains(name); }

  // Tokens from a macro's body get the line of its use. Arguments keep their own lines.
  [[nodiscard]] Result<Tokens> Expand(std::span<const SourceToken> input, int depth = 0);

 private:
  struct Definition {
    bool takes_arguments = false;
    bool variadic = false;
    std::unordered_map<std::string_view, size_t> parameters;
    Tokens body;
    bool expanding = false;
  };
  class Input;
  class Substitution;

  Result<std::vector<Tokens>> ReadArguments(const SourceToken& name, const Definition& macro,
                                            Input& input);
  Definition* Lookup(SourceToken& token);
  void ExpandBuiltin(SourceToken& token);

  const SourceFiles& files_;
  TokenStore& store_;
  ExpansionBudget& budget_;
  std::unordered_map<std::string_view, Definition> macros_;
  int counter_ = 0;
};

// Returns the tokens on one line, with a space wherever the source has white space.
std::string SpellTokens(std::span<const SourceToken> tokens);

}  // namespace warpsmith
