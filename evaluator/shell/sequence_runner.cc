#include "evaluator/shell/sequence_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "common/model/candidates/candidate.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/sha256.h"
#include "common/runtime/triton_installation.h"
#include "evaluator/core/own_widths.h"
#include "evaluator/judgement/accepted_sizes.h"
#include "evaluator/recorder/core/problem_binding.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/shell/baseline_builder.h"
#include "evaluator/shell/lane.h"

namespace warpsmith {
namespace {

constexpr size_t kExtensionSourceCacheBytes = 16 << 20;

Outcome EvaluatorStops() {
  return Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"};
}

// Identifies all code that a recorder executes for this order.
std::string HostCodeKey(const PrepareOrder& order, const std::string& text) {
  const auto& problem = order.task->problem;
  return Sha256Hex(text) +
         (problem ? Sha256Hex(problem->source) + Sha256Hex(BindingWithProtocol(*order.task)) : "");
}

// Other failures may come from the limits of the recorder or of the host device.
bool FailsOnAGpuToo(const Outcome& failure) {
  if (std::holds_alternative<LaunchError>(failure)) return CauseOf(failure) != Cause::kHostMemory;
  return std::holds_alternative<CompileError>(failure) || CauseOf(failure) == Cause::kLaunchShape;
}

double MillisecondsSince(TimePoint start) {
  return std::chrono::duration<double, std::milli>(SystemClock().Now() - start).count();
}

// A solution for fixed sizes may fail on others, or leave them to PyTorch.
bool RefusesSizes(const Task& task, const PreparedCandidate& prepared) {
  if (const std::optional<Outcome>& failure = prepared.recorded.failure)
    return std::holds_alternative<LaunchError>(*failure) ||
           std::holds_alternative<Rejected>(*failure) ||
           std::holds_alternative<CompileError>(*failure);
  return IsPythonForm(prepared.form) && std::ranges::any_of(task.host_cases, [&](const Case& one) {
           return one.role == CaseRole::kTrain &&
                  std::ranges::count(prepared.recorded.without_kernel, one.dims) > 0;
         });
}

// Records the problem's own sizes, at which host code sees the limits of a GPU.
PrerecordedCases RecordOwnSizes(const PrepareOrder& order, const PreparedCandidate& prepared,
                                const std::atomic<bool>& stopping) {
  Task task = *order.task;
  task.host_cases = {{CaseRole::kEdge, task.cuda_cases.front().dims}};
  const auto& compiled = std::get<std::shared_ptr<const CompiledCandidate>>(prepared.result);
  return prepared.recorder->RecordAhead(task, *compiled, WithLimitsOfLargestGpu(order.device), {0},
                                        std::nullopt, stopping);
}

void FailAtOwnSizes(const Task& task, Outcome failure, PreparedCandidate& prepared) {
  if (std::string* const message = MessageOf(failure)) {
    *message += "; at the problem's own sizes";
    for (const auto& [name, size] : task.cuda_cases.front().dims)
      *message += fmt::format(" {}={}", name, size);
  }
  prepared.result = std::move(failure);
}

// The host device runs smaller cases, where a grid or a block may still fit a GPU's limits.
void CheckOwnSizes(const PrepareOrder& order, PreparedCandidate& prepared,
                   const std::atomic<bool>& stopping) {
  std::optional<Outcome> failure = RecordOwnSizes(order, prepared, stopping).failure;
  if (failure && FailsOnAGpuToo(*failure))
    FailAtOwnSizes(*order.task, std::move(*failure), prepared);
}

// The host code failed on sizes that the importer chose. That is its fault only if it also fails on
// the problem's own sizes.
void RecordAcceptedSizes(const PrepareOrder& order, PreparedCandidate& prepared,
                         const std::atomic<bool>& stopping) {
  const auto& compiled = *std::get<std::shared_ptr<const CompiledCandidate>>(prepared.result);
  Task task = *order.task;
  const auto record = [&](std::vector<Case> cases, std::optional<uint64_t> seed) {
    task.host_cases = std::move(cases);
    std::vector<size_t> all(task.host_cases.size());
    std::iota(all.begin(), all.end(), 0);
    return prepared.recorder->RecordAhead(task, compiled, order.device, all, seed, stopping);
  };
  const auto is_accepted = [&](const PrerecordedCases& probe) {
    return !probe.failure && (probe.without_kernel.empty() || !IsPythonForm(compiled.form));
  };
  PrerecordedCases own = RecordOwnSizes(order, prepared, stopping);
  if (own.failure && own.failure != prepared.recorded.failure)
    return FailAtOwnSizes(task, std::move(*own.failure), prepared);
  const auto cases = AcceptedCases(*order.task, [&](const Dims& dims) {
    return dims == order.task->cuda_cases.front().dims
               ? is_accepted(own)
               : is_accepted(record({{CaseRole::kEdge, dims}}, std::nullopt));
  });
  if (!cases) return;
  const uint64_t bytes = LargestCaseBytes(task, *cases);
  if (bytes > std::max(kMaxResizedCaseBytes, LargestCaseBytes(task, order.task->host_cases))) {
    prepared.recorded.failure =
        RefusedSizes(fmt::format("the smallest case that it accepts takes {} MiB", bytes >> 20));
    return;
  }
  prepared.recorded = record(*cases, order.seed);
  prepared.resized_task = std::make_shared<const Task>(std::move(task));
}

}  // namespace

SequenceRunner::SequenceRunner(const CompilerPool::Options& options,
                               const std::filesystem::path& recorder)
    : launcher_options_{recorder, options.cores, options.limits.record},
      models_({options.log_directory, options.cores, options.limits.record}),
      extension_sources_(kExtensionSourceCacheBytes),
      recordings_(options.limits.recording_cache_bytes),
      earlier_(options.cache_directory),
      recorders_(options.recorders) {}

Result<std::unique_ptr<SequenceRunner>> SequenceRunner::Start(
    const CompilerPool::Options& options, const std::filesystem::path& recorder) {
  std::unique_ptr<SequenceRunner> runner(new SequenceRunner(options, recorder));
  ASSIGN_OR_RETURN(runner->compilers_, CompilerPool::Start(options));
  return runner;
}

void SequenceRunner::Stop() {
  recorders_.Stop();
  // The pool ends after the lock is released, because its last callbacks may call Compile.
  std::unique_ptr<CompilerPool> ending;
  const std::scoped_lock lock(stop_mutex_);
  ending = std::move(compilers_);
}

// Leaves an effect of the given types to a recorder's thread, whose queue has no bound. A thread
// would deadlock on its own pool's full queue, and Submit must neither wait for a device slot nor
// call back on its caller's thread.
template <typename... Deferred>
void SequenceRunner::PerformOrDefer(const SharedJob& job, EvaluationSequence::Effect effect) {
  if (!(std::holds_alternative<Deferred>(effect) || ...)) return Perform(job, std::move(effect));
  recorders_.Submit([this, job, effect = std::move(effect)] { Perform(job, effect); });
}

void SequenceRunner::Submit(Job job) {
  const auto shared = std::make_shared<Job>(std::move(job));
  PerformOrDefer<LaneOrder, EvaluationEnded>(shared, shared->sequence.Start());
}

void SequenceRunner::Perform(const SharedJob& job, EvaluationSequence::Effect effect) {
  if (auto* collect = std::get_if<CollectExtensions>(&effect))
    return recorders_.Submit([this, job, step = std::move(*collect)] {
      Perform(job, job->sequence.On(Collect(step.order)));
    });
  if (auto* order = std::get_if<CompileOrder>(&effect))
    return Compile(std::move(*order), [this, job](CompileDone done) {
      PerformOrDefer<CompileOrder>(job, job->sequence.On(std::move(done)));
    });
  if (auto* record = std::get_if<RecordHostCode>(&effect))
    return recorders_.Submit(
        [this, job, step = std::move(*record)] { Perform(job, job->sequence.On(Record(step))); });
  if (const auto* build = std::get_if<BuildBaselines>(&effect))
    return job->baselines->Prepare(
        *build->task, build->device, build->baselines, build->holdout,
        [this, job](const Status&) { Perform(job, job->sequence.On(BaselinesBuilt{})); });
  if (auto* order = std::get_if<LaneOrder>(&effect)) {
    order->done = [this, job](EvaluateReply reply, std::optional<GpuState> gpu) {
      PerformOrDefer<LaneOrder>(job,
                                job->sequence.On(DeviceReplied{std::move(reply), std::move(gpu)}));
    };
    return job->lane->Submit(std::move(*order));
  }
  job->done(std::get<EvaluationEnded>(std::move(effect)));
}

void SequenceRunner::Compile(CompileOrder order, const std::function<void(CompileDone)>& done) {
  if (const std::scoped_lock lock(stop_mutex_); compilers_)
    return compilers_->Submit(std::move(order), done);
  done({EvaluatorStops()});
}

ExtensionsCollected SequenceRunner::Collect(PrepareOrder order) {
  if (recorders_.stopping()) return {EvaluatorStops()};
  ExtensionsCollected collected;
  if (UsesTriton(order.text)) {
    const auto& triton = InstalledTriton();
    if (!triton) return {Provoked(InfrastructureKind::kInternal, triton.error().message)};
    order.device.triton = collected.triton = triton->version;
  }
  const TimePoint start = SystemClock().Now();
  const std::vector<Case>& cases = CasesOf(*order.task, order.device.kind);
  const auto train = std::ranges::find(cases, CaseRole::kTrain, &Case::role);
  if (train == cases.end())
    return {Infrastructure{InfrastructureKind::kBadTask, "the task has no train case"}};
  const auto request = MakeRecordRequest(*order.task, train->dims, order.device);
  if (!request) return {Infrastructure{InfrastructureKind::kBadTask, request.error().message}};

  const std::string key = Sha256Hex(HostCodeKey(order, order.text) + RequestLine(*request));
  auto known = order.fresh ? std::nullopt : extension_sources_.Find(key);
  if (known)
    collected.sources = *known;
  else
    collected.sources = recorders_.RunRecorder(
        [&] { return models_.ExtensionSources(*order.task, order.text, *request); });
  collected.ms = MillisecondsSince(start);
  if (auto* text = std::get_if<std::string>(&collected.sources)) {
    if (text->empty()) *text = kNoExtension;
    if (!known) extension_sources_.Add(key, *text, text->size() + (4 * key.size()));
    if (!order.fresh) collected.earlier = earlier_.Find({order.text, *text});
  }
  return collected;
}

PreparedCandidate SequenceRunner::Record(RecordHostCode step) {
  const TimePoint start = SystemClock().Now();
  const PrepareOrder& order = step.order;
  const SolutionSources& host = step.host;
  PreparedCandidate prepared = std::move(step.prepared);
  const auto compiled = std::get<std::shared_ptr<const CompiledCandidate>>(prepared.result);
  std::unique_ptr<Recorder> recorder =
      IsPythonForm(compiled->form)
          ? models_.Open(order.task, host.python, compiled)
          : std::make_unique<LauncherRecorder>(launcher_options_, compiled);
  // A solution may pass other sources in each run, so the key also covers what was compiled.
  CaseRecorder::Options options{.key = HostCodeKey(order, host.python) + Sha256Hex(host.extensions),
                                .fresh = order.fresh};
  if (step.is_earlier)
    options.adjust = [from = host.python, to = order.text](Recording& recording) {
      MoveLines(recording, from, to);
    };
  if (UsesTriton(order.text))
    options.triton = std::make_shared<TritonBuilder>(
        TritonBuilder::Options{.submit = std::bind_front(&SequenceRunner::Compile, this),
                               .device = order.device,
                               .fresh = order.fresh,
                               .without_tf32 = order.without_tf32},
        compiled);
  prepared.recorder = std::make_shared<CaseRecorder>(recorders_.Limit(std::move(recorder)),
                                                     recordings_, std::move(options));
  prepared.recorded = prepared.recorder->RecordAhead(
      *order.task, *compiled, order.device, order.cases, order.seed, recorders_.stopping());
  if (MayResize(*order.task, order.device.kind) && RefusesSizes(*order.task, prepared))
    RecordAcceptedSizes(order, prepared, recorders_.stopping());
  else if (!prepared.recorded.failure && order.device.kind == DeviceKind::kHost &&
           HasOtherSizes(*order.task, DeviceKind::kHost))
    CheckOwnSizes(order, prepared, recorders_.stopping());
  prepared.ms += MillisecondsSince(start);
  // A failure's message has line numbers, so only host code without one may stand for another's.
  if (IsPythonForm(prepared.form) && !step.is_earlier && !prepared.recorded.failure &&
      !std::holds_alternative<Outcome>(prepared.result))
    earlier_.Add(host);
  return prepared;
}

}  // namespace warpsmith
