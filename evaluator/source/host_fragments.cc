#include "evaluator/source/host_fragments.h"

#include <fmt/format.h>

#include "evaluator/source/launches.h"

namespace warpsmith {
namespace {

bool IsDeviceOnlyFunction(const Declaration& found) {
  return found.kind == DeclarationKind::kFunction && found.device && !found.host && !found.global &&
         !found.is_constexpr;
}

// Turns the declarations of one unit into the tokens that the host compiler would see.
class HostRenderer {
 public:
  HostRenderer(const ParsedUnit& unit, TokenStore& store)
      : unit_(unit), store_(store), overloads_(NumberOverloadedKernels(unit)) {}

  void Render(const Declaration& found, Tokens& out) const {
    if (found.body == 0) return Copy(found.begin, found.end, out);
    if (found.kind == DeclarationKind::kFunction) {
      if (found.global) return RenderStub(found, out);
      if (!IsDeviceOnlyFunction(found)) return Copy(found.begin, found.end, out);
      Copy(found.begin, found.body + 1, out);
      return AppendGenerated({"__builtin_unreachable", "(", ")", ";", "}"}, out.back(), out);
    }
    Copy(found.begin, found.body + 1, out);
    for (const Declaration& member : found.members)
      if (!IsDeviceOnlyFunction(member) || member.is_virtual) Render(member, out);
    Copy(unit_.partner[found.body], found.end, out);
  }

 private:
  void Copy(size_t begin, size_t end, Tokens& out) const {
    for (size_t at = begin; at < end; ++at) {
      const SourceToken& token = unit_.tokens[at];
      if (token.kind != TokenKind::kPragma || token.text.starts_with("pack")) out.push_back(token);
    }
  }

  void RenderStub(const Declaration& kernel, Tokens& out) const {
    std::vector<FunctionParameter> parameters = ParametersOf(unit_, kernel);
    size_t copied = kernel.begin;
    for (FunctionParameter& parameter : parameters) {
      if (!parameter.name.empty()) continue;
      parameter.name = store_.Keep(fmt::format("warpsmith_unnamed_{}", parameter.name_position));
      Copy(copied, parameter.name_position, out);
      copied = parameter.name_position;
      AppendGenerated({parameter.name}, unit_.tokens[copied - 1], out);
    }
    Copy(copied, kernel.body + 1, out);
    const SourceToken& place = unit_.tokens[kernel.body];
    if (const auto number = overloads_.find(kernel.begin); number != overloads_.end()) {
      const std::string_view marker =
          store_.Keep(fmt::format("{}{:0{}}", kOverloadMarker, number->second, kOverloadDigits));
      AppendGenerated({"[[gnu::used]]", "static", "char", marker, ";"}, place, out);
    }
    AppendGenerated({"WARPSMITH_KERNEL_BODY", "("}, place, out);
    for (const FunctionParameter& parameter : parameters) {
      if (!out.back().Is("(")) AppendGenerated({","}, place, out);
      AppendGenerated({parameter.name}, place, out);
      if (parameter.pack) AppendGenerated({"..."}, place, out);
    }
    AppendGenerated({")", ";", "}"}, place, out);
  }

  const ParsedUnit& unit_;
  TokenStore& store_;
  std::map<size_t, int> overloads_;
};

// An extension registers its functions from the constructors of variables. Such a variable can look
// like the declaration of a function that is never defined.
bool MayRegisterBindings(const Declaration& found, const std::set<std::string_view>& defined) {
  if (found.device || found.global || found.shared || found.is_constexpr || found.is_template)
    return false;
  return found.kind == DeclarationKind::kVariable ||
         (found.kind == DeclarationKind::kFunction && !defined.contains(found.names[0]));
}

bool IsAlwaysInHostPart(const Declaration& found) {
  switch (found.kind) {
    case DeclarationKind::kAlias:
    case DeclarationKind::kType:
    case DeclarationKind::kFunction:
    case DeclarationKind::kVariable: return IsUsedImplicitly(found) && !IsDeviceOnlyFunction(found);
    default: return true;
  }
}

}  // namespace

std::vector<Fragment> HostFragments(const SourceProgram& program) {
  std::set<std::string_view> defined;
  for (const TranslationUnit& unit : program.units)
    for (const Declaration& found : unit.host.parsed.declarations)
      if (found.kind == DeclarationKind::kFunction && found.body != 0)
        defined.insert(found.names[0]);
  const bool extension = program.options.form == CandidateForm::kModelNew;
  std::vector<Fragment> fragments;
  for (size_t unit = 0; unit < program.units.size(); ++unit) {
    const ParsedUnit& parsed = program.units[unit].host.parsed;
    const HostRenderer renderer(parsed, *program.store);
    std::set<std::string_view> namespaces;
    for (const Declaration& found : parsed.declarations) {
      if (found.kind == DeclarationKind::kScope)
        namespaces.insert(found.names.begin(), found.names.end());
      // The class no longer declares a __device__ member that is defined outside of it.
      const bool member = found.names.size() > 1 && !namespaces.contains(found.names[1]);
      if (IsDeviceOnlyFunction(found) && (member || found.is_operator)) continue;
      Fragment fragment{&found, unit, {}, found.names};
      fragment.always_kept =
          IsAlwaysInHostPart(found) || (extension && MayRegisterBindings(found, defined));
      // Host code cannot call a __device__ function, but can pass one as a template argument.
      fragment.ignores_calls = IsDeviceOnlyFunction(found);
      renderer.Render(found, fragment.tokens);
      fragments.push_back(std::move(fragment));
    }
  }
  return fragments;
}

}  // namespace warpsmith
