// warpsmith lint: what is wrong with suites, by their texts and then by running their references.
#include <fmt/format.h>

#include "common/lowering/own_suite.h"
#include "common/model/runs/policy_kind.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/tasks/references.h"
#include "tools/warpsmith/tasks/shipped_files.h"
#include "tools/warpsmith/tasks/unwritable.h"

namespace warpsmith {
namespace {

// The exit status: 0, where there is none, or no policy is asked about.
int TellUnwritable(const std::string& policy, const std::vector<Task>& tasks) {
  if (policy.empty()) return 0;
  std::vector<const Task*> all;
  for (const Task& task : tasks) all.push_back(&task);
  const auto unwritable = FindUnwritableTasks(policy, all);
  for (const auto& [task, why] : unwritable) fmt::print(stderr, "{}\n", why);
  return unwritable.empty() ? 0 : ExitStatus(ErrorCode::kInvalidInput);
}

}  // namespace

Result<int> RunLint(const LintOptions& options) {
  if (!options.policy.empty()) RETURN_IF_ERROR(CheckPolicy({options.policy, {}}));
  int status = 0;
  std::vector<std::string> readable;
  std::string fine;
  for (const auto& name : options.suites) {
    const auto file = FindSuiteFile(name);
    const std::string path = file.value_or(name);
    const auto checked = file ? CheckOwnSuite(path) : tl::unexpected(file.error());
    const std::string problems = checked ? checked->problems : checked.error().message;
    if (!problems.empty()) {
      fmt::print(stderr, "{}\n", problems);
      status = ExitStatus(checked ? ErrorCode::kInvalidInput : checked.error().code);
    }
    if (!checked || checked->suite.tasks.empty()) continue;
    readable.push_back(path);
    if (!problems.empty()) continue;
    const auto& tasks = checked->suite.tasks;
    if (const int found = TellUnwritable(options.policy, tasks); found != 0) {
      status = found;
      continue;
    }
    size_t starters = 0;
    for (const auto& task : tasks) starters += !task.starter.empty();
    fine += fmt::format("{}: suite {} is fine: {} task{}, {} with a starter\n", path,
                        checked->suite.name, tasks.size(), tasks.size() == 1 ? "" : "s", starters);
  }
  if (!options.only_static && !CanRunReferences()) {
    fmt::print(stderr,
               "no reference was run, so tasks were not checked for reward hacking: this build is "
               "without libtorch (--static silences this message)\n");
  } else if (!options.only_static && !readable.empty()) {
    ASSIGN_OR_RETURN(const int found, RunReferences(readable, options.device));
    if (found != 0) return found;
  }
  RETURN_IF_ERROR(WriteStdout(fine));
  return status;
}

}  // namespace warpsmith
