#include "evaluator/compiler/triton_compiler.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/model/outcomes/unsupported.h"
#include "common/runtime/files.h"
#include "common/suite/resolve.h"
#include "common/wire/from_json.h"
#include "devices/cuda/cubin.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/cuda/nvrtc_log.h"
#include "devices/host/tool_process.h"
#include "devices/ttir/screen.h"
#include "evaluator/recorder/core/triton_launches.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {

extern const char kCompileTriton[];

namespace {

constexpr size_t kMaxTritonErrors = 8;
constexpr size_t kMaxTritonErrorBytes = 400;
constexpr uint64_t kMaxTritonCubinBytes = 16 << 20;

bool HasText(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::string OptionsJson(const TritonKernel& kernel) {
  return JsonLine({{"num_warps", kernel.warps},
                   {"num_ctas", kernel.ctas},
                   {"num_stages", kernel.stages},
                   {"maxnreg", kernel.max_registers > 0 ? Json(kernel.max_registers) : Json()},
                   {"enable_fp_fusion", kernel.fuse_floats}});
}

Outcome TritonFailure(const ToolResult& result) {
  constexpr std::string_view kOutOfResources = "OutOfResources: ";
  if (const size_t found = result.log.rfind(kOutOfResources); found != std::string::npos) {
    const size_t start = found + kOutOfResources.size();
    return ResourceError{result.log.substr(start, result.log.find('\n', start) - start)};
  }
  const std::string errors = TritonErrors(result.log);
  // An assertion in one of Triton's passes ends the process with a signal.
  if (result.failure && !HasText(errors, "Assertion") && !HasText(errors, "LLVM ERROR"))
    return *result.failure;
  if (HasText(result.log, "Traceback (most recent call last)") || errors.empty())
    return ResourceError{"the compiler of Triton did not run: " + errors, Cause::kCompiler};
  if (HasText(errors, "Insufficient registers") || HasText(errors, "uses too much"))
    return ResourceError{errors};
  return CompileError{errors, HasText(errors, "PTXASError: ") ? Cause::kPtxas : Cause::kOther};
}

CompileResult ReadTritonBinary(const TritonKernel& source, const std::filesystem::path& folder,
                               const std::string& log, const std::string& architecture) {
  auto bytes = ReadFile(folder / "kernel.cubin", kMaxTritonCubinBytes);
  if (!bytes) return Outcome(ResourceError{"the kernel's binary exceeds 16 MiB"});
  const auto cubin = Cubin::Parse(*bytes);
  if (!cubin) return Outcome(Rejected{cubin.error().message});
  KernelInfo kernel = DescribeTritonKernel(source, DeviceKind::kCuda);
  const Json json = ParseJson(ReadFile(folder / "kernel.json").value_or(""));
  if (const Status read = FromJson(json, kernel); !read)
    return Outcome(Rejected{"Triton's metadata is invalid: " + read.error().message});
  if (auto failure = ReadKernelResources(*cubin, log, kernel)) return std::move(*failure);
  // Triton makes this check at loading, and its autotuner then skips the configuration.
  if (const uint32_t threads = kernel.triton.value_or(TritonLayout{}).threads;
      std::cmp_greater(threads, kernel.max_threads_per_block))
    return Outcome(ResourceError{
        fmt::format("out of resource: threads, Required: {}, Hardware limit: {}. Reducing "
                    "`num_warps` or `maxnreg` may help.",
                    threads, kernel.max_threads_per_block)});
  return CompiledCandidate{.device_kind = DeviceKind::kCuda,
                           .architecture = architecture,
                           .kernels = {std::move(kernel)},
                           .log = PublicLog(log, {folder}),
                           .modules = {std::move(*bytes)}};
}

}  // namespace

std::string TritonErrors(std::string_view log) {
  constexpr std::string_view kAuthor = "/solution/";
  std::vector<std::string> errors;
  while (!log.empty() && errors.size() < kMaxTritonErrors) {
    std::string_view line = log.substr(0, log.find('\n'));
    log.remove_prefix(std::min(line.size() + 1, log.size()));
    const bool is_error = HasText(line, "error") || HasText(line, "Error") ||
                          HasText(line, "ERROR") || HasText(line, "Assertion") ||
                          HasText(line, "fatal");
    if (!is_error || line.starts_with(' ') || line.starts_with('#')) continue;
    std::string place;
    const size_t file_end = line.find(':');
    const size_t message = line.find(" error: ");
    if (HasText(line.substr(0, file_end), kAuthor) && message != std::string_view::npos &&
        file_end < message) {
      const std::string_view numbers = line.substr(file_end + 1);
      place = fmt::format("line {}:", numbers.substr(0, numbers.find(':')));
      line.remove_prefix(message);
    }
    errors.push_back((place + std::string(line)).substr(0, kMaxTritonErrorBytes));
  }
  return fmt::format("{}", fmt::join(errors, "\n"));
}

std::vector<std::filesystem::path> TritonCompiler::Files() const {
  if (!triton_) return {};
  std::vector<std::filesystem::path> files = SystemFolders();
  files.insert(files.end(),
               {triton_->interpreter, triton_->packages, triton_->standard_library.parent_path()});
  return files;
}

CompileResult TritonCompiler::CompileKernel(const TritonKernel& kernel,
                                            const std::string& architecture) const {
  if (!triton_)
    return Outcome(Infrastructure{InfrastructureKind::kInternal, triton_.error().message});
  const auto capability = ComputeCapability(architecture);
  if (!capability)
    return Provoked(InfrastructureKind::kUnsupportedArchitecture,
                    fmt::format("Triton does not compile for \"{}\"", architecture));
  if (const auto problem = ttir::Screen(kernel.ir))
    return Outcome(Rejected{ttir::Describe(*problem), RejectionKind::kNeedsDirect});
  const auto folder = TempDirectory::Make("warpsmith-triton-");
  const Status written = folder ? WriteText(folder->path() / "kernel.ttir", kernel.ir)
                                : tl::unexpected(folder.error());
  if (!written) return Outcome(Infrastructure{InfrastructureKind::kDisk, written.error().message});
  const ToolResult result =
      RunTool({triton_->interpreter, "-I", "-S", "-B", "-c", kCompileTriton, triton_->packages,
               std::to_string(*capability), OptionsJson(kernel)},
              folder->path(), {.own_group = false});
  if (!result.ok) return TritonFailure(result);
  return ReadTritonBinary(kernel, folder->path(), result.log, architecture);
}

CompileReply TritonCompiler::Compile(const CompileRequest& request) {
  const auto start = std::chrono::steady_clock::now();
  CompileReply reply{
      .id = request.id,
      .result = CompileKernel(request.triton.value_or(TritonKernel{}), request.architecture)};
  reply.ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
  return reply;
}

}  // namespace warpsmith
