#include "evaluator/source/host_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "evaluator/source/entry.h"
#include "evaluator/source/headers.h"
#include "evaluator/source/launches.h"
#include "evaluator/source/reachability.h"
#include "evaluator/source/token_writer.h"

namespace warpsmith {
namespace {

constexpr std::string_view kGeneratedFile = "#line 1 \"<generated>\"";
// A macro of a system header could paste these words together, which CheckHostTokens would miss.
constexpr std::string_view kPoison =
    "#pragma GCC poison asm __asm __asm__ __has_include __has_include_next";

bool IsDeviceOnlyFunction(const Declaration& found) {
  return found.kind == DeclarationKind::kFunction && found.device && !found.host && !found.global &&
         !found.is_constexpr;
}

// Returns the names of the variables that cudaMemcpyToSymbol could fill.
std::span<const std::string_view> FillableVariables(const Declaration& found) {
  if (!found.device || found.shared || found.is_const || found.is_constexpr || found.is_extern ||
      found.is_template || found.names.empty())
    return {};
  if (found.kind == DeclarationKind::kVariable) return found.names;
  return found.kind == DeclarationKind::kType ? std::span(found.names).last(1)
                                              : std::span<const std::string_view>();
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

// Rejects what could make the compiler or the assembler open a file, and what cannot be recorded.
Status CheckHostTokens(const Tokens& tokens, const SourceFiles& files) {
  static const std::set<std::string_view> kForbidden = {"asm", "__asm", "__asm__", "__has_include",
                                                        "__has_include_next"};
  static const std::set<std::string_view> kAttributes = {
      "alias",       "__alias__", "ifunc",       "__ifunc__", "section",
      "__section__", "weakref",   "__weakref__", "symver",    "__symver__"};
  for (size_t at = 0; at < tokens.size(); ++at) {
    const SourceToken& token = tokens[at];
    if (!token.is_word()) continue;
    if (kForbidden.contains(token.text))
      return files.Rejection(token.line, fmt::format("{} is not allowed in host code", token.text));
    if (at + 2 < tokens.size() && kAttributes.contains(token.text) && tokens[at + 1].Is("(") &&
        tokens[at + 2].kind == TokenKind::kString)
      return files.Rejection(token.line,
                             fmt::format("the attribute {} is not allowed", token.text));
    if (token.Is("__device__") && at > 1 && tokens[at - 1].Is("]") && !tokens[at - 2].Is("]"))
      return files.Rejection(token.line,
                             "a __device__ lambda in host code is not supported; pass a struct "
                             "with a __device__ operator() instead");
  }
  return {};
}

// C++ library headers take most of the compile time, and often only a leftover main uses them.
bool HostCodeNeeds(std::string_view header, const std::set<std::string_view>& words) {
  const bool only_std = header == "iostream" || header == "fstream" || header == "iomanip" ||
                        header == "vector" || header == "random" || header == "chrono";
  return !only_std || words.contains("std");
}

void WriteHostIncludes(const SourceProgram& program, const CompilationPass& pass,
                       const std::set<std::string_view>& words, TokenWriter& writer) {
  std::set<std::string_view> written;
  const auto include = [&](std::string_view name) {
    if (written.insert(name).second) writer.WriteLine(fmt::format("#include <{}>", name), 0);
  };
  for (const HeaderUse& header : pass.headers)
    if (program.options.has_standin(header.name) ||
        (IsSystemHeader(header.name) && HostCodeNeeds(header.name, words)))
      include(header.name);
  // Device code has these types without an include, so a kernel's signature may use them.
  const auto uses = [&](std::string_view type) {
    return std::ranges::any_of(words, [&](std::string_view word) {
      return word.ends_with(type) ||
             (word.ends_with('2') && word.substr(0, word.size() - 1).ends_with(type));
    });
  };
  if (uses("half")) include("cuda_fp16.h");
  if (uses("nv_bfloat16")) include("cuda_bf16.h");
  if (pass.asserts_disabled) writer.WriteLine("#define NDEBUG\n#include <assert.h>", 0);
  writer.WriteLine(kPoison, 0);
}

std::string EntryLine(const ParsedUnit& unit, const Declaration& entry) {
  std::vector<std::string_view> names;
  for (const FunctionParameter& parameter : ParametersOf(unit, entry))
    names.push_back(parameter.name);
  return fmt::format("WARPSMITH_ENTRY({}{}, \"{}\")", entry.scope, entry.names[0],
                     fmt::join(names, ","));
}

Result<HostUnitSource> WriteHostUnit(const SourceProgram& program, size_t unit,
                                     const std::vector<Fragment>& fragments,
                                     const std::optional<LauncherEntry>& entry) {
  HostUnitSource source;
  Tokens tokens;
  for (const Fragment& fragment : fragments) {
    if (fragment.unit != unit) continue;
    tokens.insert(tokens.end(), fragment.tokens.begin(), fragment.tokens.end());
    for (const std::string_view name : FillableVariables(*fragment.declaration))
      source.variables.push_back(std::string(fragment.declaration->scope).append(name));
  }
  RETURN_IF_ERROR(CheckHostTokens(tokens, program.files));
  ASSIGN_OR_RETURN(tokens, RewriteLaunches(tokens, program.files));
  std::set<std::string_view> words;
  CollectWords(tokens, words);

  const CompilationPass& pass = program.units[unit].host;
  TokenWriter writer(program.files, TokenWriter::Lines::kDirectives);
  writer.WriteLine(kGeneratedFile, 0);
  WriteHostIncludes(program, pass, words, writer);
  writer.Write(tokens);
  writer.WriteLine(kGeneratedFile, 0);
  for (const std::string& variable : source.variables)
    writer.WriteLine(fmt::format("WARPSMITH_VARIABLE({});", variable), 0);
  if (entry && entry->unit == unit) {
    // An entry function whose parameters cannot be bound is reported on its own line.
    const SourceLocation at = program.files.Locate(pass.parsed.tokens[entry->function->name].line);
    writer.WriteLine(fmt::format("#line {} \"{}\"", at.line, at.file), 0);
    writer.WriteLine(EntryLine(pass.parsed, *entry->function), 0);
  }
  source.text = writer.text();
  return source;
}

}  // namespace

Result<HostSource> MakeHostSource(const SourceProgram& program) {
  std::optional<LauncherEntry> entry;
  std::set<std::string_view> roots;
  if (program.options.form == CandidateForm::kLauncher) {
    ASSIGN_OR_RETURN(entry, FindLauncherEntry(program));
    roots.insert(entry->function->names[0]);
  }
  const std::vector<Fragment> fragments = KeepReachable(HostFragments(program), roots);
  HostSource source;
  for (size_t unit = 0; unit < program.units.size(); ++unit) {
    ASSIGN_OR_RETURN(source.units.emplace_back(), WriteHostUnit(program, unit, fragments, entry));
    for (const HeaderUse& header : program.units[unit].host.headers)
      if (!IsSystemHeader(header.name) && !program.options.has_standin(header.name))
        source.skipped.push_back(header);
  }
  return source;
}

}  // namespace warpsmith
