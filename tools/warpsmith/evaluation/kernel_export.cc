#include "tools/warpsmith/evaluation/kernel_export.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "common/base/parse.h"
#include "common/client/json.h"
#include "common/model/candidates/candidate.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/evaluation/compile_check.h"
#include "tools/warpsmith/evaluation/kernel_sources.h"
#include "tools/warpsmith/evaluation/one_case.h"
#include "tools/warpsmith/evaluation/record.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

struct KernelExportOptions {
  std::string source;
  std::string task;
  std::string output = "kernel.json";
  std::string coordinator;
  std::string answer;
  std::string one_case;
  uint64_t evaluation = 0;
  uint32_t round = 0;
  uint32_t sample = 0;
  uint32_t attempt = 0;
};

// Returns an error if a flag that selects a kernel belongs to another kind of source.
Status CheckSelection(const KernelExportOptions& options, bool is_run, bool is_score,
                      bool is_workspace) {
  const char* flag = nullptr;
  if (!is_run && options.evaluation > 0) flag = "--evaluation needs the number of a run";
  if (!is_run && options.round > 0) flag = "--round needs the number of a run";
  if (!is_score && !options.answer.empty()) flag = "--answer needs the folder of a score";
  if (!is_workspace && options.attempt > 0) flag = "--attempt needs a workspace";
  if (!options.task.empty() && !is_score && (!is_run || options.evaluation > 0))
    flag = "this source has only one task, so name none";
  return flag == nullptr ? Status() : Fail(ErrorCode::kInvalidInput, flag);
}

Result<JudgedCandidate> FindKernel(const KernelExportOptions& options) {
  std::error_code error;
  const std::filesystem::path path = options.source;
  const auto run = ParseWhole<uint64_t>(options.source);
  const bool is_folder = !run && std::filesystem::is_directory(path, error);
  const bool is_score = is_folder && std::filesystem::exists(path / "evaluations.jsonl", error);
  RETURN_IF_ERROR(CheckSelection(options, run.has_value(), is_score, is_folder && !is_score));
  if (is_score) return KernelOfScore(path, options.task, options.answer);
  if (is_folder) return KernelOfWorkspace(path, options.attempt);
  if (!run || options.evaluation > 0)
    return FindEvaluation({options.source, options.evaluation, options.coordinator});
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  if (options.round == 0) return BestKernelOfRun(client, RunId(*run), options.task);
  return KernelOfValidation(client, RunId(*run), options.round, options.task, options.sample);
}

// Returns the task with only the case whose sizes the recording is to have.
Result<Task> TaskToRecord(const JudgedCandidate& judged, const std::string& one_case) {
  if (!one_case.empty()) return WithOneCase(judged.task, one_case);
  for (const Case& listed : CasesOf(judged.task, judged.evaluation.device.kind)) {
    if (listed.role != CaseRole::kTrain) continue;
    Task task = judged.task;
    task.cuda_cases = task.host_cases = {listed};
    return task;
  }
  return Fail(ErrorCode::kInvalidInput, "the task has no train case; name its sizes with --case");
}

Result<int> RunKernelExport(const KernelExportOptions& options) {
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindKernel(options));
  const Evaluation& evaluation = judged.evaluation;
  if (judged.candidate.empty())
    return Fail(ErrorCode::kNotFound, "the record has no kernel's source");
  if (!IsCorrect(evaluation.outcome)) {
    fmt::print(stderr, "warpsmith: the kernel is not exported, because it is {}\n",
               Printable(Describe(evaluation.outcome)));
    return 1;
  }
  judged.calls.clear();
  judged.generation.reset();
  Json beside = Json::object();
  std::string notes;
  const bool runs_own_python =
      evaluation.form == CandidateForm::kPythonFunction && UsesTriton(judged.candidate);
  if (evaluation.form != CandidateForm::kPlan && !runs_own_python) {
    ASSIGN_OR_RETURN(const Task task, TaskToRecord(judged, options.one_case));
    if (!std::ranges::equal(task.scalars, judged.task.scalars, {}, &ScalarSpec::value,
                            &ScalarSpec::value))
      return Fail(ErrorCode::kInvalidInput,
                  "--case: the kernel is verified only for the task's scalars; change them in the "
                  "task, and evaluate the kernel again");
    ASSIGN_OR_RETURN(beside["program"], RecordProgram(judged.candidate, task, evaluation));
    beside["program"]["dims"] = task.host_cases.front().dims;
    notes = fmt::format("Its host code was recorded for `{}`; --case records other sizes.\n",
                        OneCase(task, {.judged_case = task.host_cases.front()}));
  } else if (!options.one_case.empty()) {
    return Fail(ErrorCode::kInvalidInput, "this kernel is not recorded, so it needs no --case");
  }
  if (const std::string note = NanNote(evaluation.outcome); !note.empty())
    notes += "Note that " + note + ".\n";
  RETURN_IF_ERROR(WriteFileAtomically(options.output, EvaluationJson(judged, beside) + "\n"));
  std::vector<std::string> inputs;
  inputs.reserve(judged.task.inputs.size());
  for (const InputSpec& input : judged.task.inputs) inputs.push_back(input.name);
  RETURN_IF_ERROR(WriteStdout(Printable(fmt::format(
      "{}: {}\n{}Call it as warpsmith.load_kernel(\"{}\")({}).\n", judged.task.id.value(),
      Describe(evaluation.outcome), notes, options.output, fmt::join(inputs, ", ")))));
  return 0;
}

}  // namespace

void AddKernelExport(CLI::App* app, Invocation* action) {
  auto [command, options] = Add<KernelExportOptions>(
      app, action, "kernel", "export a correct kernel for warpsmith.load_kernel",
      "warpsmith kernel 1 softmax_rows -o softmax.json     (a run's best)\n  warpsmith kernel 1 "
      "softmax_rows --round 2           (a validation's, as in a report)\n  warpsmith kernel "
      "scores/mine 19_ReLU\n  warpsmith kernel work --attempt 3\n\nSee "
      "docs/api.md#calling-a-kernel-from-pytorch.",
      "0 exported; 1 the kernel is not correct; 2 bad input, or no such kernel;\n3 missing "
      "dependency; 4 server unavailable; 5 out of disk or memory; 6 corrupt data;\n70 internal "
      "error.",
      RunKernelExport);
  command
      ->add_option("SOURCE", options->source,
                   "a run's number, a score's folder, a workspace, or a record of `eval --json`")
      ->required();
  command->add_option("TASK", options->task, "the task, if a run or a score has several");
  command->add_option("-o,--out", options->output, "the record to write")->capture_default_str();
  auto* round = command->add_option("--round", options->round, "a run's validation round")
                    ->check(CLI::PositiveNumber);
  command
      ->add_option("--sample", options->sample,
                   "the task's sample in that round, from 1 (default: the fastest)")
      ->check(CLI::PositiveNumber)
      ->needs(round);
  command->add_option("--evaluation", options->evaluation, "a run's evaluation, by its number")
      ->check(CLI::PositiveNumber)
      ->excludes(round);
  command->add_option("--answer", options->answer,
                      "part of the name of a score's answer (default: the fastest)");
  command->add_option("--attempt", options->attempt, "a workspace's attempt (default: the best)")
      ->check(CLI::PositiveNumber);
  command->add_option("--case", options->one_case,
                      "sizes at which to record host code (default: the first train case)");
  AddCoordinator(command, &options->coordinator);
}

}  // namespace warpsmith
