#include "worker/shell/missing_parts.h"

#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <initializer_list>
#include <string>

#include "common/model/devices/device_kind.h"
#include "common/model/devices/worker_parts.h"
#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/run_to_end.h"
#include "common/serving/agent_list.h"
#include "devices/device/cutlass_headers.h"
#include "devices/host/toolchain.h"
#include "evaluator/compiler/pytorch_headers.h"

namespace warpsmith {
namespace {

Status RequireInstalled(std::initializer_list<std::filesystem::path> paths) {
  for (const std::filesystem::path& path : paths)
    if (std::error_code error; !std::filesystem::exists(path, error))
      return Fail(ErrorCode::kMissing, path.string() + " is missing: install all of Warpsmith");
  return {};
}

Status ProbeLaunchers() {
  if (const Toolchain toolchain; toolchain.gxx.empty() || toolchain.linker.empty())
    return Fail(ErrorCode::kMissing, "host code needs g++ and mold (or ld) on the PATH");
  return RequireInstalled(
      {ProgramDirectory() / "warpsmith-recorder", ShareDirectory() / "recorder/include"});
}

Status ProbeCutlass(DeviceKind kind) {
  // The host device rejects CUTLASS, which is a verdict.
  if (kind != DeviceKind::kCuda || !CutlassIncludeFolders().empty()) return {};
  return Fail(ErrorCode::kMissing, std::string(kCutlassIsMissing));
}

Status ProbeBaselines(const WorkerConfig& config, const Status& pytorch) {
  if (!config.baselines.empty()) return {};
  if (config.baseline_builders == 0)
    return Fail(ErrorCode::kMissing,
                "start the worker with --baseline-builders 1, or name a folder of --baselines");
  if (!pytorch) return pytorch;
  return RequireInstalled({ShareDirectory() / "inductor/build_server.py"});
}

Status ProbeAgentSandbox() {
  const auto probe = RunToEnd({.argv = {ProgramDirectory() / "warpsmith-agent", "probe"}},
                              {.capture = {1, 2}, .limit = std::chrono::minutes(1)});
  if (probe && probe->status == 0) return {};
  const std::string message = probe ? probe->captured.at(2) : probe.error().message;
  return Fail(ErrorCode::kMissing,
              fmt::format("agents cannot be sandboxed here ({}); allow user namespaces, or under "
                          "Helm set the pool's `agents: true`",
                          message.substr(0, message.find('\n'))));
}

}  // namespace

std::vector<MissingPart> FindMissingParts(const WorkerConfig& config, DeviceKind kind) {
  std::vector<MissingPart> lacks;
  if (TraitsOf(kind).modelled) return lacks;
  // A part that the operator has not enabled is no reason for a warning.
  const auto note = [&](const char* part, const Status& found, bool enabled = true) {
    if (found) return;
    lacks.push_back({part, found.error().message});
    Log(enabled ? LogLevel::kWarn : LogLevel::kInfo, "part_missing",
        {{"part", part}, {"why", found.error().message}});
  };
  const std::atomic<bool> never = false;
  const Result<PyTorchLocation> location = FindPyTorch(never);
  const Status pytorch = location.and_then([](const PyTorchLocation&) {
    return RequireInstalled({ShareDirectory() / "python/record_models.py"});
  });
  note(kLaunchersPart, ProbeLaunchers());
  note(kPyTorchPart, pytorch);
  note(kExtensionsPart, location.and_then(CheckPythonHeaders));
  note(kCutlassPart, ProbeCutlass(kind));
  note(kBaselinesPart, ProbeBaselines(config, pytorch), config.baseline_builders > 0);
  note(kDirectPart, config.allow_direct ? pytorch : Fail(ErrorCode::kMissing, kDirectIsNotAllowed),
       config.allow_direct);
  // The policy's process reports a list that cannot be read.
  const Result<AgentList> agents = config.models.empty() ? AgentList() : LoadAgents(config.models);
  if (agents && agents->empty())
    note(kAgentsPart, Fail(ErrorCode::kMissing, "its model list has no agent (docs/agents.md)"),
         false);
  else
    note(kAgentsPart, ProbeAgentSandbox());
  return lacks;
}

}  // namespace warpsmith
