#include "evaluator/source/program.h"

#include <fmt/format.h>

#include <set>

#include "evaluator/source/headers.h"

namespace warpsmith {
namespace {

// Conditions test these macros of nvcc, CUDA and the libraries. The qualifiers must be expanded
// here, because they decide which part a function belongs to.
constexpr std::string_view kPredefinedMacros = R"(
__cplusplus 202002L
__GNUC__ 12
__linux__ 1
__x86_64__ 1
CUDA_VERSION 13000
CUDART_VERSION 13000
TORCH_VERSION_MAJOR 2
)";
constexpr std::string_view kHostCompilerMacros = R"(
C10_DEVICE
C10_HOST
C10_HOST_DEVICE
)";
constexpr std::string_view kNvccMacros = R"(
WARPSMITH_HAS_PRELUDE 1
__NVCC__ 1
__CUDACC__ 1
__CUDACC_VER_MAJOR__ 13
__CUDACC_VER_MINOR__ 0
C10_DEVICE __device__
C10_HOST __host__
C10_HOST_DEVICE __host__ __device__
C10_LAUNCH_BOUNDS_1(threads) __launch_bounds__(threads)
C10_LAUNCH_BOUNDS_2(threads, blocks) __launch_bounds__(threads, blocks)
CUTE_DEVICE __forceinline__ __device__
CUTE_HOST __forceinline__ __host__
CUTE_HOST_DEVICE __forceinline__ __host__ __device__
CUTLASS_DEVICE __forceinline__ __device__
CUTLASS_GLOBAL __global__ static
CUTLASS_HOST __host__
CUTLASS_HOST_DEVICE __forceinline__ __host__ __device__
CUTLASS_ARCH_MMA_SM90_SUPPORTED 1
CUTLASS_ARCH_MMA_MODIFIABLE_TMA_SM90_SUPPORTED 1
CUTLASS_ARCH_MMA_SM100_SUPPORTED 1
)";

std::string PredefinedMacros(const SourceOptions& options, bool is_cuda, bool device) {
  std::string lines(kPredefinedMacros);
  lines += is_cuda ? kNvccMacros : kHostCompilerMacros;
  const int capability = options.compute_capability;
  if (device) lines += fmt::format("__CUDA_ARCH__ {}0\n", capability);
  if (device && capability >= 90) lines += fmt::format("__CUDA_ARCH_FEAT_SM{}_ALL 1\n", capability);
  for (const MacroDefinition& macro : options.macros)
    lines += fmt::format("{} {}\n", macro.name, macro.value);
  return lines;
}

bool IsCudaFile(const SourceProgram& program, size_t file) {
  return program.options.form != CandidateForm::kModelNew ||
         program.files.files()[file].name.ends_with(".cu");
}

Result<CompilationPass> RunPass(const SourceProgram& program, size_t file, bool device,
                                ExpansionBudget& budget) {
  const PreprocessorOptions options{
      PredefinedMacros(program.options, IsCudaFile(program, file), device),
      [&](std::string_view name) {
        return IsSystemHeader(name) || IsDeviceHeader(name) || program.options.has_standin(name);
      }};
  ASSIGN_OR_RETURN(PreprocessedUnit unit,
                   Preprocess(program.files, file, options, *program.store, budget));
  for (const HeaderUse& header : unit.headers)
    if (!IsPlainHeaderName(header.name))
      return program.files.Rejection(
          header.line, fmt::format("#include of \"{}\" is not allowed; a candidate may include its "
                                   "own files, standard headers and CUDA's headers",
                                   header.name));
  ASSIGN_OR_RETURN(ParsedUnit parsed,
                   ParseDeclarations(std::move(unit.tokens), program.files, *program.store));
  return CompilationPass{std::move(parsed), std::move(unit.headers), unit.asserts_disabled};
}

}  // namespace

Result<SourceProgram> ParseProgram(std::string_view source, SourceOptions options) {
  SourceProgram program;
  program.options = std::move(options);
  ASSIGN_OR_RETURN(program.files, SourceFiles::Split(source, *program.store));
  const std::vector<size_t> files = TranslationUnits(program.files);
  if (files.size() > kMaxTranslationUnits)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the candidate has {} source files to compile; at most {} are allowed",
                            files.size(), kMaxTranslationUnits));
  ExpansionBudget budget;
  for (const size_t file : files) {
    TranslationUnit unit{.is_cuda = IsCudaFile(program, file)};
    ASSIGN_OR_RETURN(unit.host, RunPass(program, file, /*device=*/false, budget));
    ASSIGN_OR_RETURN(unit.device, RunPass(program, file, /*device=*/true, budget));
    program.units.push_back(std::move(unit));
  }
  return program;
}

std::map<size_t, int> NumberOverloadedKernels(const ParsedUnit& unit) {
  static const std::set<std::string_view> kBuiltins = {
      "abs", "ceil", "clamp", "cos",   "erf",   "exp", "floor", "fma",  "log",  "max",
      "min", "norm", "pow",   "round", "rsqrt", "sin", "sqrt",  "tanh", "trunc"};
  struct Namesakes {
    int definitions = 0;
    bool specialized = false;  // A specialization cannot be matched to one of several templates.
  };
  std::map<std::string_view, Namesakes> by_name;
  for (const Declaration& found : unit.declarations) {
    if (found.kind != DeclarationKind::kFunction || found.body == 0) continue;
    Namesakes& namesakes = by_name[found.names[0]];
    namesakes.definitions += found.global || found.device || found.is_constexpr ? 1 : 0;
    namesakes.specialized = namesakes.specialized || (found.global && found.is_specialization);
  }
  std::map<size_t, int> numbers;
  for (const Declaration& found : unit.declarations) {
    if (found.kind != DeclarationKind::kFunction || found.body == 0 || !found.global) continue;
    const Namesakes& namesakes = by_name[found.names[0]];
    if (namesakes.specialized || found.names.size() > 1) continue;
    if (namesakes.definitions > 1 || kBuiltins.contains(found.names[0]))
      numbers.emplace(found.begin, static_cast<int>(numbers.size()) + 1);
  }
  return numbers;
}

}  // namespace warpsmith
