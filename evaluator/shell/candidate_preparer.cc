#include "evaluator/shell/candidate_preparer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "common/model/candidates/triton_source.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/sha256.h"
#include "common/runtime/triton_installation.h"
#include "common/suite/source_encoding.h"
#include "evaluator/judgement/accepted_sizes.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/shell/compiled.h"
#include "evaluator/shell/own_widths.h"
#include "evaluator/source/form.h"

namespace warpsmith {
namespace {

constexpr size_t kExtensionSourceCacheBytes = 16 << 20;

// Identifies all code that a recorder executes for this order.
std::string HostCodeKey(const PrepareOrder& order, const std::string& text) {
  const auto& problem = order.task->problem;
  return Sha256Hex(text) +
         (problem ? Sha256Hex(problem->source) + Sha256Hex(problem->binding) : "");
}

bool ContainsAny(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [&](auto part) { return text.find(part) != text.npos; });
}

// Returns the message of a failure that a GPU would have too, or null. Others may come from the
// limits of the recorder or of the host device.
std::string* MessageIfItFailsOnAGpu(Outcome& failure) {
  if (auto* triton = std::get_if<CompileError>(&failure)) return &triton->log;
  if (auto* error = std::get_if<LaunchError>(&failure))
    return ContainsAny(error->code, {"bad_alloc", "MemoryError", "allocate memory"}) ? nullptr
                                                                                     : &error->code;
  std::string* message = nullptr;
  if (auto* rejected = std::get_if<Rejected>(&failure)) message = &rejected->why;
  if (auto* resource = std::get_if<ResourceError>(&failure)) message = &resource->limit;
  // SetLaunchShape names these fields.
  return message != nullptr && ContainsAny(*message, {": grid: ", ": block: ", ": shared: "})
             ? message
             : nullptr;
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

}  // namespace

struct CandidatePreparer::Job {
  PrepareOrder order;
  Done done;
  PreparedCandidate prepared;
  std::string compiled_text;  // This text went to the compiler, unless the candidate is a plan.
  std::optional<SolutionSources> earlier;  // Its host code stands for the candidate's.

  [[nodiscard]] CompileOrder CompileOrderOf(std::string text) const {
    return {.text = std::move(text),
            .device_kind = order.device.kind,
            .architecture = order.device.architecture,
            .toolkit = order.device.toolkit,
            .fresh = order.fresh,
            .form = IsPythonForm(prepared.form) ? CandidateForm::kModelNew : prepared.form,
            .counts_work = order.counts_work};
  }

  void Finish() { done(std::move(prepared)); }
  void FinishWith(Outcome outcome) {
    prepared.result = std::move(outcome);
    Finish();
  }
};

CandidatePreparer::CandidatePreparer(const CompilerPool::Options& options,
                                     const std::filesystem::path& recorder)
    : launcher_options_{recorder, options.cores, options.limits.record},
      models_({options.log_directory, options.cores, options.limits.record}),
      extension_sources_(kExtensionSourceCacheBytes),
      recordings_(options.limits.recording_cache_bytes),
      earlier_(options.cache_directory),
      recorders_(options.recorders) {}

Result<std::unique_ptr<CandidatePreparer>> CandidatePreparer::Start(
    const CompilerPool::Options& options, const std::filesystem::path& recorder) {
  std::unique_ptr<CandidatePreparer> preparer(new CandidatePreparer(options, recorder));
  ASSIGN_OR_RETURN(preparer->compilers_, CompilerPool::Start(options));
  return preparer;
}

void CandidatePreparer::Stop() {
  recorders_.Stop();
  const std::lock_guard lock(stop_mutex_);
  compilers_.reset();
}

void CandidatePreparer::CompileUnlessStopped(CompileOrder order,
                                             const std::function<void(CompileDone)>& done) {
  const std::lock_guard lock(stop_mutex_);
  if (compilers_) return compilers_->Submit(std::move(order), done);
  done({Outcome(Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"})});
}

void CandidatePreparer::Submit(PrepareOrder order, Done done) {
  const auto job = std::make_shared<Job>(Job{std::move(order), std::move(done)});
  Result<std::string> decoded = DecodeSource(job->order.text);
  const std::string refused = decoded ? RefuseText(*decoded) : decoded.error().message;
  if (decoded) job->order.text = std::move(*decoded);
  const Result<CandidateForm> form =
      refused.empty() ? FormOf(job->order.text) : Fail(ErrorCode::kInvalidInput, refused);
  if (!form)
    return recorders_.Submit([job, why = form.error().message] { job->FinishWith(Rejected{why}); });
  job->prepared.form = *form;
  if (IsPythonForm(*form) && job->order.direct)
    return recorders_.Submit([job] {
      if (job->prepared.form == CandidateForm::kModelNew && !job->order.task->problem)
        return job->FinishWith(Rejected{kModelNeedsProblem});
      job->prepared.result = std::make_shared<const CompiledCandidate>(
          CompiledCandidate{.device_kind = job->order.device.kind,
                            .form = job->prepared.form,
                            .direct_source = job->order.text});
      job->Finish();
    });
  if (IsPythonForm(*form)) return recorders_.Submit([this, job] { CompileExtensions(job); });
  Compile(job, job->order.text);
}

std::variant<std::string, Outcome> CandidatePreparer::ExtensionSources(const PrepareOrder& order) {
  const std::vector<Case>& cases = CasesOf(*order.task, order.device.kind);
  const auto train = std::ranges::find(cases, CaseRole::kTrain, &Case::role);
  if (train == cases.end())
    return Infrastructure{InfrastructureKind::kBadTask, "the task has no train case"};
  const auto request = MakeRecordRequest(*order.task, train->dims, order.device);
  if (!request) return Infrastructure{InfrastructureKind::kBadTask, request.error().message};

  const std::string key = Sha256Hex(HostCodeKey(order, order.text) + RequestLine(*request));
  if (auto known = order.fresh ? std::nullopt : extension_sources_.Find(key))
    return std::move(*known);
  auto sources = recorders_.RunRecorder(
      [&] { return models_.ExtensionSources(*order.task, order.text, *request); });
  if (auto* text = std::get_if<std::string>(&sources)) {
    if (text->empty()) *text = kNoExtension;
    extension_sources_.Add(key, *text, text->size() + (4 * key.size()));
  }
  return sources;
}

void CandidatePreparer::CompileExtensions(const std::shared_ptr<Job>& job) {
  if (recorders_.stopping())
    return job->FinishWith(Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"});
  if (UsesTriton(job->order.text)) {
    const auto& triton = InstalledTriton();
    if (!triton)
      return job->FinishWith(Provoked(InfrastructureKind::kInternal, triton.error().message));
    job->order.device.triton = triton->version;
  }
  const TimePoint start = SystemClock().Now();
  auto sources = ExtensionSources(job->order);
  job->prepared.ms += MillisecondsSince(start);
  if (auto* outcome = std::get_if<Outcome>(&sources)) return job->FinishWith(std::move(*outcome));
  job->compiled_text = std::get<std::string>(std::move(sources));
  if (!job->order.fresh) job->earlier = earlier_.Find({job->order.text, job->compiled_text});
  // A profile differs from the earlier compilation only in its device code too.
  if (job->earlier && (job->earlier->python != job->order.text || job->order.counts_work))
    return CompileEdit(job);
  Compile(job, job->compiled_text);
}

void CandidatePreparer::CompileEdit(const std::shared_ptr<Job>& job) {
  using Compiled = std::shared_ptr<const CompiledCandidate>;
  const auto combine = [this, job](const Compiled& earlier, CompileDone device) {
    job->prepared.ms += device.ms;
    if (auto* outcome = std::get_if<Outcome>(&device.result))
      return job->FinishWith(std::move(*outcome));
    auto compiled = std::make_shared<CompiledCandidate>(*std::get<Compiled>(device.result));
    compiled->host_code = earlier->host_code;
    job->prepared.result = std::move(compiled);
    recorders_.Submit([this, job] { Record(*job); });
  };
  // The cache usually has the earlier compilation. A compiler's thread must not submit to its pool,
  // which may be ending, so the next step starts from a recorder's.
  CompileOrder earlier_order = job->CompileOrderOf(job->earlier->extensions);
  earlier_order.counts_work = false;
  compilers_->Submit(std::move(earlier_order), [=, this](CompileDone host) {
    job->prepared.ms += host.ms;
    recorders_.Submit([=, this, result = std::move(host.result)] {
      if (recorders_.stopping())
        return job->FinishWith(
            Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"});
      const auto* earlier = std::get_if<Compiled>(&result);
      if (earlier == nullptr || (*earlier)->launched_kernels.empty())
        return Compile(job, job->compiled_text);
      CompileOrder order = job->CompileOrderOf(job->compiled_text);
      order.launched_kernels = (*earlier)->launched_kernels;
      compilers_->Submit(std::move(order), std::bind_front(combine, *earlier));
    });
  });
}

void CandidatePreparer::Compile(const std::shared_ptr<Job>& job, std::string text) {
  job->earlier.reset();
  if (job->prepared.form != CandidateForm::kPlan) job->compiled_text = text;
  compilers_->Submit(job->CompileOrderOf(std::move(text)), [this, job](CompileDone done) {
    job->prepared.result = std::move(done.result);
    job->prepared.ms += done.ms;
    if (job->prepared.form == CandidateForm::kPlan ||
        std::holds_alternative<Outcome>(job->prepared.result))
      return job->Finish();
    recorders_.Submit([this, job] { Record(*job); });
  });
}

void CandidatePreparer::Record(Job& job) {
  const TimePoint start = SystemClock().Now();
  const PrepareOrder& order = job.order;
  auto& compiled = std::get<std::shared_ptr<const CompiledCandidate>>(job.prepared.result);
  if (compiled->form != job.prepared.form) {
    // The compiler treats a Python function's extensions as those of a ModelNew.
    auto relabelled = std::make_shared<CompiledCandidate>(*compiled);
    relabelled->form = job.prepared.form;
    compiled = std::move(relabelled);
  }
  const SolutionSources host = job.earlier.value_or(SolutionSources{order.text, job.compiled_text});
  std::unique_ptr<Recorder> recorder =
      IsPythonForm(compiled->form)
          ? models_.Open(order.task, host.python, compiled)
          : std::make_unique<LauncherRecorder>(launcher_options_, compiled);
  // A solution may pass other sources in each run, so the key also covers what was compiled.
  CaseRecorder::Options options{.key = HostCodeKey(order, host.python) + Sha256Hex(host.extensions),
                                .fresh = order.fresh};
  if (job.earlier)
    options.adjust = [from = host.python, to = order.text](Recording& recording) {
      MoveLines(recording, from, to);
    };
  if (UsesTriton(order.text))
    options.triton = std::make_shared<TritonBuilder>(
        TritonBuilder::Options{
            .submit = std::bind_front(&CandidatePreparer::CompileUnlessStopped, this),
            .device = order.device,
            .fresh = order.fresh,
            .without_tf32 = order.without_tf32},
        compiled);
  job.prepared.recorder = std::make_shared<CaseRecorder>(recorders_.Limit(std::move(recorder)),
                                                         recordings_, std::move(options));
  job.prepared.recorded = job.prepared.recorder->RecordAhead(
      *order.task, *compiled, order.device, order.cases, order.seed, recorders_.stopping());
  if (MayResize(*order.task, order.device.kind) && RefusesSizes(*order.task, job.prepared))
    RecordAcceptedSizes(job);
  else if (!job.prepared.recorded.failure && order.device.kind == DeviceKind::kHost &&
           HasOtherSizes(*order.task, DeviceKind::kHost))
    CheckOwnSizes(job);
  job.prepared.ms += MillisecondsSince(start);
  // A failure's message has line numbers, so only host code without one may stand for another's.
  if (IsPythonForm(job.prepared.form) && !job.earlier && !job.prepared.recorded.failure &&
      !std::holds_alternative<Outcome>(job.prepared.result))
    earlier_.Add(host);
  job.Finish();
}

// The host device runs smaller cases, where a grid or a block may still fit a GPU's limits.
void CandidatePreparer::CheckOwnSizes(Job& job) {
  Task task = *job.order.task;
  const Dims& own = task.cuda_cases.front().dims;
  task.host_cases = {{CaseRole::kEdge, own}};
  const DeviceFacts device = WithLimitsOfLargestGpu(job.order.device);
  const auto compiled = std::get<std::shared_ptr<const CompiledCandidate>>(job.prepared.result);
  std::optional<Outcome> failure =
      job.prepared.recorder
          ->RecordAhead(task, *compiled, device, {0}, std::nullopt, recorders_.stopping())
          .failure;
  std::string* const message = failure ? MessageIfItFailsOnAGpu(*failure) : nullptr;
  if (message == nullptr) return;
  *message += "; at the problem's own sizes";
  for (const auto& [name, size] : own) *message += fmt::format(" {}={}", name, size);
  job.prepared.result = std::move(*failure);
}

// The host code failed on sizes that the importer chose. That is its fault only if it also fails on
// the problem's own sizes.
void CandidatePreparer::RecordAcceptedSizes(Job& job) {
  const PrepareOrder& order = job.order;
  const auto& compiled = *std::get<std::shared_ptr<const CompiledCandidate>>(job.prepared.result);
  Task task = *order.task;
  const auto record = [&](std::vector<Case> cases, std::optional<uint64_t> seed) {
    task.host_cases = std::move(cases);
    std::vector<size_t> all(task.host_cases.size());
    std::iota(all.begin(), all.end(), 0);
    return job.prepared.recorder->RecordAhead(task, compiled, order.device, all, seed,
                                              recorders_.stopping());
  };
  const auto cases = AcceptedCases(*order.task, [&](const Dims& dims) {
    const PrerecordedCases probe = record({{CaseRole::kEdge, dims}}, std::nullopt);
    return !probe.failure && (probe.without_kernel.empty() || !IsPythonForm(compiled.form));
  });
  if (!cases) {
    // Smaller sizes show no fallback if the problem's own cannot be recorded.
    if (std::optional<Outcome>& failure = job.prepared.recorded.failure; !failure)
      failure = record({{CaseRole::kEdge, task.cuda_cases.front().dims}}, std::nullopt).failure;
    return;
  }
  const uint64_t bytes = LargestCaseBytes(task, *cases);
  if (bytes > std::max(kMaxResizedCaseBytes, LargestCaseBytes(task, order.task->host_cases))) {
    job.prepared.recorded.failure =
        RefusedSizes(fmt::format("the smallest case that it accepts takes {} MiB", bytes >> 20));
    return;
  }
  job.prepared.recorded = record(*cases, order.seed);
  job.prepared.resized_task = std::make_shared<const Task>(std::move(task));
}

}  // namespace warpsmith
