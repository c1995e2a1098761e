#include "devices/cuda/nvrtc_compiler.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <optional>
#include <variant>

#include "common/suite/plan_file.h"
#include "common/suite/resolve.h"
#include "devices/cuda/candidate_text.h"
#include "devices/cuda/cubin.h"
#include "devices/cuda/nvrtc.h"
#include "devices/cuda/nvrtc_log.h"
#include "devices/cuda/nvrtc_program.h"
#include "devices/cuda/ptx_atomics.h"
#include "devices/device/compile_failure.h"
#include "devices/device/cutlass_headers.h"
#include "devices/device/parameter_code.h"

namespace warpsmith {

namespace {

constexpr uint64_t kMaxGlobalBytes = 64 * 1024;
// NVRTC emits the static constants of CUTLASS's templates as variables: 25 kB for one GEMM.
constexpr uint64_t kCutlassConstantBytes = 192 * 1024;
constexpr int kMaxLocalBytes = 16 * 1024;  // a thread; 4 GiB of device memory when an H200 is full

// text/parameter_table.cuh writes these numbers.
static_assert(static_cast<int>(ParameterType::kPointer) == 0 &&
              static_cast<int>(ParameterType::kInt8) == 1 &&
              static_cast<int>(ParameterType::kUint64) == 8 &&
              static_cast<int>(ParameterType::kFloat32) == 9 &&
              static_cast<int>(ParameterType::kBFloat16) == 12 &&
              static_cast<int>(ParameterType::kBool) == 13 &&
              static_cast<int>(ParameterType::kUnsupported) == 14 &&
              static_cast<int>(ParameterType::kFloat8E4m3fn) == 15 &&
              static_cast<int>(ParameterType::kFloat8E5m2) == 16 &&
              static_cast<int>(ParameterType::kAggregate) == 17);
static_assert(kPointerCode == 64);
static_assert(kMaxArguments == 64, "text/parameter_table.cuh holds as many");

// This is the layout of warpsmith_parameters in text/parameter_table.cuh.
struct ParameterTable {
  uint8_t count_plus_one = 0;
  std::array<uint8_t, kMaxArguments + 1> codes{};
  std::array<uint16_t, kMaxArguments + 1> bytes{};
};

// "sm_90" and "sm_90a" -> "sm_90a": from 9.0 on, an architecture's own features need its variant.
// Nothing when NVRTC does not compile for it.
std::optional<std::string> FeatureVariant(const Nvrtc& nvrtc, std::string_view architecture) {
  const auto number = ComputeCapability(architecture);
  if (!number || std::find(nvrtc.architectures.begin(), nvrtc.architectures.end(), *number) ==
                     nvrtc.architectures.end())
    return std::nullopt;
  return fmt::format("sm_{}{}", *number, *number >= 90 ? "a" : "");
}

// The first line of the log that holds `text`, or empty.
std::string LineWith(std::string_view log, std::string_view text) {
  const size_t at = log.find(text);
  if (at == std::string_view::npos) return "";
  const size_t before = log.rfind('\n', at);
  const size_t start = before == std::string_view::npos ? 0 : before + 1;
  return std::string(log.substr(start, std::min(log.find('\n', at), log.size()) - start));
}

Outcome FailureOutcome(const Nvrtc& nvrtc, const NvrtcResult& result, const std::string& text,
                       const std::vector<std::string>& kernels) {
  const std::string log = PublicLog(result.log, IncludeFolders(nvrtc));
  if (const std::string line = LineWith(log, "host functions are not allowed in JIT mode");
      !line.empty())
    return Rejected{
        fmt::format("host code is not allowed ({}): a candidate is device code only; mark helper "
                    "functions __device__",
                    line.substr(0, line.find(": error")))};
  // ptxas's own words; an #error can say the same, on a line that begins with the text's name.
  if (const std::string line = LineWith(log, "uses too much"); line.starts_with("ptxas error"))
    return ResourceError{line};
  switch (result.code) {
    case NVRTC_ERROR_OUT_OF_MEMORY:
      return ResourceError{"the compiler ran out of memory", Cause::kCompiler};
    case NVRTC_ERROR_INVALID_OPTION:
    case NVRTC_ERROR_BUILTIN_OPERATION_FAILURE:
    case NVRTC_ERROR_PROGRAM_CREATION_FAILURE:
      return Infrastructure{
          InfrastructureKind::kInternal,
          fmt::format("NVRTC {}: {}: {}", nvrtc.version, nvrtc.GetErrorString(result.code), log)};
    default:
      if (log.empty()) return CompileError{nvrtc.GetErrorString(result.code)};
      return ExplainFailure(log, text, kernels);
  }
}

// Reads a kernel's parameters from the appended table. Returns false if there is no valid table.
bool ReadParameters(const Cubin& cubin, size_t number, bool aggregates, KernelInfo& kernel) {
  const auto bytes = cubin.Variable(fmt::format("{}{}", kTablePrefix, number));
  ParameterTable table;
  if (!bytes || bytes->size() != sizeof(table)) return false;
  std::memcpy(&table, bytes->data(), sizeof(table));
  if (table.count_plus_one < 1 || table.count_plus_one > kMaxArguments + 1) return false;
  const size_t count = table.count_plus_one - 1U;
  for (size_t i = 0; i < count; ++i)
    if (!AddParameter(table.codes[i], kernel)) return false;
  if (!aggregates)
    std::ranges::replace(kernel.parameters, ParameterType::kAggregate, ParameterType::kUnsupported);
  if (std::ranges::count(kernel.parameters, ParameterType::kAggregate) > 0)
    kernel.parameter_bytes.assign(table.bytes.begin(), table.bytes.begin() + count);
  return true;
}

// Describes what NVRTC built from the unit, and checks it against the limits.
CompileResult ReadBinary(const DeviceUnit& unit, NvrtcResult result, CompiledCandidate compiled) {
  const auto cubin = Cubin::Parse(result.cubin);
  // What NVRTC makes of plain device code can be read: only a text's own doing makes another
  // binary.
  if (!cubin) return Outcome(Rejected{cubin.error().message});
  for (size_t i = 0; i < unit.kernels.size(); ++i) {
    KernelInfo kernel{.name = unit.kernels[i], .symbol = result.symbols[i]};
    if (kernel.symbol.empty() || !ReadParameters(*cubin, i, unit.recorded, kernel))
      return Outcome(
          Rejected{fmt::format("{} is not a kernel that the plan can name", kernel.name)});
    if (auto failure = ReadKernelResources(*cubin, result.log, kernel)) return std::move(*failure);
    kernel.atomics = unit.recorded && PtxKernelHasAtomics(result.ptx, kernel.symbol);
    compiled.kernels.push_back(std::move(kernel));
  }
  // Our tables are in there too, and are small.
  const uint64_t limit =
      kMaxGlobalBytes + (MentionsCutlassHeader(unit.text) ? kCutlassConstantBytes : 0);
  if (cubin->global_bytes() > limit + unit.kernels.size() * sizeof(ParameterTable) + 64)
    return Outcome(
        Rejected{fmt::format("{} bytes of __device__ variables; at most {} are allowed: use temps",
                             cubin->global_bytes(), limit)});
  for (size_t i = 0; i < unit.variables.size(); ++i) {
    const std::string& symbol = result.symbols[unit.kernels.size() + i];
    const auto content = symbol.empty() ? std::nullopt : cubin->Variable(symbol);
    if (!content)
      return Outcome(Rejected{
          fmt::format("{} is not a __constant__ or __device__ variable", unit.variables[i])});
    compiled.variables.push_back(
        {.name = unit.variables[i], .symbol = symbol, .bytes = content->size()});
  }
  compiled.binary = std::move(result.cubin);
  return compiled;
}

Outcome UnsupportedArchitecture(const Nvrtc& nvrtc, std::string_view architecture) {
  std::string supported;
  for (int number : nvrtc.architectures)
    supported += fmt::format("{}sm_{}", supported.empty() ? "" : " ", number);
  return Infrastructure{InfrastructureKind::kUnsupportedArchitecture,
                        fmt::format("NVRTC {} does not compile for \"{}\"; it supports {}",
                                    nvrtc.version, architecture, supported)};
}

CompileResult CompileWithPlan(NvrtcCompiler& compiler, const CompileRequest& request) {
  auto admitted = AdmitWithPlan(request.text);
  if (!admitted) return Outcome(Rejected{admitted.error().message});
  auto options = CompilerOptionsOf(admitted->text, admitted->plan.options);
  if (!options) return Outcome(Rejected{options.error().message});
  CompileResult result = compiler.CompileUnit({.text = std::move(admitted->text),
                                               .kernels = KernelNames(admitted->plan),
                                               .options = std::move(*options),
                                               .architecture = request.architecture});
  if (auto* compiled = std::get_if<CompiledCandidate>(&result))
    compiled->plan = std::move(admitted->plan);
  return result;
}

}  // namespace

int MaxThreadsByRegisters(int registers) {
  constexpr int kRegisterFile = 65536, kWarp = 32, kUnit = 256, kWarpGroup = 4, kMaxThreads = 1024;
  if (registers <= 0) return kMaxThreads;
  const int warp_registers = (registers * kWarp + kUnit - 1) / kUnit * kUnit;
  const int warps = kRegisterFile / warp_registers / kWarpGroup * kWarpGroup;
  return std::min(kMaxThreads, warps * kWarp);
}

std::optional<Outcome> ReadKernelResources(const Cubin& cubin, std::string_view log,
                                           KernelInfo& kernel) {
  const PtxasReport report = ReadPtxasReport(log, kernel.symbol);
  kernel.registers = report.registers;
  kernel.spill_bytes = report.spill_bytes;
  kernel.static_shared_bytes = report.static_shared_bytes;
  kernel.local_bytes = report.local_bytes;
  kernel.max_threads_per_block = MaxThreadsByRegisters(report.registers);
  if (const auto declared = cubin.DeclaredMaxThreads(kernel.symbol))
    kernel.max_threads_per_block = std::min(kernel.max_threads_per_block, *declared);
  if (kernel.local_bytes <= kMaxLocalBytes) return std::nullopt;
  return ResourceError{
      fmt::format("{} takes {} bytes of local memory per thread; at most {} are allowed",
                  kernel.name, kernel.local_bytes, kMaxLocalBytes)};
}

NvrtcCompiler::NvrtcCompiler() {
  (void)NvrtcRoot();
  (void)CutlassFolders();
}

CompileResult NvrtcCompiler::CompileUnit(const DeviceUnit& unit) {
  auto checked = CheckDeviceText(unit.text);
  if (auto* rejected = std::get_if<Rejected>(&checked)) return Outcome(std::move(*rejected));
  const auto& includes = std::get<std::vector<std::string>>(checked);

  const auto loaded = LoadNvrtc();
  if (!loaded) return Outcome(Infrastructure{InfrastructureKind::kDriver, loaded.error().message});
  const Nvrtc& nvrtc = **loaded;
  const auto architecture = FeatureVariant(nvrtc, unit.architecture);
  if (!architecture) return UnsupportedArchitecture(nvrtc, unit.architecture);
  if (std::ranges::any_of(includes, IsCutlassHeader) && CutlassFolders().empty())
    return Outcome(Infrastructure{InfrastructureKind::kDriver, std::string(kCutlassIsMissing)});

  NvrtcResult result = warpsmith::Compile(nvrtc, MakeProgram(nvrtc, unit, includes, *architecture));
  if (result.code != NVRTC_SUCCESS) return FailureOutcome(nvrtc, result, unit.text, unit.kernels);
  CompiledCandidate compiled{.device_kind = DeviceKind::kCuda,
                             .architecture = *architecture,
                             .log = PublicLog(result.log, IncludeFolders(nvrtc))};
  return ReadBinary(unit, std::move(result), std::move(compiled));
}

CompileReply NvrtcCompiler::Compile(const CompileRequest& request) {
  const auto start = std::chrono::steady_clock::now();
  CompileReply reply{.id = request.id, .result = CompileWithPlan(*this, request)};
  reply.ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
  return reply;
}

}  // namespace warpsmith
