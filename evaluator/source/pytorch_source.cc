#include "evaluator/source/pytorch_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "evaluator/source/headers.h"
#include "evaluator/source/host_fragments.h"
#include "evaluator/source/launches.h"
#include "evaluator/source/token_writer.h"

namespace warpsmith {
namespace {

bool HasAnyPrefix(std::string_view name, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view one) { return name.starts_with(one); });
}

bool IsPyTorchHeader(std::string_view name) {
  return HasAnyPrefix(name, {"ATen/", "THC/", "c10/", "torch/"});
}

TorchHeader TorchHeaderWithin(std::string_view name) {
  if (name == "torch/extension.h" || name == "torch/torch.h" ||
      name == "warpsmith_agent_registry.h")
    return TorchHeader::kExtension;
  const bool types = name == "torch/types.h" || name == "torch/all.h" || name == "torch/python.h" ||
                     name == "torch/script.h";
  return types ? TorchHeader::kTypes : TorchHeader::kNone;
}

// A toolkit has many headers that a worker lacks, so their absence is not the author's error.
bool IsOmittedLibraryHeader(std::string_view name, const SourceOptions& options) {
  if (HasAnyPrefix(name, {"cudnn", "cute/", "cutlass/", "warpsmith/"})) return true;
  return (IsDeviceHeader(name) || HasAnyPrefix(name, {"cu", "nccl", "nv", "omp.h", "sm_"})) &&
         !options.has_standin(name);
}

void WritePyTorchIncludes(const SourceProgram& program, const TranslationUnit& unit,
                          TokenWriter& writer, PyTorchUnit& written) {
  const std::vector<HeaderUse>& headers = unit.host.headers;
  if (unit.is_cuda) {
    writer.WriteLine("#include <warpsmith_nvcc.h>", 0);
    if (std::ranges::any_of(headers, IsPyTorchHeader, &HeaderUse::name))
      writer.WriteLine("#include <warpsmith_nvcc_torch.h>", 0);
  }
  for (const HeaderUse& header : headers) {
    if (IsOmittedLibraryHeader(header.name, program.options)) {
      written.omitted = std::max(written.omitted, OmittedHeaders::kOfOtherLibraries);
      continue;
    }
    written.largest_header = std::max(written.largest_header, TorchHeaderWithin(header.name));
    const SourceLocation at = program.files.Locate(header.line);
    std::string include =
        fmt::format("#line {} \"{}\"\n#include <{}>", at.line, at.file, header.name);
    if (IsPyTorchHeader(header.name) && header.name.ends_with(".cuh")) {
      written.omitted = OmittedHeaders::kOfPyTorch;
      include = fmt::format("#if !__has_include(<{}>)\n{}\n#endif", header.name, include);
    }
    writer.WriteLine(include, 0);
  }
}

// Code with a device qualifier stays only if host code uses it, because it may name what only the
// device compiler declares.
std::vector<Fragment> CheckedFragments(const SourceProgram& program) {
  std::vector<Fragment> fragments = HostFragments(program);
  for (Fragment& fragment : fragments) {
    const Declaration& found = *fragment.declaration;
    if (found.kind == DeclarationKind::kFunction && !found.device && !found.global)
      fragment.always_kept = true;
  }
  return KeepReachable(std::move(fragments), {});
}

}  // namespace

Result<std::vector<PyTorchUnit>> MakePyTorchUnits(const SourceProgram& program) {
  const std::vector<Fragment> fragments = CheckedFragments(program);
  std::vector<PyTorchUnit> units;
  for (size_t index = 0; index < program.units.size(); ++index) {
    const TranslationUnit& unit = program.units[index];
    if (unit.host.parsed.tokens.empty() && unit.host.headers.empty()) continue;
    Tokens tokens;
    if (unit.is_cuda) {
      for (const Fragment& fragment : fragments)
        if (fragment.unit == index)
          tokens.insert(tokens.end(), fragment.tokens.begin(), fragment.tokens.end());
      ASSIGN_OR_RETURN(tokens, RewriteLaunches(tokens, program.files));
    } else {
      tokens = unit.host.parsed.tokens;
    }
    PyTorchUnit& written = units.emplace_back();
    written.is_cuda = unit.is_cuda;
    TokenWriter writer(program.files, TokenWriter::Lines::kDirectives);
    WritePyTorchIncludes(program, unit, writer, written);
    writer.Write(tokens);
    written.text = writer.text() + "\n";
  }
  return units;
}

}  // namespace warpsmith
