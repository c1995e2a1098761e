#include "tools/warpsmith/evaluation/compile_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <future>
#include <memory>
#include <numeric>
#include <optional>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/signals.h"
#include "common/suite/resolve.h"
#include "common/wire/json.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "evaluator/shell/sequence_runner.h"
#include "evaluator/shell/suspension_retry.h"
#include "tools/warpsmith/evaluation/record.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

// Host code and launch plans can read these properties, so a common model stands for each
// architecture.
struct TypicalGpu {
  int capability;
  const char* name;
  int sm_count;
  int64_t shared_kib;
  int64_t memory_gib;
  int64_t l2_mib;
};
constexpr auto kTypicalGpus = std::to_array<TypicalGpu>({{75, "T4", 40, 64, 16, 4},
                                                         {80, "A100", 108, 163, 80, 40},
                                                         {86, "A10", 72, 99, 24, 6},
                                                         {89, "L40S", 142, 99, 48, 96},
                                                         {90, "H100", 132, 227, 80, 50},
                                                         {100, "B200", 148, 227, 180, 126},
                                                         {120, "RTX 5090", 170, 99, 32, 96}});

// `target` is the file of an evaluation record, or an architecture, which gives only a device.
Result<Evaluation> RecordToCompileFor(const std::string& target) {
  if (!target.ends_with(".json")) {
    ASSIGN_OR_RETURN(DeviceFacts device, TypicalDevice(target, "--compile-for"));
    return Evaluation{.device = std::move(device)};
  }
  ASSIGN_OR_RETURN(const std::string text, ReadFile(target));
  const Result<JudgedCandidate> record = ReadEvaluation(text);
  if (!record) return Wrap(record.error(), "--compile-for " + target);
  return record->evaluation;
}

// Returns the configurations that an evaluation picked for a case, or else the first ones.
TunedConfigs PickedConfigs(const Recording& recording, const Evaluation& record,
                           const Case& listed) {
  TunedConfigs configs = FirstConfigs(recording.tunings);
  size_t tuning = 0;
  for (const TunedKernel& tuned : record.tuned) {
    if (tuned.tuned_case != listed || tuning == configs.size()) continue;
    const std::vector<std::string>& names = recording.tunings[tuning].configs;
    if (const auto same = std::ranges::find(names, tuned.config); same != names.end())
      configs[tuning] = static_cast<uint32_t>(same - names.begin());
    ++tuning;
  }
  return configs;
}

std::string HexOfBytes(std::string_view bytes) {
  std::string hex;
  for (const char byte : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return hex;
}

struct CompileReport {
  CandidateForm form = CandidateForm::kPlan;
  std::optional<Outcome> failure;
  std::vector<KernelInfo> kernels;
  std::string log;
  ResolvedPlan plan;  // This is the plan of the task's first case.
  std::string device_source;
  std::vector<std::string> device_kernels;
  CompiledCandidate triton;  // This holds the Triton kernels and modules of `plan`.
};

std::variant<ResolvedPlan, Outcome> PlanOfCase(const PreparedCandidate& prepared,
                                               const CompiledCandidate& compiled, const Task& task,
                                               const Case& listed, const Evaluation& record,
                                               CompiledCandidate& triton) {
  const DeviceFacts& device = record.device;
  if (prepared.recorder == nullptr)
    return ResolvePlan(compiled.plan, compiled.kernels, task, listed.dims, device);
  const auto request = MakeRecordRequest(task, listed.dims, device);
  if (!request)
    return Outcome(Infrastructure{InfrastructureKind::kBadTask, request.error().message});
  const RecordedCase recorded = prepared.recorder->Record(*request);
  if (recorded.failure) return *recorded.failure;
  if (recorded.code) triton = *recorded.code;
  return ResolveRecording(recorded.recording, *request, recorded.code ? triton : compiled, task,
                          PickedConfigs(recorded.recording, record, listed));
}

CompileReport ReportOf(const PreparedCandidate& prepared, const Task& task,
                       const Evaluation& record) {
  CompileReport report{.form = prepared.form, .failure = prepared.recorded.failure};
  if (const auto* outcome = std::get_if<Outcome>(&prepared.result)) {
    if (const auto* error = std::get_if<CompileError>(outcome)) report.log = error->log;
    report.failure = *outcome;
    return report;
  }
  const auto& compiled = *std::get<std::shared_ptr<const CompiledCandidate>>(prepared.result);
  report.kernels = compiled.kernels;
  const std::vector<KernelInfo>& triton = prepared.recorded.triton_kernels;
  report.kernels.insert(report.kernels.end(), triton.begin(), triton.end());
  report.log = compiled.log;
  report.device_source = compiled.device_source;
  report.device_kernels = compiled.device_kernels;
  if (const auto* error = report.failure ? std::get_if<CompileError>(&*report.failure) : nullptr)
    report.log = error->log;
  const std::vector<Case>& cases = CasesOf(task, record.device.kind);
  for (size_t i = 0; i < cases.size() && !report.failure; ++i) {
    CompiledCandidate code;
    auto plan =
        PlanOfCase(prepared, compiled, task, cases[i], record, i == 0 ? report.triton : code);
    if (auto* outcome = std::get_if<Outcome>(&plan))
      report.failure = std::move(*outcome);
    else if (i == 0)
      report.plan = std::get<ResolvedPlan>(std::move(plan));
  }
  return report;
}

std::string CompileSummary(const CompileReport& report, const DeviceFacts& device) {
  if (report.failure) return Describe(*report.failure);
  const auto launches = std::ranges::count_if(report.plan.launches, IsTimedLaunch);
  return fmt::format("compiles for {}, with {} in the first case{}; it was not run",
                     device.architecture,
                     launches == 1 ? "1 launch" : fmt::format("{} launches", launches),
                     SetupClause(SetupSteps(report.plan)));
}

std::string CompileReportText(const CompileReport& report, const DeviceFacts& device) {
  std::string text = CompileSummary(report, device) + "\n";
  // Triton's compiler lays out dynamic shared memory, so its size is known too.
  const bool has_triton = std::ranges::any_of(
      report.kernels, [](const KernelInfo& kernel) { return kernel.triton.has_value(); });
  Table table({"kernel", ">registers", ">spill bytes",
               has_triton ? ">shared bytes" : ">static shared bytes"});
  for (const KernelInfo& kernel : report.kernels)
    table.Add({kernel.name, std::to_string(kernel.registers), std::to_string(kernel.spill_bytes),
               std::to_string(int64_t{kernel.static_shared_bytes} +
                              (kernel.triton ? kernel.triton->shared_bytes : 0))});
  if (!report.kernels.empty()) text += "\n" + table.ToString();
  if (!report.log.empty()) text += "\n" + report.log + "\n";
  return Printable(text);
}

// Returns what python/src/warpsmith/execution/recorded_plan.py needs to replay a candidate with
// host code. JSON holds neither bytes nor infinities, so the plan has both as text.
Json ProgramJson(const CompileReport& report) {
  if (report.failure || report.form == CandidateForm::kPlan) return nullptr;
  Json plan = ToJson(report.plan);
  for (Json& step : plan["launches"]) {
    for (Json& argument : step["arguments"])
      argument["aggregate"] = HexOfBytes(argument["aggregate"].get_ref<const std::string&>());
    for (Json& operand : step["call"]["arguments"])
      for (Json& real : operand["reals"]) real = fmt::format("{}", real.get<double>());
  }
  Json triton = Json::array();
  for (const KernelInfo& kernel : report.triton.kernels)
    if (kernel.triton && report.triton.device_kind == DeviceKind::kCuda)
      triton.push_back({{"symbol", kernel.symbol},
                        {"cubin", HexOfBytes(report.triton.modules.at(kernel.triton->module))}});
  return {{"source", report.device_source},
          {"triton", std::move(triton)},
          {"kernels", report.device_kernels},
          {"plan", std::move(plan)}};
}

std::string CompileReportJson(const CompileReport& report, const DeviceFacts& device,
                              const std::string& file) {
  Json kernels = Json::array();
  for (const KernelInfo& kernel : report.kernels) kernels.push_back(ToJson(kernel));
  const Json json = {{"file", file},
                     {"architecture", device.architecture},
                     {"form", ToString(report.form)},
                     {"label", report.failure ? OutcomeLabel(*report.failure) : "compiled"},
                     {"describe", CompileSummary(report, device)},
                     {"kernels", std::move(kernels)},
                     {"log", report.log},
                     {"plan", ToJson(report.plan)},
                     {"program", ProgramJson(report)}};
  return JsonLine(json) + "\n";
}

auto StartRunner() {
  const ChildPrograms programs = ChildPrograms::Installed();
  return SequenceRunner::Start({.program = programs.compiler, .cache_directory = CacheDirectory()},
                               programs.recorder);
}

Result<PreparedCandidate> PrepareAndWait(SequenceRunner& runner, const std::string& candidate,
                                         const SharedTask& task, const DeviceFacts& device,
                                         const std::vector<size_t>& cases,
                                         const StopSignals& signals) {
  // Compiling runs neither a solution nor a reference directly, so it needs no permission.
  const EvaluationSequence sequence({.task = task, .candidate = candidate, .compile_only = true},
                                    {.device = device, .allow_direct = true, .cases = cases});
  for (int attempt = 0; attempt < kMaxSuspendedEvaluations; ++attempt) {
    const Duration suspended = SuspendedTime();
    // The runner may still call back after a signal has ended the wait.
    const auto promise = std::make_shared<std::promise<PreparedCandidate>>();
    std::future<PreparedCandidate> prepared = promise->get_future();
    runner.Submit({sequence, [promise](EvaluationEnded ended) {
                     promise->set_value(std::move(ended.prepared));
                   }});
    while (prepared.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready)
      if (signals.requested())
        return Fail(ErrorCode::kUnavailable, "interrupted before the compilation ended");
    PreparedCandidate result = prepared.get();
    const bool failed = std::holds_alternative<Outcome>(result.result) || result.recorded.failure;
    if (!failed || SuspendedTime() == suspended) return result;
  }
  return Fail(ErrorCode::kUnavailable, "this process was suspended during each compilation");
}

}  // namespace

Result<DeviceFacts> TypicalDevice(const std::string& architecture, const std::string& flag) {
  const int capability = ComputeCapability(architecture).value_or(0);
  std::vector<std::string> known;
  for (const TypicalGpu& gpu : kTypicalGpus) {
    known.push_back(fmt::format("sm_{}{}", gpu.capability, gpu.capability >= 90 ? "a" : ""));
    if (gpu.capability != capability) continue;
    return DeviceFacts{.kind = DeviceKind::kCuda,
                       .name = gpu.name,
                       .architecture = known.back(),
                       .sm_count = gpu.sm_count,
                       .max_shared_bytes = gpu.shared_kib << 10,
                       .reserved_shared_bytes = capability >= 80 ? 1024 : 0,
                       .memory_bytes = gpu.memory_gib << 30,
                       .l2_bytes = gpu.l2_mib << 20};
  }
  return Fail(ErrorCode::kInvalidInput, fmt::format("{} takes one of {}, not `{}`", flag,
                                                    fmt::join(known, ", "), architecture));
}

Result<int> CheckCompilation(const EvalOptions& options, const SharedTask& task,
                             const std::vector<std::string>& candidates) {
  ASSIGN_OR_RETURN(const Evaluation record, RecordToCompileFor(options.compile_for));
  const DeviceFacts& device = record.device;
  std::vector<size_t> cases(CasesOf(*task, device.kind).size());
  std::iota(cases.begin(), cases.end(), 0);
  if (cases.empty())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("task {} has no {} case: add one under `cases`", task->id.value(),
                            device.kind == DeviceKind::kCuda ? "GPU" : "host"));
  const StopSignals signals;
  ASSIGN_OR_RETURN(const auto runner, StartRunner());
  int status = 0;
  for (size_t i = 0; i < candidates.size(); ++i) {
    ASSIGN_OR_RETURN(const PreparedCandidate prepared,
                     PrepareAndWait(*runner, candidates[i], task, device, cases, signals));
    const Task& accepted = prepared.resized_task ? *prepared.resized_task : *task;
    const CompileReport report = ReportOf(prepared, accepted, record);
    if (report.failure) status = std::max(status, EvaluationStatus(*report.failure));
    const std::string& file = options.files[i];
    const std::string heading = candidates.size() == 1 ? "" : (i == 0 ? "" : "\n") + file + ": ";
    RETURN_IF_ERROR(WriteStdout(
        options.json ? CompileReportJson(report, device, file)
                     : heading + WithFileName(CompileReportText(report, device), file)));
  }
  return status;
}

Result<Json> RecordProgram(const std::string& candidate, const Task& task,
                           const Evaluation& record) {
  const StopSignals signals;
  ASSIGN_OR_RETURN(const auto runner, StartRunner());
  ASSIGN_OR_RETURN(const PreparedCandidate prepared,
                   PrepareAndWait(*runner, candidate, std::make_shared<const Task>(task),
                                  record.device, {0}, signals));
  const CompileReport report =
      ReportOf(prepared, prepared.resized_task ? *prepared.resized_task : task, record);
  if (report.failure)
    return Fail(ErrorCode::kInvalidInput,
                "the kernel's host code cannot be recorded: " + Describe(*report.failure));
  return ProgramJson(report);
}

}  // namespace warpsmith
