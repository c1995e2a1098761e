// warpsmith-oracle --device host|cuda --index N --fd F [--baselines DIR] [--prepared DIR]
// [--announce]: judges candidates for the worker at the other end of descriptor F, which started
// it. One a device.
//
// warpsmith-oracle --packages auto|host|cuda SUITE...: tells tools/baselines what to make for this
// machine.
//
// warpsmith-oracle --task-packages host|cuda ARCHITECTURE FILE: the same for one task, which FILE
// holds as JSON. It opens no device.
//
// warpsmith-oracle --serve-packages: the same for a worker. Each line of the standard input has a
// `device`, an `architecture` and a `task`, and its reply has `orders` or an `error`. For a GPU,
// `architecture` is the result of PackageTarget.
//
// warpsmith-oracle --lint auto|host|cuda SUITE...: looks for tasks that cannot be used, or cheated.
// With --lint-json, it prints the problems as JSON lines.
//
// warpsmith-oracle --compile-listed FILE SUITE...: only compiles the references of the tasks whose
// ids are the lines of FILE.
//
// warpsmith-oracle --lint-batch SUITE: `--lint-json auto` in one process, which lints no task
// twice. `warpsmith import` starts one for each core.
//
// warpsmith-oracle --filter-tasks FILE: runs the filters of `warpsmith synthesize`.
#include <malloc.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/baselines.h"
#include "common/runtime/child_flags.h"
#include "common/runtime/files.h"
#include "common/runtime/integer_variable.h"
#include "common/runtime/log.h"
#include "common/runtime/subprocess.h"
#include "common/wire/codec.h"
#include "common/wire/from_json.h"
#include "devices/cuda/cuda_oracle_device.h"
#include "devices/cuda/device_facts.h"
#include "devices/cuda/torch_cuda.h"
#include "devices/host/cpu_facts.h"
#include "devices/host/host_oracle_device.h"
#include "devices/host/toolchain.h"
#include "evaluator/oracle/baseline.h"
#include "evaluator/oracle/compiled_baseline.h"
#include "evaluator/oracle/empty_call.h"
#include "evaluator/oracle/graph_baseline.h"
#include "evaluator/oracle/lint_cache.h"
#include "evaluator/oracle/lint_suites.h"
#include "evaluator/oracle/metered_device.h"
#include "evaluator/oracle/operator_observer.h"
#include "evaluator/oracle/oracle_server.h"
#include "evaluator/oracle/packages.h"
#include "evaluator/oracle/python_reference.h"
#include "evaluator/oracle/reference.h"
#include "evaluator/oracle/task_filters.h"
#include "evaluator/oracle/work_counts.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {

extern const char kRelease[];  // cmake/Revision.cmake writes it

namespace {

Result<std::unique_ptr<OracleDevice>> OpenCuda(int index) {
  ASSIGN_OR_RETURN(auto device, CudaOracleDevice::Create(index));
  RETURN_IF_ERROR(LoadTorchCuda());
  return device;
}

Result<std::unique_ptr<OracleDevice>> OpenHost(int index) {
  return std::make_unique<HostOracleDevice>(index);
}

using OpenDevice = Result<std::unique_ptr<OracleDevice>> (*)(int index);
const std::map<DeviceKind, OpenDevice> kOpen = {{DeviceKind::kCuda, OpenCuda},
                                                {DeviceKind::kHost, OpenHost}};

Result<std::unique_ptr<OracleDevice>> Open(DeviceKind kind, int index) {
  const auto found = kOpen.find(kind);
  if (found == kOpen.end())
    return Fail(ErrorCode::kInvalidInput,
                std::string("no oracle judges on a device of kind ") + ToString(kind));
  return found->second(index);
}

// Buffer sets are descriptors. Only outputs above the threshold get fresh pages in each call, and
// the empty call charges a candidate for the same ones.
void RaiseLimits() {
  RaiseLimitOfOpenFiles();
  mallopt(M_MMAP_THRESHOLD, kMmapThresholdBytes);
  mallopt(M_TRIM_THRESHOLD, 1 << 30);
}

BaselineKinds BaselinesOf(const DeviceFacts& device, const std::filesystem::path& packages) {
  BaselineKinds kinds{.eager = EagerBaseline(), .others = {}};
  if (TraitsOf(device.kind).memory == BufferMemory::kDevice)
    kinds.others.push_back(GraphBaseline(device.index));
  else
    kinds.empty_call = EmptyCall();
  for (const std::string_view name : kCompiledBaselines)
    kinds.others.push_back(
        CompiledBaseline(name, device, PlatformOf(device, HostInstructionSet()), packages));
  return kinds;
}

// The exit status; kInvalidInput: the command line.
Result<int> Run(int argc, char** argv) {
  ASSIGN_OR_RETURN(
      const ChildFlags flags,
      ChildFlags::Read(argc, argv, {"--device", "--index", "--fd", "--baselines", "--prepared"},
                       {"--announce", "--python-references"}));
  ASSIGN_OR_RETURN(const DeviceKind kind, flags.Device("--device"));
  ASSIGN_OR_RETURN(const int index, flags.Whole("--index"));
  ASSIGN_OR_RETURN(UniqueFd fd, flags.Descriptor("--fd"));
  std::filesystem::path packages;
  if (flags.Has("--baselines")) {
    ASSIGN_OR_RETURN(packages, flags.Text("--baselines"));
  }
  PreparationOptions preparation{.program = kRelease + OracleIdentity("/proc/self/exe")};
  if (flags.Has("--prepared")) {
    ASSIGN_OR_RETURN(preparation.folder, flags.Text("--prepared"));
  }
  if (!preparation.folder.empty() && !MakeDirectories(preparation.folder))
    preparation.folder.clear();
  RaiseLimits();
  FrameSocket supervisor(std::move(fd));
  const Result<int32_t> memory_mib =
      IntegerVariable(kDeviceMemoryVariable, 1, INT32_MAX, "a positive number of MiB");
  const Result<int32_t> timing_attempts =
      IntegerVariable("WARPSMITH_TIMING_ATTEMPTS", 3, 100, "a number from 3 to 100");
  auto device = (memory_mib ? timing_attempts : memory_mib).and_then([&](int32_t) {
    return Open(kind, index);
  });
  if (!device) {
    const OracleFailed failed{InfrastructureKind::kDriver, device.error().message};
    (void)supervisor.Send(Encode(FromOracle(failed)), {}, std::chrono::seconds(10));
    LogError("no_device", {{"why", device.error().message}});
    return ExitStatus(device.error().code);
  }
  // A baseline that runs on the lane's cores has all of them, as a candidate has; one on a device
  // of its own needs a core to launch from.
  ConfigureTorch(TraitsOf(kind).shares_host_cores ? LaneCores() : 1);
  if (std::getenv(kCountWorkVariable) != nullptr) CountOperatorTraffic();
  MeteredDevice metered(**device, int64_t{*memory_mib} << 20);
  if (flags.Has("--python-references")) RETURN_IF_ERROR(EnablePythonReferences(metered));
  // Only now: a driver that starts may have to start programs of its own.
  Confinement confinement = LibrariesAndDevices();
  if (!packages.empty()) confinement.readable.push_back(packages);
  if (!preparation.folder.empty()) confinement.writable.push_back(preparation.folder);
  const SandboxReport sandbox = Confine(confinement);
  if (flags.Has("--announce")) sandbox.Log();
  OracleServer server(std::move(supervisor), metered, kRelease,
                      BaselinesOf((*device)->facts(), packages), {}, preparation, *timing_attempts);
  const Status served = server.Serve();
  if (!served) LogError("stopped", {{"why", served.error().message}});
  return served ? 0 : ExitStatus(served.error().code);
}

int ListPackages(const std::string& device, const std::vector<std::string>& suites) {
  const bool gpu = device == "cuda" || (device == "auto" && !ListCudaDevices().devices.empty());
  const auto opened = Open(gpu ? DeviceKind::kCuda : DeviceKind::kHost, 0);
  if (!opened) {
    LogError("no_device", {{"why", opened.error().message}});
    return ExitStatus(opened.error().code);
  }
  const DeviceFacts& facts = (*opened)->facts();
  return PrintOrders(suites, facts.kind, PlatformOf(facts, HostInstructionSet()));
}

Result<std::vector<PackageOrder>> TaskPackages(const std::string& device,
                                               const std::string& architecture, const Json& json) {
  const DeviceFacts facts{.kind = device == "cuda" ? DeviceKind::kCuda : DeviceKind::kHost,
                          .architecture = architecture};
  Task task;
  RETURN_IF_ERROR(FromJson(json, task));
  // A reference that an oracle would refuse never reaches PyTorch's compiler.
  ConfigureTorch(1);
  RETURN_IF_ERROR(Reference::Compile(task, DeviceKind::kHost, 0));
  return OrderPackages(task, facts.kind, PlatformOf(facts, HostInstructionSet()));
}

Status ListTaskPackages(const std::string& device, const std::string& architecture,
                        const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(file));
  ASSIGN_OR_RETURN(const auto orders, TaskPackages(device, architecture, ParseJson(text)));
  for (const PackageOrder& order : orders) std::cout << order.json << "\n";
  return {};
}

Result<Json> PackagesReply(Json request) {
  if (!request.is_object() || !request["device"].is_string() ||
      !request["architecture"].is_string())
    return Fail(ErrorCode::kInvalidInput, "a request needs a device, an architecture and a task");
  const Json task = request["task"];
  ASSIGN_OR_RETURN(const auto orders, TaskPackages(request.value("device", ""),
                                                   request.value("architecture", ""), task));
  Json reply = {{"orders", Json::array()}};
  for (const PackageOrder& order : orders) reply["orders"].push_back(ParseJsonOrThrow(order.json));
  return reply;
}

int ServePackages() {
  for (std::string line; std::getline(std::cin, line);) {
    const Result<Json> reply = PackagesReply(ParseJson(line));
    std::cout << JsonLine(reply ? *reply : Json{{"error", reply.error().message}}) << "\n"
              << std::flush;
  }
  return 0;
}

LintSettings PrepareLint(const std::string& device, const std::vector<std::string>& suites) {
  ConfigureTorch(1);
  LintSettings settings{.device = device};
  settings.processes = static_cast<size_t>(LaneCores());
  settings.cache = LintCacheFile("/proc/self/exe");
  // Each process of references opens one device, and can then do no more than any oracle.
  settings.open = [suites](DeviceKind kind) {
    auto opened = Open(kind, 0);
    // The user who lints a suite trusts its Python. Without the runner, such a task fails the lint.
    if (opened) (void)EnablePythonReferences(**opened);
    Confinement confinement = LibrariesAndDevices();
    for (const std::string& suite : suites)  // and what lies beside it
      confinement.readable.push_back(std::filesystem::absolute(suite).parent_path());
    Confine(confinement);
    return opened;
  };
  settings.has_gpu = [] { return !ListCudaDevices().devices.empty(); };
  return settings;
}

int Lint(const std::string& device, const std::vector<std::string>& suites, bool json = false) {
  LintSettings settings = PrepareLint(device, suites);
  settings.json = json;
  return LintSuites(suites, settings);
}

int CompileListed(const std::string& list, const std::vector<std::string>& suites) {
  LintSettings settings = PrepareLint("host", suites);
  settings.compile_only = true;
  const Result<std::string> ids = ReadFile(list, size_t{64} << 20);
  if (!ids) {
    std::cerr << ids.error().message << "\n";
    return ExitStatus(ids.error().code);
  }
  settings.only.emplace();
  for (const std::string_view id : SplitAt(*ids, '\n')) settings.only->emplace(id);
  return LintSuites(suites, settings);
}

int LintBatch(const std::vector<std::string>& suites) {
  LintSettings settings = PrepareLint("auto", suites);
  settings.json = true;
  settings.processes = 1;
  return LintSuites(suites, settings);
}

int PrintFilterVerdicts(const std::string& requests) {
  RaiseLimits();
  const Status printed = FilterTasks(requests, PrepareLint("host", {})).and_then(WriteStdout);
  if (!printed) std::cerr << printed.error().message << "\n";
  return printed ? 0 : ExitStatus(printed.error().code);
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  warpsmith::InitLog("oracle");
  if (argc > 1 && std::string_view(argv[1]) == "--lint") {
    if (argc > 3) return warpsmith::Lint(argv[2], {argv + 3, argv + argc});
    warpsmith::LogError("usage", {{"is", "warpsmith-oracle --lint auto|host|cuda SUITE..."}});
    return warpsmith::ExitStatus(warpsmith::ErrorCode::kInvalidInput);
  }
  if (argc > 3 && std::string_view(argv[1]) == "--compile-listed")
    return warpsmith::CompileListed(argv[2], {argv + 3, argv + argc});
  if (argc > 3 && std::string_view(argv[1]) == "--lint-json")
    return warpsmith::Lint(argv[2], {argv + 3, argv + argc}, /*json=*/true);
  if (argc == 3 && std::string_view(argv[1]) == "--lint-batch")
    return warpsmith::LintBatch({argv[2]});
  if (argc == 3 && std::string_view(argv[1]) == "--filter-tasks")
    return warpsmith::PrintFilterVerdicts(argv[2]);
  if (argc > 3 && std::string_view(argv[1]) == "--packages")
    return warpsmith::ListPackages(argv[2], {argv + 3, argv + argc});
  if (argc == 2 && std::string_view(argv[1]) == "--serve-packages")
    return warpsmith::ServePackages();
  if (argc == 5 && std::string_view(argv[1]) == "--task-packages") {
    const warpsmith::Status listed = warpsmith::ListTaskPackages(argv[2], argv[3], argv[4]);
    if (!listed) std::cerr << listed.error().message << "\n";
    return listed ? 0 : warpsmith::ExitStatus(listed.error().code);
  }
  const auto status = warpsmith::Run(argc, argv);
  if (status) return *status;
  warpsmith::LogError("usage", {{"is", "warpsmith-oracle --device host|cuda --index N --fd F"},
                                {"why", status.error().message}});
  return warpsmith::ExitStatus(status.error().code);
}
