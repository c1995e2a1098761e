// A candidate's translation units, each parsed twice as nvcc does: once for the host, and once for
// the device with __CUDA_ARCH__ defined. Pure.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/suite/compiler_options.h"
#include "evaluator/source/declarations.h"
#include "evaluator/source/preprocessor.h"
#include "schema/plan.h"

namespace warpsmith {

constexpr size_t kMaxTranslationUnits = 32;

struct SourceOptions {
  CandidateForm form = CandidateForm::kLauncher;
  int compute_capability = 90;
  std::vector<MacroDefinition> macros;
  // It returns whether the stand-in for CUDA or PyTorch has a header. It must not read any file.
  std::function<bool(std::string_view)> has_standin = [](std::string_view) { return false; };
  // This source defines PyTorch's types for device code, such as c10::Half.
  std::string torch_device_header;
};

struct CompilationPass {
  ParsedUnit parsed;
  std::vector<HeaderUse> headers;
  bool asserts_disabled = false;
};

struct TranslationUnit {
  bool is_cuda =
      true;  // PyTorch gives only .cu files to nvcc, and all others to the host compiler.
  CompilationPass host;
  CompilationPass device;
};

struct SourceProgram {
  SourceOptions options;
  std::unique_ptr<TokenStore> store = std::make_unique<TokenStore>();
  SourceFiles files;
  std::vector<TranslationUnit> units;
};

[[nodiscard]] Result<SourceProgram> ParseProgram(std::string_view source, SourceOptions options);

// A device compiler takes a kernel by its name, which must therefore be unique. This function
// numbers the kernel definitions, from 1, whose names other device functions share. The key is
// Declaration::begin.
std::map<size_t, int> NumberOverloadedKernels(const ParsedUnit& unit);

}  // namespace warpsmith
