#include "evaluator/shell/candidate_preparer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "common/model/plan.h"
#include "common/model/triton_source.h"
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
constexpr int64_t kLargestGpuSharedBytes = 227 << 10;
constexpr int64_t kLargestGpuMemoryBytes = int64_t{180} << 30;

// Identifies all code that a recorder executes for this order.
std::string HostCodeKey(const PrepareOrder& order) {
  const auto& problem = order.task->problem;
  return Sha256Hex(order.text) +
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

}  // namespace

struct CandidatePreparer::Job {
  PrepareOrder order;
  Done done;
  PreparedCandidate prepared;
  std::string compiled_hash;  // This is the SHA-256 of the text that went to the compiler.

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
      recorders_(options.compilers) {}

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

  const std::string key = Sha256Hex(HostCodeKey(order) + RequestLine(*request));
  if (auto known = order.fresh ? std::nullopt : extension_sources_.Find(key))
    return std::move(*known);
  auto sources = models_.ExtensionSources(*order.task, order.text, *request);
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
      return job->FinishWith(Infrastructure{InfrastructureKind::kInternal, triton.error().message});
    job->order.device.triton = triton->version;
  }
  const TimePoint start = SystemClock().Now();
  auto sources = ExtensionSources(job->order);
  job->prepared.ms += MillisecondsSince(start);
  if (auto* outcome = std::get_if<Outcome>(&sources)) return job->FinishWith(std::move(*outcome));
  Compile(job, std::get<std::string>(std::move(sources)));
}

void CandidatePreparer::Compile(const std::shared_ptr<Job>& job, std::string text) {
  const DeviceFacts& device = job->order.device;
  if (job->prepared.form != CandidateForm::kPlan) job->compiled_hash = Sha256Hex(text);
  CompileOrder order{
      .text = std::move(text),
      .device_kind = device.kind,
      .architecture = device.architecture,
      .toolkit = device.toolkit,
      .fresh = job->order.fresh,
      .form = IsPythonForm(job->prepared.form) ? CandidateForm::kModelNew : job->prepared.form};
  compilers_->Submit(std::move(order), [this, job](CompileDone done) {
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
  std::unique_ptr<Recorder> recorder =
      IsPythonForm(compiled->form)
          ? models_.Open(order.task, order.text, compiled)
          : std::make_unique<LauncherRecorder>(launcher_options_, compiled);
  // A solution may pass other sources in each run, so the key also covers what was compiled.
  CaseRecorder::Options options{.key = HostCodeKey(order) + job.compiled_hash,
                                .fresh = order.fresh};
  if (UsesTriton(order.text))
    options.triton = std::make_shared<TritonBuilder>(
        TritonBuilder::Options{
            .submit = std::bind_front(&CandidatePreparer::CompileUnlessStopped, this),
            .device = order.device,
            .fresh = order.fresh,
            .without_tf32 = order.without_tf32},
        compiled);
  job.prepared.recorder =
      std::make_shared<CaseRecorder>(std::move(recorder), recordings_, std::move(options));
  job.prepared.recorded = job.prepared.recorder->RecordAhead(
      *order.task, *compiled, order.device, order.cases, order.seed, recorders_.stopping());
  if (const std::optional<Outcome>& failure = job.prepared.recorded.failure;
      failure && MayResize(*order.task, order.device.kind) &&
      (std::holds_alternative<LaunchError>(*failure) ||
       std::holds_alternative<Rejected>(*failure) ||
       std::holds_alternative<CompileError>(*failure)))
    RecordAcceptedSizes(job);
  else if (!failure && MayResize(*order.task, order.device.kind))
    CheckOwnSizes(job);
  job.prepared.ms += MillisecondsSince(start);
  job.Finish();
}

// The host device runs smaller cases, where a grid or a block may still fit a GPU's limits.
void CandidatePreparer::CheckOwnSizes(Job& job) {
  Task task = *job.order.task;
  const Dims& own = task.cuda_cases.front().dims;
  task.host_cases = {{CaseRole::kEdge, own}};
  DeviceFacts device = job.order.device;
  device.max_shared_bytes = kLargestGpuSharedBytes;
  device.memory_bytes = kLargestGpuMemoryBytes;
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
    return !record({{CaseRole::kEdge, dims}}, std::nullopt).failure;
  });
  if (!cases) return;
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
