#include "common/model/candidates/renamed_copy.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "common/model/candidates/same_kernel.h"

namespace warpsmith {
namespace {

using Lexemes = std::vector<std::string_view>;

// These words neither name a type for the next word, nor are they declared.
constexpr auto kStatementWords = std::to_array<std::string_view>(
    {"and", "assert", "case", "else", "from", "if", "elif", "import", "in", "is", "not", "or",
     "pragma", "return", "sizeof", "while"});
constexpr auto kBuiltInTypes =
    std::to_array<std::string_view>({"auto", "bool", "char", "const", "double", "float", "half",
                                     "int", "long", "short", "unsigned"});

bool IsNameLexeme(std::string_view lexeme) {
  return !lexeme.empty() && IsWordCharacter(lexeme[0]) &&
         std::isdigit(static_cast<unsigned char>(lexeme[0])) == 0 &&
         std::ranges::count(kStatementWords, lexeme) == 0;
}

// A line break keeps the indentation that follows it.
Lexemes SplitIntoLexemes(std::string_view text) {
  Lexemes lexemes;
  while (!text.empty()) {
    size_t length = 1;
    if (text[0] == '\n') length = text.find_first_not_of(" \t", 1);
    if (IsWordCharacter(text[0]))
      length = static_cast<size_t>(std::ranges::find_if_not(text, IsWordCharacter) - text.begin());
    if (text[0] != ' ') lexemes.push_back(text.substr(0, length));
    text.remove_prefix(std::min(length, text.size()));
  }
  return lexemes;
}

// Replaces each declared name by the number of its latest declaration.
class NameNumbering {
 public:
  explicit NameNumbering(std::string_view text) : lexemes_(SplitIntoLexemes(text)) {}

  std::vector<std::string> Run() {
    std::vector<std::string> numbered;
    for (size_t at = 0; at < lexemes_.size(); ++at) {
      Follow(at);
      if (Declares(at)) numbers_[lexemes_[at]] = "$" + std::to_string(at);
      const auto known = numbers_.find(lexemes_[at]);
      const bool is_member = Before(at) == "." && (known == numbers_.end() || At(at + 1) != "(");
      numbered.emplace_back(known == numbers_.end() || is_member ? lexemes_[at] : known->second);
    }
    // A launch plan names its kernels before the source declares them.
    for (size_t at = 2; at < lexemes_.size(); ++at)
      if (const auto known = numbers_.find(numbered[at]);
          known != numbers_.end() && lexemes_[at - 2] == "kernel" && lexemes_[at - 1] == ":")
        numbered[at] = known->second;
    return numbered;
  }

 private:
  [[nodiscard]] std::string_view At(size_t at) const {
    return at < lexemes_.size() ? lexemes_[at] : std::string_view();
  }
  [[nodiscard]] std::string_view Before(size_t at) const { return at > 0 ? At(at - 1) : "\n"; }

  // Tracks the parameters of a Python function, and the launch plan, which declares nothing.
  void Follow(size_t at) {
    if (At(at) == "def") in_parameters_ = true;
    if (At(at) == ")") in_parameters_ = false;
    if (At(at) == "*" && Before(at) == "/") in_plan_ = true;
    if (At(at) == "/" && Before(at) == "*") in_plan_ = false;
  }

  [[nodiscard]] bool IsType(size_t at) const {
    return IsNameLexeme(At(at)) && Before(at) != "." && !numbers_.contains(At(at));
  }

  // Returns whether the name is among the targets that begin a Python assignment.
  [[nodiscard]] bool IsAssignedInPython(size_t at) const {
    constexpr size_t kMostTargets = 16;
    size_t first = at, last = at;
    while (at - first < 2 * kMostTargets && Before(first) == "," && first >= 2) first -= 2;
    while (last - at < 2 * kMostTargets && At(last + 1) == ",") last += 2;
    return Before(first).starts_with('\n') && At(last + 1) == "=" && At(last + 2) != "=" &&
           Before(first - std::min<size_t>(first, 1)) != "," &&
           Before(first - std::min<size_t>(first, 1)) != "(";
  }

  [[nodiscard]] bool Declares(size_t at) const {
    const std::string_view name = At(at), before = Before(at), after = At(at + 1);
    // These keywords of Python are common names in CUDA.
    const bool is_name = IsNameLexeme(name) || name == "in" || name == "from";
    if (in_plan_ || !is_name || std::ranges::count(kBuiltInTypes, name) > 0) return false;
    if (before == "define" || before == "for" || before == "typename") return true;
    if (in_parameters_ && (before == "(" || before == "," || before.starts_with('\n'))) return true;
    if (IsAssignedInPython(at)) return true;
    const bool ends_declarator =
        after.size() == 1 && std::string_view("=,;)[>").find(after) != std::string_view::npos;
    if (at > 0 && IsType(at - 1)) return ends_declarator || after == "(" || after == "{";
    return ends_declarator && at > 1 && (before == "*" || before == "&") && IsType(at - 2);
  }

  const Lexemes lexemes_;
  std::map<std::string_view, std::string> numbers_;
  bool in_parameters_ = false;
  bool in_plan_ = false;
};

}  // namespace

bool IsCopyOfKernel(std::string_view a, std::string_view b) {
  const std::string one = SignificantText(a, " "), other = SignificantText(b, " ");
  return NameNumbering(one).Run() == NameNumbering(other).Run();
}

}  // namespace warpsmith
