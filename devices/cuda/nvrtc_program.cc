#include "devices/cuda/nvrtc_program.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>

#include "common/runtime/files.h"
#include "devices/device/cutlass_headers.h"
#include "devices/device/source_text.h"

namespace warpsmith {

// NOLINTBEGIN(modernize-avoid-c-arrays): CMake generates these texts.
extern const char kNvrtcPrelude[];
extern const char kStandardNames[];
extern const char kCandidatePrelude[];
extern const char kParameterTable[];
extern const char kBulkCopies[];
extern const char kMatrixProducts[];
extern const char kCutlassPrelude[];
extern const char kCubOperators[];
// NOLINTEND(modernize-avoid-c-arrays)

namespace {

// Each pair holds a prefix of the names that a CUB header declares, and the header.
constexpr auto kCubParts = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"BlockAdjacentDifference", "block/block_adjacent_difference"},
     {"BlockDiscontinuity", "block/block_discontinuity"},
     {"BlockExchange", "block/block_exchange"},
     {"BlockHistogram", "block/block_histogram"},
     {"BlockLoad", "block/block_load"},
     {"LoadDirect", "block/block_load"},
     {"BlockMergeSort", "block/block_merge_sort"},
     {"BlockRadix", "block/block_radix_sort"},
     {"BlockReduce", "block/block_reduce"},
     {"BlockScan", "block/block_scan"},
     {"BlockShuffle", "block/block_shuffle"},
     {"BlockStore", "block/block_store"},
     {"StoreDirect", "block/block_store"},
     {"ThreadLoad", "thread/thread_load"},
     {"ThreadReduce", "thread/thread_reduce"},
     {"ThreadStore", "thread/thread_store"},
     {"WarpExchange", "warp/warp_exchange"},
     {"WarpLoad", "warp/warp_load"},
     {"WarpMergeSort", "warp/warp_merge_sort"},
     {"WarpReduce", "warp/warp_reduce"},
     {"WarpScan", "warp/warp_scan"},
     {"WarpStore", "warp/warp_store"}});

// CUTLASS includes these headers for its host code even under NVRTC.
constexpr auto kHostHeadersOfCutlass = std::to_array<std::string_view>(
    {"array", "cfenv", "complex", "fstream", "functional", "iomanip", "iosfwd", "iostream",
     "memory", "numeric", "ostream", "sstream", "stdexcept", "string", "tuple", "typeinfo",
     "vector"});

// The real <cub/cub.cuh> needs a host compiler for its device-wide algorithms. This replacement
// includes only the parts that the source names, because all of them take seconds to parse.
std::string CubUmbrella(std::string_view source) {
  std::string header = "#pragma once\n";
  for (const auto& [name, part] : kCubParts)
    if (source.find(name) != std::string_view::npos)
      header += fmt::format("#include <cub/{}.cuh>\n", part);
  return header + kCubOperators;
}

// Under NVRTC, CuTe replaces CUtensorMap by a struct with less alignment. Kernel parameters would
// then have another layout than the host part gave them, so this copy restores the real type.
NvrtcHeader CuteDescriptorHeader() {
  constexpr std::string_view kName = "cute/arch/copy_sm90_desc.hpp";
  constexpr std::string_view kReplaced = "struct alignas(64) { char bytes[128]; }";
  std::string text = ReadFile(CutlassFolders().front() / kName).value_or("#error cannot be read\n");
  for (size_t at = text.find(kReplaced); at != std::string::npos; at = text.find(kReplaced, at))
    text.replace(at, kReplaced.size(), "CUtensorMap");
  return {std::string(kName), std::move(text)};
}

std::vector<NvrtcHeader> ProgramHeaders(const DeviceUnit& unit,
                                        const std::vector<std::string>& includes, bool cutlass) {
  std::vector<NvrtcHeader> headers = {{"warpsmith/nvrtc_prelude.cuh", kNvrtcPrelude},
                                      {"warpsmith/standard_names.cuh", kStandardNames},
                                      {"warpsmith/prelude.cuh", kCandidatePrelude},
                                      {"warpsmith/cutlass_prelude.cuh", kCutlassPrelude},
                                      {"warpsmith/parameter_table.cuh", kParameterTable},
                                      {"warpsmith/bulk.cuh", kBulkCopies},
                                      {"warpsmith/mma.cuh", kMatrixProducts},
                                      {"cub/cub.cuh", CubUmbrella(unit.text)},
                                      {"cudaTypedefs.h", "#include <cuda.h>\n"}};
  // Device code needs only the tensor map from the driver's header, which is slow to parse.
  const bool driver_types = cutlass || unit.text.find("CUtensorMap") != std::string::npos;
  for (const std::string& name : StandardHeaders())
    if (name != "cuda.h" || !driver_types) headers.push_back({name, "\n"});
  if (!cutlass) return headers;
  headers.push_back(CuteDescriptorHeader());
  for (const std::string_view name : kHostHeadersOfCutlass)
    headers.push_back({std::string(name), "\n"});
  // The utilities of CUTLASS are host code, apart from the one that computes strides.
  for (const std::string& name : std::set(includes.begin(), includes.end()))
    if (name.starts_with("cutlass/util/") && name != "cutlass/util/packed_stride.hpp")
      headers.push_back({name, "\n"});
  return headers;
}

std::string ProgramText(const DeviceUnit& unit, bool cutlass) {
  std::string text = fmt::format(
      "#include \"warpsmith/nvrtc_prelude.cuh\"\n#include \"warpsmith/{}.cuh\"\n"
      "#include \"warpsmith/parameter_table.cuh\"\n",
      cutlass ? "cutlass_prelude" : "prelude");
  text += MacroDirectives(unit.options);
  text += "#line 1 \"candidate.cu\"\n" + unit.text +
          "\n#undef extern\n#undef decltype\n#undef nullptr\n#line 1 \"launch plan\"\n";
  for (size_t i = 0; i < unit.kernels.size(); ++i)
    text += fmt::format(
        "extern \"C\" __device__ ::warpsmith_table::warpsmith_parameters {}{} = "
        "::warpsmith_table::warpsmith_make(decltype(&{})(nullptr));\n",
        kTablePrefix, i, unit.kernels[i]);
  return text;
}

void AddAuthorsOptions(const CompilerOptions& options, std::vector<std::string>& flags) {
  const auto add = [&](std::string_view name, const std::optional<bool>& value) {
    if (value) flags.push_back(fmt::format("--{}={}", name, *value));
  };
  if (options.fast_math) flags.emplace_back("--use_fast_math");
  add("ftz", options.flush_to_zero);
  add("prec-div", options.precise_division);
  add("prec-sqrt", options.precise_square_root);
  add("fmad", options.fused_multiply_add);
  if (options.max_registers)
    flags.push_back(fmt::format("--maxrregcount={}", *options.max_registers));
  if (options.extra_vectorization) flags.emplace_back("--extra-device-vectorization");
  // NVRTC defines `assert` before it reads the program.
  for (const MacroDefinition& macro : options.macros)
    if (macro.name == "NDEBUG") flags.push_back("-DNDEBUG=" + macro.value);
}

}  // namespace

std::vector<std::filesystem::path> IncludeFolders(const Nvrtc& nvrtc) {
  std::vector<std::filesystem::path> folders = {nvrtc.root / "include/cccl",
                                                nvrtc.root / "include"};
  folders.insert(folders.end(), CutlassFolders().begin(), CutlassFolders().end());
  return folders;
}

NvrtcProgram MakeProgram(const Nvrtc& nvrtc, const DeviceUnit& unit,
                         const std::vector<std::string>& includes,
                         const std::string& architecture) {
  const bool cutlass = std::ranges::any_of(includes, IsCutlassHeader);
  const bool cub = std::ranges::any_of(
      includes, [](const std::string& name) { return name.starts_with("cub/"); });
  NvrtcProgram program{
      .name = "candidate.cu",
      .text = ProgramText(unit, cutlass),
      .headers = ProgramHeaders(unit, includes, cutlass),
      .options = {"--gpu-architecture=" + architecture, "--std=c++20", "--device-int128",
                  // nvcc infers this, as for generic lambdas. The source has no host code.
                  "--device-as-default-execution-space",
                  "--diag-suppress=47",   // A header may define a macro of the prelude again.
                  "--ptxas-options=-v"},  // The log then has registers, spills and shared memory.
      .name_expressions = unit.kernels};
  for (const std::string& variable : unit.variables)
    program.name_expressions.push_back("&" + variable);
  for (const std::filesystem::path& folder : IncludeFolders(nvrtc))
    program.options.push_back("--include-path=" + folder.string());
  // The minimal mode is a quarter faster, but it lacks declarations that these libraries need.
  if (!cub && !cutlass) program.options.emplace_back("--minimal");
  if (cutlass) program.options.emplace_back("--diag-suppress=177");  // CuTe has unused variables.
  AddAuthorsOptions(unit.options, program.options);
  for (const std::string& macro : unit.toolkit_macros) program.options.push_back("-D" + macro);
  return program;
}

}  // namespace warpsmith
