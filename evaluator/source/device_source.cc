#include "evaluator/source/device_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "evaluator/source/headers.h"
#include "evaluator/source/kernel_name.h"
#include "evaluator/source/launches.h"
#include "evaluator/source/reachability.h"
#include "evaluator/source/token_writer.h"

namespace warpsmith {
namespace {

using WordSet = std::set<std::string_view>;

bool IsDeviceFunction(const Declaration& function) {
  return function.global || function.device || function.is_constexpr || function.is_defaulted;
}

bool IsTorchNamespace(std::string_view name) {
  return name == "at" || name == "c10" || name == "torch";
}

// Turns the declarations of one unit into the fragments that a device compiler would see.
class DeviceRenderer {
 public:
  DeviceRenderer(const ParsedUnit& unit, TokenStore& store)
      : unit_(unit), store_(store), overloads_(NumberOverloadedKernels(unit)) {
    for (const Declaration& found : unit.declarations)
      if (overloads_.contains(found.begin)) renamed_.insert(found.names[0]);
  }

  std::vector<Fragment> Fragments() {
    std::vector<Fragment> fragments;
    for (const Declaration& found : unit_.declarations) {
      NoteNamespaces(found);
      if (!BelongsToDevice(found)) continue;
      Fragment fragment{&found, 0, {}, found.names};
      fragment.always_kept =
          found.kind == DeclarationKind::kScope || found.kind == DeclarationKind::kPragma ||
          found.kind == DeclarationKind::kUsingNamespace || IsUsedImplicitly(found);
      // Many sources open the namespace of the tensor cores without using them.
      if (found.kind == DeclarationKind::kUsingNamespace && found.names[0] == "nvcuda") {
        fragment.always_kept = false;
        fragment.names = {"wmma", "mma_sync", "load_matrix_sync", "fill_fragment", "experimental"};
      }
      Render(found, fragment.tokens);
      fragments.push_back(std::move(fragment));
    }
    return fragments;
  }

 private:
  void NoteNamespaces(const Declaration& found) {
    const bool alias = found.kind == DeclarationKind::kAlias && found.end - found.begin > 3 &&
                       unit_.tokens[found.begin].Is("namespace") &&
                       namespaces_.contains(unit_.tokens[found.begin + 3].text);
    if (alias || found.kind == DeclarationKind::kScope)
      namespaces_.insert(found.names.begin(), found.names.end());
  }

  bool BelongsToDevice(const Declaration& found) const {
    // Device code has only a part of the standard library, which cannot be extended.
    const bool in_std =
        found.scope.starts_with("std::") ||
        (found.kind == DeclarationKind::kType && found.is_specialization && SpecializesStd(found));
    if (in_std && found.kind != DeclarationKind::kScope) return false;
    switch (found.kind) {
      case DeclarationKind::kUsingNamespace: {
        const bool whole = found.end - found.begin == 4;
        return namespaces_.contains(found.names[0]) ||
               (whole && (found.names[0] == "std" || IsTorchNamespace(found.names[0])));
      }
      case DeclarationKind::kFunction:
        if (found.global && found.body == 0 && renamed_.contains(found.names[0])) return false;
        return IsDeviceFunction(found) && !found.is_instantiation;
      case DeclarationKind::kVariable:
        return found.device || found.shared || found.is_const || found.is_constexpr;
      case DeclarationKind::kLinkage:
      case DeclarationKind::kOther: return false;  // The host part checks each static_assert.
      default: return !found.is_instantiation;
    }
  }

  bool SpecializesStd(const Declaration& type) const {
    for (size_t at = type.begin; at + 1 < type.body; ++at)
      if (unit_.tokens[at].Is("struct") && unit_.tokens[at + 1].Is("std")) return true;
    return false;
  }

  void Copy(size_t begin, size_t end, Tokens& out) const {
    for (size_t at = begin; at < end; ++at) {
      const SourceToken& token = unit_.tokens[at];
      if (token.Is("extern") && at + 1 < end && unit_.tokens[at + 1].kind == TokenKind::kString)
        ++at;  // C linkage would make kernels of different units clash.
      else if (!token.Is("__host__"))
        out.push_back(token);
    }
  }

  void Render(const Declaration& found, Tokens& out) const {
    if (const auto number = overloads_.find(found.begin); number != overloads_.end()) {
      Copy(found.begin, found.name + 1, out);
      out.back().text = store_.Keep(OverloadName(out.back().text, number->second));
      return Copy(found.name + 1, found.end, out);
    }
    if (found.body == 0 || found.kind == DeclarationKind::kFunction)
      return Copy(found.begin, found.end, out);
    Copy(found.begin, found.body + 1, out);
    for (const Declaration& member : found.members)
      if (member.kind != DeclarationKind::kFunction || IsDeviceFunction(member))
        Render(member, out);
    Copy(unit_.partner[found.body], found.end, out);
  }

  const ParsedUnit& unit_;
  TokenStore& store_;
  std::map<size_t, int> overloads_;
  WordSet renamed_;
  // A using directive can name these namespaces in device code.
  WordSet namespaces_ = {"cooperative_groups", "cub", "cuda", "cute", "cutlass", "nvcuda", "wmma"};
};

Tokens ReachableDeviceCode(const ParsedUnit& unit, const WordSet& roots, TokenStore& store) {
  Tokens tokens;
  for (const Fragment& fragment : KeepReachable(DeviceRenderer(unit, store).Fragments(), roots))
    tokens.insert(tokens.end(), fragment.tokens.begin(), fragment.tokens.end());
  return tokens;
}

// The device code of one translation unit.
struct UnitCode {
  WordSet roots;
  Tokens tokens;
  WordSet words;
  WordSet own_names;  // The unit declares these names at its top level.
};

class DeviceSourceBuilder {
 public:
  DeviceSourceBuilder(const SourceProgram& program, const std::vector<DeviceReference>& kernels,
                      const std::vector<DeviceReference>& variables)
      : program_(program), store_(*program.store), kernels_(kernels), variables_(variables) {}

  Result<DeviceSource> Build() {
    for (const auto* references : {&kernels_, &variables_})
      for (const DeviceReference& reference : *references)
        CollectWords(Lex(reference.name, store_), units_[reference.unit].roots);
    for (auto& [unit, code] : units_) RETURN_IF_ERROR(Select(unit, code));
    DeviceSource source;
    ASSIGN_OR_RETURN(source.kernels, Expressions(kernels_));
    ASSIGN_OR_RETURN(source.variables, Expressions(variables_));

    TokenWriter writer(program_.files, TokenWriter::Lines::kPadded);
    WriteIncludes(writer);
    RETURN_IF_ERROR(WriteTorchTypes(writer));
    for (const auto& [unit, code] : units_) {
      if (units_.size() > 1) writer.WriteLine(fmt::format("namespace {} {{", Namespace(unit)), 1);
      writer.Write(code.tokens);
      if (units_.size() > 1) writer.WriteLine("}", 1);
      source.asserts_disabled |= program_.units[unit].device.asserts_disabled;
    }
    source.text = writer.text() + '\n';
    source.origins = writer.origins();
    return source;
  }

 private:
  static std::string Namespace(size_t unit) { return fmt::format("source_file{}", unit + 1); }

  Status Select(size_t unit, UnitCode& code) {
    const ParsedUnit& parsed = program_.units[unit].device.parsed;
    code.tokens = ReachableDeviceCode(parsed, code.roots, store_);
    for (size_t at = 0; at < code.tokens.size(); ++at)
      if (StartsLaunch(code.tokens, at))
        return program_.files.Rejection(
            code.tokens[at].line,
            "device code cannot launch a kernel, because dynamic parallelism is not supported");
    code.words = code.roots;
    CollectWords(code.tokens, code.words);
    words_.insert(code.words.begin(), code.words.end());
    for (const Declaration& found : parsed.declarations) {
      if (!found.scope.empty() || found.names.empty() ||
          found.kind == DeclarationKind::kUsingNamespace)
        continue;
      // A demangled name has no alias, so the name of an alias there is a library's.
      if (found.kind != DeclarationKind::kAlias || found.body != 0)
        code.own_names.insert(found.names.begin(), found.names.end());
    }
    return {};
  }

  Result<std::vector<std::string>> Expressions(const std::vector<DeviceReference>& references) {
    std::vector<std::string> expressions;
    for (const DeviceReference& reference : references) {
      const UnitCode& code = units_[reference.unit];
      KernelNameContext context{units_.size() > 1 ? Namespace(reference.unit) + "::" : "",
                                &code.own_names, code.words.contains("int64_t"),
                                code.words.contains("uint64_t"), reference.overload};
      auto expression = DeviceKernelName(reference.name, context);
      if (!expression)
        return Fail(
            ErrorCode::kInvalidInput,
            fmt::format("the kernel {} has a lambda or a local type as a template argument, "
                        "which is not supported; define a struct outside of the function",
                        reference.name));
      expressions.push_back(std::move(*expression));
    }
    return expressions;
  }

  void WriteIncludes(TokenWriter& writer) const {
    WordSet written;
    for (const auto& [unit, code] : units_)
      for (const HeaderUse& header : program_.units[unit].device.headers)
        if (DeviceCodeNeeds(header.name, code.words) && written.insert(header.name).second)
          writer.WriteLine(fmt::format("#include <{}>", header.name), header.line);
  }

  Status WriteTorchTypes(TokenWriter& writer) const {
    const std::string& header = program_.options.torch_device_header;
    if (header.empty() || std::ranges::none_of(words_, IsTorchNamespace)) return {};
    SourceOptions options;
    options.compute_capability = program_.options.compute_capability;
    ASSIGN_OR_RETURN(const SourceProgram types, ParseProgram(header, std::move(options)));
    for (const TranslationUnit& unit : types.units) {
      Tokens tokens = ReachableDeviceCode(unit.device.parsed, words_, *types.store);
      for (SourceToken& token : tokens) token.line = token.column = 0;
      writer.Write(tokens);
      writer.WriteLine("", 1);
    }
    return {};
  }

  const SourceProgram& program_;
  TokenStore& store_;
  const std::vector<DeviceReference>& kernels_;
  const std::vector<DeviceReference>& variables_;
  std::map<size_t, UnitCode> units_;
  WordSet words_;
};

}  // namespace

Result<DeviceSource> MakeDeviceSource(const SourceProgram& program,
                                      const std::vector<DeviceReference>& kernels,
                                      const std::vector<DeviceReference>& variables) {
  return DeviceSourceBuilder(program, kernels, variables).Build();
}

}  // namespace warpsmith
