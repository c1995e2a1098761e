// Finds the declarations of a preprocessed translation unit and their CUDA execution spaces. It
// knows no types, so it decides by keywords and brackets. Pure, and linear in the tokens.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "evaluator/source/source_files.h"

namespace warpsmith {

enum class DeclarationKind {
  kScope,           // This is the start or the end of a namespace.
  kLinkage,         // This is the start or the end of an `extern "C"` block.
  kUsingNamespace,  // Its one name is the first component of the namespace.
  kAlias,           // This is a typedef, a using declaration or a namespace alias.
  kType,            // This is a class or an enumeration, possibly with variables of that type.
  kFunction,
  kVariable,
  kPragma,
  kOther,  // This is a static_assert, an access specifier, or a use of a header's macro.
};

// All positions are indices of tokens. A position that does not apply is 0.
struct Declaration {
  DeclarationKind kind = DeclarationKind::kOther;
  size_t begin = 0;
  size_t end = 0;
  // The names that it declares. A function has its own name first, and then the class or namespace
  // that qualifies it.
  std::vector<std::string_view> names;
  std::string_view scope;  // These are its named namespaces, as in "a::b::".

  size_t name = 0;        // This is a function's name.
  size_t parameters = 0;  // This is the `(` of a function's parameters.
  size_t body = 0;        // This is the `{` of a function or class.
  std::vector<Declaration> members;

  bool global = false;
  bool device = false;  // It is __device__, __constant__ or __managed__.
  bool shared = false;
  bool host = false;  // It is explicitly __host__.
  bool is_const = false;
  bool is_constexpr = false;
  bool is_extern = false;
  bool is_virtual = false;
  bool is_operator = false;
  bool is_template = false;
  bool is_specialization = false;
  bool is_instantiation = false;  // This is an explicit instantiation.
  bool is_defaulted = false;      // The function is defaulted or deleted.
};

struct ParsedUnit {
  Tokens tokens;
  std::vector<size_t> partner;  // Each round, square or curly bracket has its partner's position.
  std::vector<Declaration> declarations;  // Namespaces are flattened, and classes are nested.
};

// Fails with a syntax error if brackets do not match or scopes nest too deeply.
[[nodiscard]] Result<ParsedUnit> ParseDeclarations(Tokens tokens, const SourceFiles& files,
                                                   TokenStore& store);

struct FunctionParameter {
  std::string_view name;     // It is empty if the parameter has none.
  size_t name_position = 0;  // A missing name would stand before this token.
  bool pack = false;
  bool pointer = false;
};

std::vector<FunctionParameter> ParametersOf(const ParsedUnit& unit, const Declaration& function);

}  // namespace warpsmith
