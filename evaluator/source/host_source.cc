#include "evaluator/source/host_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "evaluator/source/entry.h"
#include "evaluator/source/headers.h"
#include "evaluator/source/host_fragments.h"
#include "evaluator/source/launches.h"
#include "evaluator/source/token_writer.h"

namespace warpsmith {
namespace {

constexpr std::string_view kGeneratedFile = "#line 1 \"<generated>\"";
// A macro of a system header could paste these words together, which CheckHostTokens would miss.
constexpr std::string_view kPoison =
    "#pragma GCC poison asm __asm __asm__ __has_include __has_include_next";

// Returns the names of the variables that cudaMemcpyToSymbol could fill.
std::span<const std::string_view> FillableVariables(const Declaration& found) {
  if (!found.device || found.shared || found.is_const || found.is_constexpr || found.is_extern ||
      found.is_template || found.names.empty())
    return {};
  if (found.kind == DeclarationKind::kVariable) return found.names;
  return found.kind == DeclarationKind::kType ? std::span(found.names).last(1)
                                              : std::span<const std::string_view>();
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
