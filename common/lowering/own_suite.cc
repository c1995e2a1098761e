#include "common/lowering/own_suite.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/lowering/problem_import.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/suite/reference_text.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

// Returns a task in the form that `lower` in warpsmith/importer/references.py takes.
Json LoweringRequest(const Task& task) {
  Json request{{"inputs", ToJson(task.inputs)},   {"scalars", ToJson(task.scalars)},
               {"outputs", ToJson(task.outputs)}, {"reference", task.reference},
               {"reference64", task.reference64}, {"cases", Json::array()},
               {"fields", Json::array()}};
  for (const auto* cases : {&task.host_cases, &task.cuda_cases})
    for (const Case& listed : *cases) request["cases"].push_back(ToJson(listed.dims));
  if (IsPythonReference(task.reference)) request["fields"].push_back("reference");
  if (IsPythonReference(task.reference64)) request["fields"].push_back("reference64");
  return request;
}

// Returns one answer for each request.
Result<Json> LowerInPython(const Json& requests) {
  ASSIGN_OR_RETURN(const auto scratch, TempDirectory::Make("warpsmith-lowering"));
  const auto tasks = scratch.path() / "tasks.json";
  const auto answers = scratch.path() / "answers.json";
  RETURN_IF_ERROR(WriteFileAtomically(tasks, JsonLine(requests), Sync::kNo));
  SubprocessOptions options;
  options.argv = {"/usr/bin/env", Python(), ShareDirectory() / "python", "references", "--out",
                  answers,        tasks};
  AddSandboxFlag(options.argv);
  ASSIGN_OR_RETURN(const EndedChild child, RunToEnd(options));
  constexpr int kCommandNotFound = 127;
  if (child.status == kCommandNotFound || child.status == ExitStatus(ErrorCode::kMissing))
    return Fail(ErrorCode::kMissing,
                "its Python references need a Python with PyTorch (run tools/setup, or name one "
                "with WARPSMITH_PYTHON), and a sandbox or WARPSMITH_TRUST_TASKS=1");
  const auto text = ReadFile(answers);
  Json parsed = ParseJson(text.value_or(""));
  if (!parsed.is_array() || parsed.size() != requests.size())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the process that ran its Python references ended early ({} {})",
                            child.signal != 0 ? "signal" : "status",
                            child.signal != 0 ? child.signal : child.status));
  return parsed;
}

}  // namespace

Result<CheckedSuite> CheckOwnSuite(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(CheckedSuite checked, CheckSuiteFile(path, PythonReferences::kKeep));
  std::vector<bool> is_python;
  Json requests = Json::array();
  for (const Task& task : checked.suite.tasks) {
    is_python.push_back(IsPythonReference(task.reference) || IsPythonReference(task.reference64));
    if (is_python.back()) requests.push_back(LoweringRequest(task));
  }
  if (requests.empty()) return checked;
  const auto answers = LowerInPython(requests);
  if (!answers) return Wrap(answers.error(), path.string());

  std::vector<Task> tasks = std::exchange(checked.suite.tasks, {});
  std::vector<TaskLines> lines = std::exchange(checked.lines, {});
  size_t next = 0;
  for (size_t i = 0; i < tasks.size(); ++i) {
    Task& task = tasks[i];
    if (is_python[i]) {
      const Json& answer = (*answers)[next++];
      if (answer.contains("error")) {
        checked.problems +=
            fmt::format("{}{}:{}: task {}: {}", checked.problems.empty() ? "" : "\n", path.string(),
                        lines[i].task, task.id.value(), answer.value("error", ""));
        continue;
      }
      if (IsPythonReference(task.reference)) task.reference_source = task.reference;
      task.reference = answer.value("reference", "");
      task.reference64 = answer.value("reference64", "");
    }
    checked.suite.tasks.push_back(std::move(task));
    checked.lines.push_back(std::move(lines[i]));
  }
  return checked;
}

Result<Suite> LoadOwnSuite(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(CheckedSuite checked, CheckOwnSuite(path));
  if (!checked.problems.empty()) return Fail(ErrorCode::kInvalidInput, std::move(checked.problems));
  return std::move(checked.suite);
}

}  // namespace warpsmith
