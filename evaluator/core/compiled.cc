#include "evaluator/core/compiled.h"

#include <algorithm>
#include <array>
#include <set>

#include "common/base/text.h"
#include "common/model/outcomes/outcome.h"
#include "common/suite/plan_file.h"
#include "evaluator/recorder/core/triton_launches.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxBinaryBytes = 64 << 20;
constexpr std::string_view kElfMagic = "\177ELF";
constexpr size_t kMaxName = 16 << 10;  // The symbols of CUTLASS kernels are long.
constexpr size_t kMaxSymbols = 4096;   // This limits the kernels, and also the variables.

bool Short(const std::string& text) { return text.size() <= kMaxName; }

std::string CheckKernels(const CompiledCandidate& compiled) {
  const std::vector<std::string> names = KernelNames(compiled.plan);
  const std::set<std::string> named(names.begin(), names.end());
  std::set<std::string> known;
  for (const KernelInfo& kernel : compiled.kernels) {
    if (!Short(kernel.name) || !Short(kernel.symbol) || kernel.symbol.empty()) {
      return "name of a kernel";
    }
    if (kernel.parameters.size() > kMaxArguments || kernel.pointees.size() > kMaxArguments ||
        kernel.parameter_bytes.size() > kMaxArguments)
      return "parameters of a kernel";
    if (!known.insert(kernel.name).second) return "a kernel twice";
  }
  if (compiled.form != CandidateForm::kPlan) return "";
  return named == known ? "" : "kernels that are not the plan's";
}

std::string CheckHostCode(const CompileRequest& request, const CompiledCandidate& compiled) {
  if (compiled.host_code.size() + compiled.launched_kernels.size() > kMaxBinaryBytes)
    return "size of the host code";
  if (request.launched_kernels.empty() && !compiled.host_code.starts_with(kElfMagic))
    return "host code that is not an ELF file";
  if (compiled.plan != Plan{}) return "a plan beside host code";
  if (compiled.kernels.size() > kMaxSymbols || compiled.variables.size() > kMaxSymbols)
    return "number of kernels or variables";
  for (const DeviceVariable& variable : compiled.variables)
    if (!Short(variable.name) || !Short(variable.symbol) || variable.symbol.empty() ||
        variable.bytes > kMaxBinaryBytes)
      return "name or size of a variable";
  return CheckKernels(compiled);
}

std::string CheckTriton(const TritonKernel& source, const CompiledCandidate& compiled) {
  if (compiled.kernels.size() != 1 || compiled.modules.size() != 1) return "number of kernels";
  const std::string& cubin = compiled.modules.front();
  if (cubin.size() > kMaxBinaryBytes || !cubin.starts_with(kElfMagic)) return "Triton's binary";
  const KernelInfo& kernel = compiled.kernels.front();
  const KernelInfo expected = DescribeTritonKernel(source, compiled.device_kind);
  if (kernel.name != expected.name || !Short(kernel.symbol)) return "name of a kernel";
  if (kernel.parameters != expected.parameters || !kernel.pointees.empty() ||
      kernel.parameter_bytes != expected.parameter_bytes)
    return "parameters of a kernel";
  const auto has_valid_rank = [](const DescriptorLayout& one) { return one.box.size() <= 5; };
  const bool valid = kernel.triton && kernel.triton->descriptors.size() <= kMaxArguments &&
                     std::ranges::all_of(kernel.triton->descriptors, has_valid_rank);
  return valid ? "" : "layout of a Triton kernel";
}

std::string CheckCompiled(const CompileRequest& request, const CompiledCandidate& compiled) {
  if (compiled.device_kind != request.device_kind) return "kind of device";
  if (compiled.architecture != request.architecture) return "architecture";
  // A compromised compiler must not have its own Python executed.
  if (!compiled.direct_source.empty()) return "source for direct execution";
  if (request.triton) return CheckTriton(*request.triton, compiled);
  const auto is_triton = [](const KernelInfo& kernel) { return kernel.triton.has_value(); };
  if (!compiled.modules.empty() || std::ranges::any_of(compiled.kernels, is_triton))
    return "a Triton kernel in CUDA";
  if (std::max(compiled.binary.size(), compiled.counting_binary.size()) > kMaxBinaryBytes)
    return "size of the binary";
  if (!compiled.binary.starts_with(kElfMagic)) return "binary that is not an ELF file";
  if (compiled.form != request.form) return "form of the candidate";
  if (compiled.form != CandidateForm::kPlan) return CheckHostCode(request, compiled);
  if (Status plan = CheckPlan(compiled.plan); !plan) return "plan: " + plan.error().message;
  return CheckKernels(compiled);
}

// The author's files have relative names, and the toolchain's headers have absolute ones.
bool StartsWithAuthorsFile(std::string_view line) {
  const std::string_view file = line.substr(0, line.find_first_of(":( "));
  return !file.starts_with('/') &&
         std::ranges::any_of(std::array{".cu", ".cuh", ".cpp", ".hpp"},
                             [&](const char* suffix) { return file.ends_with(suffix); });
}

// "candidate.cu:7:3: error: ..." of g++, "candidate.cu(7): error: ..." of NVRTC; not a compiler's
// failure inside, which names the same place.
bool PointsAtText(std::string_view log) {
  while (!log.empty()) {
    const std::string_view line = TakeLine(log);
    if (StartsWithAuthorsFile(line) && line.find("error") != std::string_view::npos &&
        line.find("internal") == std::string_view::npos)
      return true;
  }
  return false;
}

}  // namespace

const char* const kControlCandidate = R"cuda(/* warpsmith
launches:
  - {kernel: control, grid: "1", block: "32", args: "1"}
*/
__global__ void control(int n) {
  __shared__ float shared[32];
  shared[threadIdx.x] = expf(n + threadIdx.x);
  __syncthreads();
  if (shared[31 - threadIdx.x] < 0) __trap();
}
)cuda";

const char* const kControlLauncher = R"cuda(#include <cuda_runtime.h>
#include <vector>
__global__ void control(float* y) { y[threadIdx.x] = expf(threadIdx.x); }
void solve(float* y) { control<<<1, std::vector<int>(32).size()>>>(y); }
)cuda";

TritonKernel ControlTritonKernel() {
  return {.name = "control",
          .ir = R"mlir(module {
  tt.func public @control(%y: !tt.ptr<i32>) attributes {noinline = false} {
    %0 = tt.get_program_id x : i32
    tt.store %y, %0 : !tt.ptr<i32>
    tt.return
  }
}
)mlir",
          .parameters = {ParameterType::kPointer}};
}

Blame WhomItBlames(const Outcome& outcome) {
  switch (CauseOf(outcome)) {
    case Cause::kPlanKernel: return Blame::kText;
    case Cause::kCompilesOnlyForGpu:  // A broken g++ also fails on code that NVRTC compiles.
    case Cause::kCompiler:
    case Cause::kCompilerMemory: return Blame::kMachine;
    default: break;
  }
  if (const auto* error = std::get_if<CompileError>(&outcome))
    return PointsAtText(error->log) ? Blame::kText : Blame::kMachine;
  if (std::holds_alternative<ResourceError>(outcome)) return Blame::kText;
  const bool other =
      std::holds_alternative<Timeout>(outcome) || std::holds_alternative<Violation>(outcome);
  return other ? Blame::kMachine : Blame::kNobody;
}

std::string RefuseText(std::string_view text) {
  if (text.empty()) return "the candidate is empty";
  if (text.size() > kMaxCandidateBytes) {
    return "the candidate has " + std::to_string(text.size()) + " bytes, more than " +
           std::to_string(kMaxCandidateBytes);
  }
  size_t nul = text.find('\0');
  if (nul != std::string_view::npos) {
    return "a NUL byte at offset " + std::to_string(nul) + ": candidates are plain text in UTF-8";
  }
  return "";
}

std::string CheckReply(const CompileRequest& request, const CompileReply& reply) {
  if (reply.id != request.id) return "answer to another request";
  if (const auto* compiled = std::get_if<CompiledCandidate>(&reply.result)) {
    return CheckCompiled(request, *compiled);
  }
  const auto& outcome = std::get<Outcome>(reply.result);
  // Only the supervisor can find that a compiler is starved, which no control source then checks.
  if (const auto* failure = std::get_if<Infrastructure>(&outcome);
      failure != nullptr && failure->kind == InfrastructureKind::kTooNoisy)
    return "a report on the machine's load";
  bool may = std::holds_alternative<Rejected>(outcome) ||
             std::holds_alternative<CompileError>(outcome) ||
             std::holds_alternative<ResourceError>(outcome) || IsInfrastructure(outcome) ||
             outcome == Outcome(Timeout{Stage::kCompile});
  return may ? "" : std::string("an outcome that no compiler can give: ") + OutcomeName(outcome);
}

std::string CutLog(std::string text, size_t limit) {
  if (text.size() <= limit) return text;
  size_t cut = text.size() - limit;
  text.resize(limit);
  return text + "\n... " + std::to_string(cut) + " bytes cut\n";
}

}  // namespace warpsmith
