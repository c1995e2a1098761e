#include "policy/agent/workspace_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/base/parse.h"
#include "common/model/candidates/file_sections.h"
#include "common/model/candidates/source_locations.h"
#include "common/model/episodes/agent_steps.h"
#include "common/runtime/files.h"
#include "common/serving/core/reply_json.h"
#include "common/suite/candidate_files.h"
#include "policy/agent/core/sweep.h"
#include "policy/agent/workspace_folder.h"

namespace warpsmith {
namespace {

tl::unexpected<Error> BadCommand(const std::string& why) {
  return Fail(ErrorCode::kInvalidInput, why);
}

// Returns the calls of an evaluating command: each variant of each file.
Result<std::vector<ToolRequest>> CallsOfCommand(const WorkspaceCommand& command,
                                                const WorkspaceRules& rules) {
  std::vector<ToolRequest> calls;
  const bool names_files = !command.words.empty();
  for (const std::string& file : names_files ? command.words : std::vector{rules.main_file}) {
    const std::filesystem::path base =
        names_files && !command.from.empty() ? command.from : command.folder;
    ASSIGN_OR_RETURN(const std::string source, ReadWorkspaceCandidate(command.folder, base / file));
    ASSIGN_OR_RETURN(const auto variants, SweepVariants(source, command.sweeps));
    const std::string name = std::filesystem::path(file).filename();
    for (const SourceVariant& variant : variants) {
      std::string label = name == rules.main_file && command.words.size() < 2 ? "" : name;
      label += (label.empty() || variant.settings.empty() ? "" : " ") + variant.settings;
      const ToolRequest call = EvaluationRequest(command.name, variant.source,
                                                 {name, label, command.only_case, command.look});
      ASSIGN_OR_RETURN(calls.emplace_back(), ReadAttemptRequest(call.name, call.arguments, rules));
    }
  }
  if (calls.size() > kMaxVariantsPerCommand)
    return BadCommand(fmt::format("a command takes at most {} kernels", kMaxVariantsPerCommand));
  return calls;
}

Result<int> EvaluateKernels(const WorkspaceCommand& command, WorkspaceState& state,
                            AttemptService& service) {
  const WorkspaceRules& rules = state.rules;
  ASSIGN_OR_RETURN(const std::vector<ToolRequest> calls, CallsOfCommand(command, rules));
  const int64_t left = std::max<int64_t>(rules.evaluations - state.attempts.used(), 0);
  if (rules.evaluations > 0 && std::ssize(calls) > left)
    return BadCommand(fmt::format("this command needs {} evaluation{}, and the budget has {} left",
                                  calls.size(), calls.size() == 1 ? "" : "s", left));
  int status = 0;
  size_t number = state.attempts.size();
  RETURN_IF_ERROR(service.Run(calls, [&](const AttemptResult& result) {
    status = std::max(status, result.status);
    const Json arguments = ParseServerJson(result.call.arguments);
    const std::string heading = calls.size() == 1 ? ""
                                                  : fmt::format("== attempt {}: {}\n", ++number,
                                                                TextIn(arguments, "label"));
    return WriteStdout(heading + WithSourceName(result.call.result, TextIn(arguments, "file")) +
                       (calls.size() == 1 ? "\n" : "\n\n"));
  }));
  // Other commands may have run meanwhile.
  ASSIGN_OR_RETURN(state, service.State());
  RETURN_IF_ERROR(WriteStdout(StandingLine(rules, state.attempts) + "\n"));
  // The attempts count even if the agent's disk has no room for these copies.
  if (const Status copied = WriteRecordCopies(command.folder, rules.main_file, state.attempts);
      !copied)
    fmt::print(stderr, "The copies of the log and the best kernel are outdated: {}\n",
               copied.error().message);
  return status;
}

// Writes the files. Each file that they replace, or that is `outdated`, is kept as NAME.bak.
Status ReplaceFiles(const std::filesystem::path& folder, const WorkspaceFiles& files,
                    std::vector<std::string> outdated = {}) {
  for (const auto& [name, text] : files) outdated.push_back(name);
  for (const std::string& name : outdated) {
    const Result<std::string> present = ReadFile(folder / name);
    if (!present || (files.contains(name) && *present == files.at(name))) continue;
    std::error_code error;
    std::filesystem::rename(folder / name, folder / (name + ".bak"), error);
    if (error) return BadCommand(name + " cannot be renamed: " + error.message());
    RETURN_IF_ERROR(WriteStdout(fmt::format("The previous {0} is now {0}.bak.\n", name)));
  }
  return WriteWorkspaceFiles(folder, files);
}

Result<int> RestoreAttempt(const WorkspaceCommand& command, const WorkspaceState& state) {
  const AttemptLog& attempts = state.attempts;
  if (command.words.size() != 1) return BadCommand("write `restore NUMBER` or `restore best`");
  const auto& best = attempts.best();
  if (command.words[0] == "best" && !best) return BadCommand(attempts.Standing());
  const size_t number = best && command.words[0] == "best"
                            ? best->attempt
                            : ParseWhole<size_t>(command.words[0]).value_or(0);
  if (number < 1 || number > attempts.size())
    return BadCommand(fmt::format("there is no attempt '{}'; attempts.log lists {}",
                                  command.words[0], attempts.size()));
  AttemptLog::Kernel kernel = attempts.kernels()[number - 1];
  WorkspaceFiles imported = TakeImportedFiles(kernel.source);
  WorkspaceFiles files = FilesOfKernel(state.rules.main_file, kernel);
  files.merge(imported);
  RETURN_IF_ERROR(ReplaceFiles(command.folder, files,
                               files.contains("model_new.py")
                                   ? WorkspaceKernelSources(command.folder)
                                   : std::vector<std::string>()));
  for (const auto& [name, text] : files)
    RETURN_IF_ERROR(WriteStdout(fmt::format("{} is that of attempt {}.\n", name, number)));
  return 0;
}

Result<int> AskQuery(const WorkspaceCommand& command, AttemptService& service) {
  if (!command.words.empty()) return BadCommand(command.name + " takes no argument");
  AttemptResult answer;
  RETURN_IF_ERROR(service.Run({{command.name, "{}"}}, [&](const AttemptResult& result) {
    answer = result;
    return Status();
  }));
  std::string text = answer.call.result + "\n";
  if (!answer.call.failed && command.name != "baseline") {
    const bool is_kernel = command.name == "generate";
    RETURN_IF_ERROR(ReplaceFiles(
        command.folder, {{is_kernel ? "generated.cu" : "inductor.py", answer.call.result}}));
    text = is_kernel
               ? "generated.cu has the generator's kernel. `./measure generated.cu` evaluates it.\n"
               : "inductor.py has the code of torch.compile. It is for reading, and is no "
                 "valid answer.\n";
  }
  RETURN_IF_ERROR(WriteStdout(text));
  return answer.call.failed ? std::max(answer.status, 1) : 0;
}

}  // namespace

Result<int> RunWorkspaceCommand(const WorkspaceCommand& command, AttemptService& service) {
  ASSIGN_OR_RETURN(WorkspaceState state, service.State());
  if (std::ranges::count(kAgentEvaluations, command.name) > 0)
    return EvaluateKernels(command, state, service);
  if (!command.sweeps.empty() || command.only_case != 0 || !command.look.empty())
    return BadCommand("only verify, measure and profile take --sweep, --case and --show");
  if (command.name == "restore") return RestoreAttempt(command, state);
  if (command.name != "best") return AskQuery(command, service);
  fmt::print(stderr, "{}{}\n", state.attempts.text(), state.attempts.Standing());
  const auto& best = state.attempts.best();
  if (!best) return 1;
  RETURN_IF_ERROR(WriteStdout(best->source));
  return 0;
}

}  // namespace warpsmith
