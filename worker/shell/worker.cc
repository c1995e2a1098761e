#include "worker/shell/worker.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>

#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/model/devices/device_kind.h"
#include "common/model/runs/policy_kind.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/keyring.h"
#include "common/runtime/log.h"
#include "common/serving/model_list.h"
#include "common/weights/weights_puller.h"
#include "evaluator/shell/cores.h"
#include "evaluator/shell/failure_attribution.h"
#include "evaluator/shell/process_evaluator.h"
#include "evaluator/simulated/simulated_evaluator.h"
#include "generator/aten/shell/default_kernels.h"
#include "worker/clockd/clockd_lock.h"
#include "worker/shell/clockd_watch.h"
#include "worker/shell/gpu_claims.h"
#include "worker/shell/gpu_watch.h"
#include "worker/shell/loop.h"
#include "worker/shell/missing_parts.h"
#include "worker/shell/policy_child.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// A served model may think for longer than a grammar ever computes. Requests with long timeouts
// extend this limit (common/model/episodes/reply_time.h).
constexpr Duration kLongestThought = std::chrono::minutes(60);

// Returns 0 for a list that cannot be read, which the policy's process reports.
Duration LongestListedTimeout(const std::string& models) {
  Duration longest{};
  if (models.empty()) return longest;
  for (const auto& [name, model] : LoadModels(models, {.samples = false}).value_or(ModelList()))
    longest = std::max(longest, model.timeout);
  return longest;
}

// Returns how many episodes of trained models the worker holds beside its capacity. Each has a
// connection in the policy's process, which gets the same limit of open files as this one.
uint32_t SamplingCredits(const WorkerConfig& config, int devices) {
  constexpr rlim_t kPerDevice = 1024;
  constexpr rlim_t kMost = 8192;
  if (config.capacity > 0 || config.models.empty()) return 0;
  rlimit files{RLIM_INFINITY, RLIM_INFINITY};
  ::getrlimit(RLIMIT_NOFILE, &files);
  return static_cast<uint32_t>(
      std::min({kPerDevice * static_cast<rlim_t>(devices), kMost, files.rlim_max / 2}));
}

// What a worker keeps in these folders is emptied when it starts. Where no worker has lived yet,
// what stands there is somebody else's.
Status CheckOwn(const fs::path& directory) {
  std::error_code ignored;
  if (fs::exists(directory / "lock", ignored) && fs::is_directory(directory / "log", ignored))
    return {};
  for (const char* name : {"weights", "scratch"}) {
    const fs::path folder = directory / name;
    if (!fs::exists(fs::symlink_status(folder, ignored))) continue;
    if (fs::is_directory(folder, ignored) && fs::is_empty(folder, ignored)) continue;
    return Fail(ErrorCode::kInvalidInput, folder.string() +
                                              " exists and was not created by a worker, which "
                                              "would empty it: choose another --directory");
  }
  return {};
}

Result<NodeShare> ParseNodeShare(std::string_view text) {
  const size_t slash = text.find('/');
  const auto number = ParseWhole<uint16_t>(text.substr(0, slash));
  const auto count = ParseWhole<uint16_t>(slash == text.npos ? "" : text.substr(slash + 1));
  if (!number || !count || *number < 1 || *number > *count)
    return Fail(ErrorCode::kInvalidInput, "node_share: write K/N with K from 1 to N, as 2/8");
  return NodeShare{.index = *number - 1, .count = *count};
}

void LogResources(const ResourcePlan& plan) {
  const WorkerResources& has = plan.resources;
  LogInfo("resources", {{"cores", has.cores},
                        {"memory_mb", has.memory_bytes >> 20},
                        {"compilers", plan.compilers},
                        {"recorders", plan.recorders},
                        {"compile_budget_mb", plan.compile_budget_bytes >> 20},
                        {"builder_mb", plan.builder_bytes >> 20},
                        {"solution_mb", plan.solution_bytes >> 20}});
  if (!has.memory_is_limited || has.memory_bytes >= plan.needed_bytes) return;
  LogWarn("memory_low", {{"memory_mb", has.memory_bytes >> 20},
                         {"needed_mb", plan.needed_bytes >> 20},
                         {"why", plan.total_bytes > has.memory_bytes
                                     ? "a candidate can get this worker killed: raise its limit"
                                     : "candidates get less memory than usual: raise its limit"}});
}

Result<std::unique_ptr<Evaluator>> MakeEvaluator(const WorkerConfig& config, const fs::path& logs,
                                                 size_t* unusable_gpus) {
  ASSIGN_OR_RETURN(const NodeShare share, ParseNodeShare(config.node_share));
  const auto kind = ParseWord<DeviceKind>(config.device);
  if (kind && TraitsOf(*kind).modelled) {
    std::unique_ptr<ExternalClock> clock;
    if (!config.simulated_clock.empty()) {
      auto connected = ExternalClock::Connect(config.simulated_clock);
      if (!connected) return Wrap(connected.error(), "simulated_clock");
      clock = std::move(*connected);
    }
    return std::make_unique<SimulatedEvaluator>(
        SimulatedOptions{.devices = config.simulated_devices,
                         .seed = static_cast<uint64_t>(config.simulated_seed),
                         .delay = config.simulated_delay,
                         .trouble = config.simulated_trouble},
        std::move(clock));
  }
  fs::path scratch = fs::path(config.directory) / "scratch";
  std::error_code ignored;
  fs::remove_all(scratch, ignored);  // of a worker that was killed
  const fs::path cache = config.cache_directory.empty() ? fs::path(config.directory) / "compiled"
                                                        : fs::path(config.cache_directory);
  fs::path baselines = config.baselines;
  if (config.baseline_builders > 0) {
    if (baselines.empty()) baselines = fs::path(config.directory) / "baselines";
    RETURN_IF_ERROR(MakeDirectories(baselines));
  }
  std::vector<int> reserved;
  for (const std::string_view word : SplitAt(config.reserved_gpus, ',')) {
    if (word.empty()) continue;
    const auto index = ParseWhole<int>(word);
    if (!index) return Fail(ErrorCode::kInvalidInput, "reserved_gpus: write GPU indices, as 0,1");
    reserved.push_back(*index);
  }
  EvaluationLimits limits;
  limits.cache_file_bytes = static_cast<uint64_t>(config.cache_mb) << 20;
  ASSIGN_OR_RETURN(
      auto evaluator,
      ProcessEvaluator::Start({.device = config.device,
                               .compilers = config.compilers,
                               .log_directory = logs,
                               .scratch_directory = scratch,
                               .cache_directory = cache,
                               .limits = limits,
                               .baselines = baselines,
                               .baseline_builders = config.baseline_builders,
                               .reserved_gpus = reserved,
                               .clock_lock = LocksOfClockd(config.clockd, config.clock_mhz),
                               .allow_direct = config.allow_direct,
                               .open_generator = OpenDefaultKernels,
                               .fits_cgroup = true,
                               .shares_machine = true,
                               .memory_bytes = static_cast<uint64_t>(config.memory_mb) << 20,
                               .node_share = share}));
  *unusable_gpus = evaluator->UnusableGpus().size();
  if (*unusable_gpus > 0 && evaluator->Devices().front().kind != DeviceKind::kCuda)
    return Fail(ErrorCode::kMissing,
                evaluator->UnusableGpus().front() + "; or judge on the CPU with --device host");
  LogResources(evaluator->Resources());
  // Such a lane owns its cores; this thread and what it starts from here on use the others.
  if (TraitsOf(evaluator->Devices().front().kind).shares_host_cores) {
    StayOn(SplitCores(CoresOf(share)).rest);
  }
  return evaluator;
}

// Returns the devices for the first registration. A clock counts as locked only if clockd answers.
std::vector<DeviceFacts> Offered(std::vector<DeviceFacts> devices, const WorkerConfig& config) {
  if (config.clockd.empty()) return devices;
  const LockableGpus lockable = AskLockableGpus(config.clockd);
  if (!lockable.problem.empty()) LogWarn("clock_observed", {{"why", lockable.problem}});
  for (DeviceFacts& device : devices) device.clock_mode = lockable.ModeOf(device);
  return devices;
}

}  // namespace

Result<Exit> RunWorkerProcess(const WorkerConfig& config, StopSignals& signals) {
  RETURN_IF_ERROR(CheckOwn(config.directory));
  const fs::path logs = fs::path(config.directory) / "log";
  RETURN_IF_ERROR(MakeDirectories(logs));
  // Two workers in one folder would empty each other's scratch.
  ASSIGN_OR_RETURN(const UniqueFd lock, LockDirectory(config.directory, "worker"));
  const fs::path policy = config.policy_program.empty() ? ProgramDirectory() / "warpsmith-policy"
                                                        : fs::path(config.policy_program);
  std::vector<std::string> policies;
  for (const std::string_view kind : SplitAt(config.policies, ','))
    if (!kind.empty()) policies.emplace_back(kind);
  for (const std::string_view kind : {std::string_view("llm"), kTrainedLlm})
    if (!config.models.empty() && std::ranges::find(policies, kind) == policies.end())
      policies.emplace_back(kind);
  if (!policies.empty() && !fs::exists(policy)) {
    return Fail(ErrorCode::kMissing,
                "no program " + policy.string() + ": install it, or run with --policies ''");
  }
  ASSIGN_OR_RETURN(const auto keyring, OpenKeyring(config.keys, Role::kWorker));
  std::optional<ClientKeys> to_coordinator, to_learner;
  if (keyring) {
    ASSIGN_OR_RETURN(to_coordinator, keyring->ConnectTo(Role::kCoordinator));
    ASSIGN_OR_RETURN(to_learner, keyring->ConnectTo(Role::kLearner));
  }
  size_t unusable_gpus = 0;
  ASSIGN_OR_RETURN(auto evaluator, MakeEvaluator(config, logs, &unusable_gpus));
  const GpuClaims claims(evaluator->Devices());
  for (const std::string& uuid : claims.shared())
    LogWarn("gpu_shared", {{"gpu", uuid},
                           {"why",
                            "another worker on this machine offers it too, which distorts timings: "
                            "divide the GPUs with node_share or CUDA_VISIBLE_DEVICES"}});
  const std::vector<MissingPart> lacks =
      FindMissingParts(config, evaluator->Devices().front().kind);
  evaluator = std::make_unique<AttributingEvaluator>(std::move(evaluator), lacks);
  // `warpsmith up` waits for this file before it reports that its GPUs are ready.
  RETURN_IF_ERROR(WriteFileAtomically(logs / kDevicesReadyFile, ""));
  // Now that this thread keeps off the measured cores, so do those that it starts.
  ASSIGN_OR_RETURN(const auto server, MetricsServer::Start(config.metrics, "worker"));
  std::optional<WorkerMetrics> metrics;
  if (server) metrics.emplace(*server, unusable_gpus);
  const std::string name = MakeRoutingId("worker");
  ASSIGN_OR_RETURN(auto connected,
                   DealerTransport::Connect(config.coordinator, name, to_coordinator));
  // Shared with the thread that watches signals, which outlives this function.
  std::shared_ptr<DealerTransport> transport = std::move(connected);
  WorkerInbox inbox(*transport);
  auto tell = [&](WorkerEvent event) { inbox.Tell(std::move(event)); };
  const auto devices = static_cast<int>(evaluator->Devices().size());
  const Duration listed_reply_timeout = LongestListedTimeout(config.models);
  std::optional<PolicyChild> child;
  if (!policies.empty()) {
    PolicyChild::Options options{.program = policy,
                                 .models = config.models,
                                 .devices = devices,
                                 .log_directory = logs,
                                 .listed_reply_timeout = listed_reply_timeout};
    if (!config.models.empty()) options.answer = kLongestThought;
    child.emplace(std::move(options), tell);
  }
  WeightsPuller puller(
      {.directory = fs::path(config.directory) / "weights", .keys = std::move(to_learner)},
      [&](PullEvent event) { std::visit([&](auto& one) { tell(std::move(one)); }, event); });
  GpuFaults faults(evaluator->Devices());
  const std::jthread gpu_watch = WatchGpus(evaluator->Devices(), faults, config.gpu_watch, tell);
  const std::jthread clockd_watch = WatchClockd(config.clockd, config.gpu_watch, tell);
  signals.Watch([transport] { transport->Wake(); });

  LogInfo("started", {{"worker", name},
                      {"coordinator", config.coordinator},
                      {"device", ToString(evaluator->Devices().front().kind)}});
  char host[65] = "host";
  ::gethostname(host, sizeof host - 1);
  fs::path directory = fs::absolute(config.directory).lexically_normal();
  if (!directory.has_filename()) directory = directory.parent_path();  // it ends with a slash
  const std::string folder = directory.filename();
  Exit exit =
      RunWorker({.name = name,
                 .place = folder.empty() ? host : fmt::format("{}/{}", host, folder),
                 .devices = Offered(evaluator->Devices(), config),
                 .policies = policies,
                 .capacity = static_cast<uint32_t>(
                     config.capacity > 0 ? config.capacity : kCapacityPerDevice * devices),
                 .sampling_credits = SamplingCredits(config, devices),
                 .longest_answer =
                     config.models.empty() ? WorkerCoreOptions().longest_answer : kLongestThought,
                 .listed_reply_timeout = listed_reply_timeout,
                 .drain_grace = config.drain_grace,
                 .prelude = ReadFile(ShareDirectory() / "prompts/prelude.md").value_or(""),
                 .lacks = lacks,
                 .node = config.node.empty() ? host : config.node},
                {.transport = *transport,
                 .inbox = inbox,
                 .evaluator = *evaluator,
                 .ask_policy = [&](AskPolicy question) { child->Ask(std::move(question)); },
                 .pull_weights = [&](PullWeights pull) { puller.Pull(std::move(pull)); },
                 .stop_requested = [&] { return signals.requested(); },
                 .drain_grace = config.drain_grace,
                 .metrics = metrics ? &*metrics : nullptr,
                 .review = [&](Evaluation& evaluation) { faults.Mask(evaluation); }});
  evaluator.reset();  // its last answers go to the inbox
  return exit;
}

}  // namespace warpsmith
