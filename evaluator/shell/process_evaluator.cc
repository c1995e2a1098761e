#include "evaluator/shell/process_evaluator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <system_error>

#include "common/base/check.h"
#include "common/model/devices/device_kind.h"
#include "common/model/devices/worker_parts.h"
#include "common/runtime/cgroup_limits.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/integer_variable.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/runtime/triton_installation.h"
#include "devices/host/toolchain.h"
#include "evaluator/core/compiled.h"
#include "evaluator/shell/baseline_builder.h"
#include "evaluator/shell/cores.h"
#include "evaluator/shell/evaluation_seeds.h"
#include "evaluator/shell/gpu_presence.h"
#include "evaluator/shell/lane.h"
#include "evaluator/shell/sequence_runner.h"
#include "evaluator/shell/suspension_retry.h"
#include "evaluator/shell/task_queries.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// Returns the GPUs or the host device that this worker should open.
Result<std::vector<int>> DevicesToOpen(DeviceKind kind, const ProcessEvaluatorOptions& options) {
  if (kind != DeviceKind::kCuda) return std::vector{0};
  const std::vector<int> gpus =
      UnreservedDevices(CountGpus(options.system_root), options.reserved_gpus);
  // Two workers on one GPU would time kernels in each other's time slices.
  if (!gpus.empty() && std::ssize(gpus) < options.node_share.count)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} workers cannot divide {} free GPU{}: start at most {}; one worker "
                            "uses all of its GPUs",
                            options.node_share.count, gpus.size(), gpus.size() == 1 ? "" : "s",
                            gpus.size()));
  return PartOf(gpus, options.node_share);
}

WorkerResources FindResources(const ProcessEvaluatorOptions& options) {
  const CgroupLimits cgroup = ReadCgroupLimits(options.system_root);
  const auto physical = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  const uint64_t limit = std::min(cgroup.memory_bytes.value_or(physical), physical);
  // Rounding a quota up would throttle the threads that time kernels.
  const auto allowed = static_cast<double>(AllowedCores().size());
  const auto cores = static_cast<int>(std::min(allowed, cgroup.cpus.value_or(allowed)));
  const int workers = options.node_share.count;
  return {.cores = std::max(cores / workers, 1),
          .memory_bytes = options.memory_bytes > 0 ? std::min(options.memory_bytes, limit)
                                                   : limit / static_cast<uint64_t>(workers),
          .memory_is_limited =
              options.memory_bytes > 0 || (options.fits_cgroup && cgroup.memory_bytes)};
}

// More threads than the CPU quota allows would crowd the host device's slot by themselves.
Result<CorePlan> PlanCores(const ProcessEvaluatorOptions& options) {
  ASSIGN_OR_RETURN(int most, IntegerVariable("WARPSMITH_HOST_CORES", 1, INT32_MAX,
                                             "a positive number of cores"));
  if (most == 0) most = options.shares_machine ? 1 : FindResources(options).cores;
  CorePlan cores = SplitCores(CoresOf(options.node_share));
  cores.lane = SomeOf(cores.lane, most, getpid());
  return cores;
}

// These checks of the host device need its plugin in the installed g++.
std::vector<std::string> SkippedChecks(DeviceKind kind) {
  if (kind != DeviceKind::kHost ||
      TakesPlugin(Toolchain().gxx, ShareDirectory() / "host" / kGccPlugin))
    return {};
  return {"races", "misaligned accesses", "overruns of dynamic shared memory"};
}

}  // namespace

bool HasGpus() { return CountGpus() > 0 || !HiddenGpuProblem().empty(); }

std::vector<int> UnreservedDevices(int count, const std::vector<int>& reserved) {
  std::vector<int> all, free;
  for (int index = 0; index < count; ++index) {
    all.push_back(index);
    if (std::ranges::find(reserved, index) == reserved.end()) free.push_back(index);
  }
  return free.empty() ? all : free;
}

ChildPrograms ChildPrograms::Installed() {
  fs::path folder = ProgramDirectory();
  return {folder / "warpsmith-compiler", folder / "warpsmith-oracle", folder / "warpsmith-runner",
          folder / "warpsmith-recorder"};
}

struct ProcessEvaluator::Impl {
  Options options;
  // The device slots and the baselines' builds take turns on a GPU through the locks in this
  // folder, unless the environment names another.
  TempDirectory own_locks;
  SuspensionRetry retry{[this](EvaluationOrder order, SuspensionRetry::Done done) {
    if (order.query != TaskQuery::kNone) return AnswerQuery(std::move(order), std::move(done));
    Evaluate(std::move(order), std::move(done));
  }};
  ResourcePlan plan;
  std::vector<DeviceFacts> devices;
  std::vector<std::string> unusable_gpus;
  std::unique_ptr<SequenceRunner> sequences;  // It outlives the lanes, which use its recorders.
  std::vector<std::unique_ptr<Lane>> lanes;
  std::unique_ptr<BaselineBuilder> builder;
  std::unique_ptr<TaskQueries> queries;
  std::unique_ptr<EvaluationSeeds> seeds;

  void Evaluate(EvaluationOrder order, std::function<void(Evaluation)> done);
  void AnswerQuery(EvaluationOrder order, std::function<void(Evaluation)> done);

  // Starts the lanes of one kind; those that cannot work are left out. The reason of the last one.
  std::string StartLanes(DeviceKind kind, const std::vector<int>& indices,
                         const std::vector<int>& cores) {
    plan = PlanResources(FindResources(options), {.device_slots = static_cast<int>(indices.size()),
                                                  .on_gpus = kind == DeviceKind::kCuda,
                                                  .allow_direct = options.allow_direct,
                                                  .compilers = options.compilers,
                                                  .baseline_builders = options.baseline_builders});
    std::vector<std::unique_ptr<Lane>> started;
    const fs::path prepared = options.cache_directory.empty()
                                  ? fs::path()
                                  : fs::absolute(options.cache_directory / "prepared");
    for (const int index : indices) {
      started.push_back(std::make_unique<Lane>(LaneOptions{.kind = kind,
                                                           .index = index,
                                                           .programs = options.programs,
                                                           .limits = options.limits,
                                                           .log_directory = options.log_directory,
                                                           .cores = cores,
                                                           .clock_lock = options.clock_lock,
                                                           .baselines = options.baselines,
                                                           .allow_direct = options.allow_direct,
                                                           .solution_bytes = plan.solution_bytes,
                                                           .prepared = prepared,
                                                           .own_locks = own_locks.path()}));
    }
    const auto& triton = InstalledTriton();  // The oracles start meanwhile.
    std::string why;
    for (auto& lane : started) {
      Result<DeviceFacts> facts = lane->Ready();
      if (facts) {
        facts->triton = triton ? triton->version : "";
        facts->skipped_checks = SkippedChecks(kind);
        LogInfo("device", {{"kind", ToString(facts->kind)},
                           {"index", facts->index},
                           {"name", facts->name},
                           {"architecture", facts->architecture},
                           {"triton", triton ? triton->version : triton.error().message}});
        devices.push_back(*std::move(facts));
        lanes.push_back(std::move(lane));
      } else {
        why = facts.error().message;
        if (const std::string hidden =
                kind == DeviceKind::kCuda ? HiddenGpuProblem(options.system_root) : "";
            !hidden.empty())
          why += "; " + hidden;
        LogWarn("no_device", {{"kind", ToString(kind)}, {"why", why}});
        if (kind == DeviceKind::kCuda) unusable_gpus.push_back(why);
      }
    }
    return why;
  }
};

ProcessEvaluator::ProcessEvaluator(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Result<std::unique_ptr<ProcessEvaluator>> ProcessEvaluator::Start(Options options) {
  const auto words = RealDeviceWords();
  if (std::find(words.begin(), words.end(), options.device) == words.end()) {
    return Fail(ErrorCode::kInvalidInput, fmt::format("no device '{}': write one of {}",
                                                      options.device, fmt::join(words, ", ")));
  }
  for (const fs::path& program :
       {options.programs.compiler, options.programs.oracle, options.programs.runner}) {
    std::error_code ignored;
    if (!fs::exists(program, ignored)) {
      return Fail(ErrorCode::kMissing,
                  "no program " + program.string() + ": build or install all of Warpsmith");
    }
  }
  if (!options.baselines.empty()) {
    std::error_code ignored;
    options.baselines = fs::absolute(options.baselines, ignored);
    if (!fs::is_directory(options.baselines, ignored))
      return Fail(ErrorCode::kInvalidInput,
                  "no folder " + options.baselines.string() +
                      " of compiled references: make it with tools/baselines, or name none");
  }
  if (!options.log_directory.empty()) RETURN_IF_ERROR(MakeDirectories(options.log_directory));

  auto impl = std::make_unique<Impl>();
  impl->options = options;
  ASSIGN_OR_RETURN(impl->seeds, EvaluationSeeds::FromEnvironment());
  ASSIGN_OR_RETURN(const CorePlan cores, PlanCores(options));
  // All devices of the best kind that works here.
  std::string why;
  bool cores_owned = false;
  for (const DeviceTraits& traits : AllDeviceTraits()) {
    if (!impl->lanes.empty()) break;
    if (traits.modelled) continue;
    if (options.device != "auto" && options.device != ToString(traits.kind)) continue;
    cores_owned = traits.shares_host_cores;
    ASSIGN_OR_RETURN(const std::vector<int> indices, DevicesToOpen(traits.kind, options));
    if (!indices.empty()) {
      if (!cores_owned) {
        ASSIGN_OR_RETURN(impl->own_locks, TempDirectory::Make("warpsmith-locks"));
      }
      why = fmt::format(
          "no {} device: {}", ToString(traits.kind),
          impl->StartLanes(traits.kind, indices, cores_owned ? cores.lane : std::vector<int>{}));
    } else if (why = traits.kind == DeviceKind::kCuda ? HiddenGpuProblem(options.system_root) : "";
               !why.empty()) {
      LogWarn("no_device", {{"kind", ToString(traits.kind)}, {"why", why}});
      impl->unusable_gpus.push_back(why);
    } else {
      why = fmt::format("this machine has no {}", traits.noun);
    }
  }
  if (impl->lanes.empty()) return Fail(ErrorCode::kMissing, why);

  const CompilerPool::Options pool{.compilers = impl->plan.compilers,
                                   .program = options.programs.compiler,
                                   .log_directory = options.log_directory,
                                   .scratch_directory = options.scratch_directory,
                                   .cache_directory = options.cache_directory,
                                   .cores = cores_owned ? cores.rest : std::vector<int>{},
                                   .limits = options.limits,
                                   .recorders = impl->plan.recorders,
                                   .budget_bytes = impl->plan.compile_budget_bytes};
  ASSIGN_OR_RETURN(impl->sequences, SequenceRunner::Start(pool, options.programs.recorder));
  impl->builder = std::make_unique<BaselineBuilder>(
      BaselineBuilder::Options{.folder = options.baselines,
                               .builders = options.baseline_builders,
                               .oracle = options.programs.oracle,
                               .cores = cores_owned ? cores.rest : std::vector<int>{},
                               .memory_bytes = impl->plan.builder_bytes,
                               .own_locks = impl->own_locks.path()});
  impl->queries = std::make_unique<TaskQueries>(
      TaskQueries::Options{.oracle = options.programs.oracle,
                           .cores = cores_owned ? cores.rest : std::vector<int>{},
                           .open_generator = options.open_generator,
                           .own_locks = impl->own_locks.path()});
  return std::unique_ptr<ProcessEvaluator>(new ProcessEvaluator(std::move(impl)));
}

// The compilers' and recorders' threads submit to the lanes, so they must end first.
ProcessEvaluator::~ProcessEvaluator() {
  impl_->retry.Stop();
  impl_->sequences->Stop();
}

std::vector<DeviceFacts> ProcessEvaluator::Devices() const { return impl_->devices; }

const std::vector<std::string>& ProcessEvaluator::UnusableGpus() const {
  return impl_->unusable_gpus;
}

const ResourcePlan& ProcessEvaluator::Resources() const { return impl_->plan; }

std::vector<int> ProcessEvaluator::ChildPids() const {
  std::vector<int> pids = impl_->sequences->compilers().ChildPids();
  for (const auto& lane : impl_->lanes) {
    std::vector<int> of_lane = lane->ChildPids();
    pids.insert(pids.end(), of_lane.begin(), of_lane.end());
  }
  return pids;
}

Outcome ProcessEvaluator::TryCompiler(int device_index) {
  const DeviceFacts& device = impl_->devices.at(static_cast<size_t>(device_index));
  std::promise<Outcome> ended;
  impl_->sequences->compilers().Submit({.text = kControlCandidate,
                                        .device_kind = device.kind,
                                        .architecture = device.architecture,
                                        .toolkit = device.toolkit},
                                       [&](CompileDone done) {
                                         const auto* outcome = std::get_if<Outcome>(&done.result);
                                         ended.set_value(outcome ? *outcome : Outcome(Correct{}));
                                       });
  return ended.get_future().get();
}

void ProcessEvaluator::PrepareBaseline(SharedTask task, int device_index,
                                       const std::vector<std::string>& baselines, bool holdout,
                                       const std::function<void(Status)>& done) {
  impl_->builder->Prepare(*task, impl_->devices.at(static_cast<size_t>(device_index)), baselines,
                          holdout, done);
}

void ProcessEvaluator::Submit(EvaluationOrder order, std::function<void(Evaluation)> done) {
  CHECK(order.device_index >= 0 && static_cast<size_t>(order.device_index) < impl_->devices.size(),
        "an order names one of the evaluator's lanes");
  impl_->retry.Submit(std::move(order), std::move(done));
}

void ProcessEvaluator::Impl::AnswerQuery(EvaluationOrder order,
                                         std::function<void(Evaluation)> done) {
  const auto index = static_cast<size_t>(order.device_index);
  const DeviceFacts& device = devices[index];
  const auto finish = [record = Evaluation{.candidate_hash = Sha256Hex(order.candidate),
                                           .task = order.task->id,
                                           .device = device,
                                           .depth = order.depth},
                       log_bytes = options.limits.log_bytes, done = std::move(done)](
                          Outcome outcome, std::string answer, std::vector<StageTime> stages = {}) {
    Evaluation answered = record;
    answered.stages = std::move(stages);
    answered.outcome = std::move(outcome);
    answered.log = CutLog(std::move(answer), log_bytes);
    done(std::move(answered));
  };
  const bool prepares = order.query == TaskQuery::kPrepare;
  if (order.query != TaskQuery::kBaseline && !prepares)
    return queries->Submit({order.query, std::move(order.task), device, finish});
  if (!options.allow_direct && order.task->python_reference)
    return finish(MissingPartFailure({kDirectPart, kDirectIsNotAllowed}), "");
  lanes[index]->Submit(
      {.task = std::move(order.task),
       .compiled =
           std::make_shared<const CompiledCandidate>(CompiledCandidate{.device_kind = device.kind}),
       .seed = seeds->Next("baseline"),
       .baselines = std::move(order.baselines),
       .baselines_only = !prepares,
       .prepare_only = prepares,
       .done = [finish](EvaluateReply reply, const std::optional<GpuState>&) {
         finish(std::move(reply.outcome), std::move(reply.log), std::move(reply.stages));
       }});
}

void ProcessEvaluator::Impl::Evaluate(EvaluationOrder order, std::function<void(Evaluation)> done) {
  const auto index = static_cast<size_t>(order.device_index);
  if (order.seed == 0)
    order.seed =
        seeds->Next(fmt::format("{} {}", Sha256Hex(order.candidate), ToString(order.depth)));
  sequences->Submit(
      {.sequence = {std::move(order),
                    {devices[index], options.allow_direct, options.limits.log_bytes}},
       .done = [done = std::move(done)](EvaluationEnded ended) { done(std::move(ended.record)); },
       .lane = lanes[index].get(),
       .baselines = builder.get()});
}

}  // namespace warpsmith
