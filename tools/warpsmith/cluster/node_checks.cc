#include "tools/warpsmith/cluster/node_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/runtime/triton_installation.h"

namespace warpsmith {
namespace {

// The probe of NCCL has its own limit of three minutes.
constexpr auto kNodeCheckLimit = std::chrono::minutes(4);

// Returns the JSON object that the command prints.
Result<nlohmann::json> ReportOfCheck(SubprocessOptions command) {
  command.stderr_path = "/dev/null";
  command.env["PYTHONDONTWRITEBYTECODE"] = "1";
  ASSIGN_OR_RETURN(const EndedChild child,
                   RunToEnd(command, {.capture = {1}, .limit = kNodeCheckLimit}));
  auto report = nlohmann::json::parse(child.captured.at(1), nullptr, false);
  if (report.is_object()) return report;
  return Fail(ErrorCode::kMissing,
              fmt::format("its check does not run with {}: install all of Warpsmith, or name a "
                          "Python with WARPSMITH_PYTHON",
                          Python()));
}

void CheckGpuAccess(Findings& findings) {
  const auto report = ReportOfCheck(EngineCommand("assigned_gpus", {}));
  if (!report) return findings.Lacks("GPU access", report.error().message, false);
  if (const std::string problem = report->value("problem", ""); !problem.empty())
    findings.Lacks("GPU access", problem, report->value("assigned", false));
}

void CheckGpuOrder(std::span<const DeviceFacts> gpus, Findings& findings) {
  const char* order = std::getenv("CUDA_DEVICE_ORDER");
  const auto differs = [&](const DeviceFacts& gpu) { return gpu.name != gpus.front().name; };
  if ((order == nullptr || std::string_view(order) != "PCI_BUS_ID") &&
      std::ranges::any_of(gpus, differs))
    findings.Lacks("GPU order",
                   "the GPUs differ, so CUDA may number them unlike nvidia-smi: set "
                   "CUDA_DEVICE_ORDER=PCI_BUS_ID for all programs of this machine",
                   false);
}

// Only training on several hosts needs RDMA, so no problem here makes the machine unready.
void CheckTransport(bool has_gpu, Findings& findings) {
  const auto report = ReportOfCheck(EngineCommand("train.transport", {has_gpu ? "gpu" : "cpu"}));
  if (!report) return findings.Lacks("RDMA", report.error().message, false);
  if (report->empty()) return;
  const std::string problem = report->value("problem", "");
  const std::string network = "NCCL's network between hosts is " + report->value("network", "");
  if (problem.empty())
    findings.Good("RDMA", has_gpu ? network : "libibverbs finds an active adapter");
  else
    findings.Lacks("RDMA", has_gpu ? fmt::format("{}; {}", network, problem) : problem, false);
}

void CheckTriton(Findings& findings) {
  if (const Result<TritonInstallation>& triton = InstalledTriton())
    findings.Good("Triton", triton->version);
  else
    findings.Lacks("Triton", triton.error().message, false);
}

void CheckBuildTools(bool has_gpu, Findings& findings) {
  constexpr const char* kPart = "direct execution";
  SubprocessOptions command{
      .argv = {"/usr/bin/env", Python(), "-m", "warpsmith.direct.build_tools"}};
  command.env["PYTHONPATH"] = ShareDirectory() / "python";
  const auto report = ReportOfCheck(std::move(command));
  if (!report) return findings.Lacks(kPart, report.error().message, false);
  const auto problems = report->value(has_gpu ? "cuda" : "host", std::vector<std::string>());
  if (problems.empty())
    findings.Good(kPart,
                  has_gpu ? "has ninja and nvcc for extensions" : "has ninja for extensions");
  for (const std::string& problem : problems) findings.Lacks(kPart, problem, false);
}

}  // namespace

void CheckNode(std::span<const DeviceFacts> gpus, Findings& findings) {
  if (gpus.empty()) CheckGpuAccess(findings);
  CheckGpuOrder(gpus, findings);
  CheckTransport(!gpus.empty(), findings);
  CheckTriton(findings);
  CheckBuildTools(!gpus.empty(), findings);
}

}  // namespace warpsmith
