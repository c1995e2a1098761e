// warpsmith doctor: what this machine has, and what to do about what it lacks.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <vector>

#include "common/client/client.h"
#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/install.h"
#include "common/runtime/run_to_end.h"
#include "evaluator/compiler/pytorch_headers.h"
#include "evaluator/sandbox/sandbox.h"
#include "evaluator/shell/process_evaluator.h"
#include "tools/warpsmith/cluster/findings.h"
#include "tools/warpsmith/cluster/node_checks.h"
#include "tools/warpsmith/cluster/server_check.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/programs.h"
#include "worker/clockd/client.h"

namespace warpsmith {
namespace {

// The first line that a program prints about itself.
std::string FirstLineOf(const std::string& program, const std::string& argument) {
  const auto child = RunToEnd({.argv = {program, argument}, .stderr_path = "/dev/null"},
                              {.capture = {1}, .limit = std::chrono::seconds(20)});
  return child ? child->captured.at(1).substr(0, child->captured.at(1).find('\n')) : "";
}

void Machine(Findings* findings) {
  const long pages = ::sysconf(_SC_PHYS_PAGES);
  const double gib =
      static_cast<double>(pages) * static_cast<double>(::sysconf(_SC_PAGESIZE)) / (1 << 30);
  findings->Good("machine",
                 fmt::format("{} cores, {:.0f} GiB", ::sysconf(_SC_NPROCESSORS_ONLN), gib));
  std::error_code error;
  const auto space = std::filesystem::space(".", error);
  const double free_gib = error ? 0 : static_cast<double>(space.available) / (1 << 30);
  if (free_gib < 1)
    findings->Lacks(
        "disk", fmt::format("{:.2f} GiB free here: make room, or work elsewhere", free_gib), true);
  else
    findings->Good("disk", fmt::format("{:.0f} GiB free here", free_gib));
}

void Programs(Findings* findings) {
  for (const char* name : {"warpsmith-coordinator", "warpsmith-worker", "warpsmith-compiler",
                           "warpsmith-runner", "warpsmith-recorder", "warpsmith-oracle",
                           "warpsmith-policy", "warpsmith-learner", "warpsmith-agent"}) {
    const auto program = OwnProgram(name);
    const bool needs_torch =
        std::string(name) != "warpsmith-coordinator" && std::string(name) != "warpsmith-worker" &&
        std::string(name) != "warpsmith-compiler" && std::string(name) != "warpsmith-runner" &&
        std::string(name) != "warpsmith-recorder";
    if (program)
      findings->Good(name, *program);
    else
      findings->Lacks(name, program.error().message + (needs_torch ? " (it needs libtorch)" : ""),
                      true);
  }
  for (const char* name : {"redis-server", "g++"}) {
    const auto program = SystemProgram(name);
    if (program)
      findings->Good(name, FirstLineOf(*program, "--version"));
    else
      findings->Lacks(name, program.error().message, true);
  }
  const auto mold = SystemProgram("mold");
  if (mold)
    findings->Good("linker", FirstLineOf(*mold, "--version"));
  else
    findings->Lacks("linker", "no mold: candidates of the host device link more slowly", false);
  if (const std::string clang = FindClang(); !clang.empty())
    findings->Good("clang", FirstLineOf(clang, "--version"));
  else
    findings->Lacks(
        "clang", "install clang-19, or checking a solution's extension takes several times as long",
        false);
  const auto python = PythonWithNumpy();
  if (python)
    findings->Good("report", *python + " with NumPy");
  else
    findings->Lacks("report", python.error().message, false);
}

void Toolkit(Findings* findings) {
  std::error_code error;
  const auto host = ShareDirectory() / "host";
  if (std::filesystem::is_directory(host, error))
    findings->Good("host headers", host.string());
  else
    findings->Lacks("host headers",
                    host.string() + " is missing: build everything, or set WARPSMITH_SHARE", true);
  const auto cuda = CudaRoot();
  if (std::filesystem::exists(cuda / "include" / "cuda_fp16.h", error))
    findings->Good("CUDA headers", cuda.string());
  else
    findings->Lacks("CUDA headers",
                    fmt::format("none in {}: run tools/setup, or set "
                                "WARPSMITH_CUDA_ROOT; needed for device cuda",
                                cuda.string()),
                    false);
  const auto sandbox = ProbeSandbox();
  if (!sandbox) {
    findings->Lacks("sandbox", sandbox.error().message, true);
    return;
  }
  findings->Good("sandbox", sandbox->Describe());
  for (const auto& missing : sandbox->missing) findings->Lacks("sandbox", missing, false);
}

// Starts what judges candidates on this kind of device, which proves it from end to end. Returns
// the usable devices.
std::vector<DeviceFacts> Device(const DeviceTraits& traits, Findings* findings) {
  const std::string kind = ToString(traits.kind);
  // A machine without nodes of a kind's may do without it; what needs none is everywhere.
  const bool needed = *traits.nodes.prefix == '\0' || HasGpus();
  ProcessEvaluatorOptions options;
  options.device = kind;
  options.compilers = 1;
  const auto evaluator = ProcessEvaluator::Start(std::move(options));
  if (!evaluator) {
    findings->Lacks("device " + kind, evaluator.error().message, needed);
    return {};
  }
  auto devices = (*evaluator)->Devices();
  for (const auto& device : devices)
    findings->Good("device " + kind,
                   fmt::format("{}, {}, {} {}, clocks {}", device.name, device.architecture,
                               device.sm_count, traits.cores_noun, ToString(device.clock_mode)));
  if (const std::string skipped = SkippedChecksNote(devices.front()); !skipped.empty())
    findings->Lacks("device " + kind, skipped, false);
  for (const std::string& why : (*evaluator)->UnusableGpus())
    findings->Lacks("device " + kind, why, true);
  const Outcome compiled = (*evaluator)->TryCompiler(0);
  if (IsCorrect(compiled))
    findings->Good("compiler " + kind, "a known-good candidate compiles");
  else
    findings->Lacks("compiler " + kind, Describe(compiled), needed);
  return devices;
}

// Nothing needs one; without it clocks are observed.
void Clocks(Findings* findings) {
  auto clockd = ClockdClient::Connect(ClockdDirectory());
  const auto seen = clockd ? clockd->Ask(AskGpus{}, std::chrono::seconds(5))
                           : tl::unexpected<Error>(clockd.error());
  if (!seen) {
    findings->Lacks("clockd", seen.error().message + ": clocks are observed, not locked", false);
    return;
  }
  for (const GpuState& gpu : seen->gpus)
    findings->Good("clockd",
                   fmt::format("{}: {} MHz, {}{}; {} C, {:.0f} W, {} ECC errors", gpu.uuid,
                               gpu.sm_clock_mhz, ToString(gpu.hold),
                               gpu.slowed_by.empty() ? ""
                                                     : fmt::format(", throttled by {}",
                                                                   fmt::join(gpu.slowed_by, ", ")),
                               gpu.temperature_c, gpu.power_w, gpu.ecc_errors));
}

void Coordinator(const std::string& flag, Findings* findings) {
  auto client = Client::Connect(flag);
  if (!client) {
    findings->Lacks("coordinator",
                    client.error().code == ErrorCode::kNotFound
                        ? "none is known here: `warpsmith up` starts one"
                        : client.error().message,
                    false);
    return;
  }
  const auto cluster = client->Ask<ClusterStatus>(GetCluster{}, std::chrono::seconds(3));
  if (cluster)
    findings->Good("coordinator", fmt::format("{}: {} workers, {} runs", client->address(),
                                              cluster->workers.size(), cluster->runs.size()));
  else
    findings->Lacks("coordinator", cluster.error().message, false);
}

}  // namespace

Result<int> RunDoctor(const DoctorOptions& options) {
  Findings findings;
  if (!options.models.empty()) {
    RETURN_IF_ERROR(options.connect.empty()
                        ? CheckModelServers(options.models, options.lora_rank, findings)
                        : CheckModelConnection(options.models, options.connect, findings));
    return findings.Report("The model servers are");
  }
  Machine(&findings);
  Programs(&findings);
  Toolkit(&findings);
  std::vector<DeviceFacts> gpus;
  for (const DeviceTraits& traits : AllDeviceTraits()) {
    if (traits.modelled) continue;
    std::vector<DeviceFacts> devices = Device(traits, &findings);
    if (traits.kind == DeviceKind::kCuda) gpus = std::move(devices);
  }
  CheckNode(gpus, findings);
  Clocks(&findings);
  Coordinator(options.coordinator, &findings);
  return findings.Report("This machine is");
}

}  // namespace warpsmith
