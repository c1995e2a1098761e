#include "worker/shell/candidate_preparer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/model/plan.h"
#include "common/model/triton_source.h"
#include "common/runtime/sha256.h"
#include "common/runtime/triton_installation.h"
#include "worker/recorder/core/record_request.h"
#include "worker/recorder/core/recording_format.h"
#include "worker/shell/compiled.h"
#include "worker/source/form.h"

namespace warpsmith {
namespace {

constexpr size_t kExtensionSourceCacheBytes = 16 << 20;
// Runners need a binary even if a ModelNew has no kernel.
constexpr const char* kNoExtension = "// no extension\n";

// Identifies all code that a recorder executes for this order.
std::string HostCodeKey(const PrepareOrder& order) {
  const auto& problem = order.task->problem;
  return Sha256Hex(order.text) +
         (problem ? Sha256Hex(problem->source) + Sha256Hex(problem->binding) : "");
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
  const std::string refused = RefuseText(job->order.text);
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
            .fresh = order.fresh},
        compiled);
  job.prepared.recorder =
      std::make_shared<CaseRecorder>(std::move(recorder), recordings_, std::move(options));
  job.prepared.recorded = job.prepared.recorder->RecordAhead(
      *order.task, *compiled, order.device, order.cases, order.seed, recorders_.stopping());
  job.prepared.ms += MillisecondsSince(start);
  job.Finish();
}

}  // namespace warpsmith
