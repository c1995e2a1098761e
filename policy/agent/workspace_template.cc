#include "policy/agent/workspace_template.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/tasks/task.h"
#include "common/suite/launcher_signature.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

std::string Script(const std::string& program, std::string_view command) {
  std::string quoted;
  for (const char c : program) quoted += c == '\'' ? R"('\'')" : std::string(1, c);
  // In a sandbox without /proc, the loader cannot resolve the program's relative library path.
  return fmt::format(R"sh(#!/bin/sh
program='{}'
# A copy of the workspace may be on a machine that has the program elsewhere.
[ -x "$program" ] || program=$(command -v "${{program##*/}}") || {{
  echo "warpsmith is not on the PATH; install it, or add its folder" >&2
  exit 3
}}
[ -e /proc/self/maps ] || export LD_LIBRARY_PATH="${{program%/*}}/../lib/warpsmith"
exec "$program" attempt {} "$(dirname "$0")" --from "$PWD" "$@"
)sh",
                     quoted, command);
}

}  // namespace

std::string MainFileOf(std::string_view form) {
  if (form.ends_with("model_new")) return "model_new.py";
  return form == "triton" ? "kernel.py" : "kernel.cu";
}

WorkspaceRules RulesOfWorkspace(const Task& task, DeviceKind device, std::string main_file,
                                int64_t evaluations) {
  const auto listed = std::ranges::count_if(
      CasesOf(task, device), [](const Case& one) { return one.role != CaseRole::kHoldout; });
  return {std::move(main_file), evaluations, static_cast<uint32_t>(listed)};
}

Result<Workspace> RenderWorkspace(PromptRenderer& renderer, const Task& task,
                                  const DeviceFacts& device, const WorkspaceSettings& settings) {
  const bool replaces_module = settings.form.ends_with("model_new");
  if (replaces_module && !task.problem)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the form {} needs a KernelBench problem, and task {} is not one",
                            settings.form, task.id.value()));
  ASSIGN_OR_RETURN(const std::string prelude, PromptRenderer::PreludePage());
  Json json = ParseJsonOrThrow(PromptData(task, device, {}, prelude, {}, Detail::kAll, false,
                                          settings.form, settings.shown));
  const std::string main_file = MainFileOf(settings.form);
  const std::string problem = replaces_module ? "model.py" : "reference.py";
  json["task"]["dimensions"] = DimensionOrder(task);
  json["workspace"] = {{"file", main_file},
                       {"problem", problem},
                       {"evaluations", settings.evaluations},
                       {"time_limit_s", settings.time_limit_s},
                       {"context_tokens", settings.context_tokens},
                       {"queries", settings.queries},
                       {"baseline_times", settings.baseline_times},
                       {"times_holdout", settings.times_holdout},
                       {"opponent", settings.opponent},
                       {"opponent_note", settings.opponent_note}};
  const std::string data = JsonLine(json);

  Workspace workspace{.files = {{main_file, settings.start}, {"CLAUDE.md", "@AGENTS.md\n"}}};
  WorkspaceFiles& files = workspace.files;
  const auto render = [&](const char* name, std::string& text) -> Status {
    ASSIGN_OR_RETURN(text, renderer.Render(name, data));
    return {};
  };
  RETURN_IF_ERROR(render("agent.jinja", workspace.prompt));
  RETURN_IF_ERROR(render("workspace.jinja", files["AGENTS.md"]));
  if (settings.start.empty()) RETURN_IF_ERROR(render("outline.jinja", files[main_file]));
  std::string skill;
  RETURN_IF_ERROR(render("skill.jinja", skill));
  for (const std::string folder : {".agents", ".claude"})
    files[folder + "/skills/optimize-kernel/SKILL.md"] = skill;
  const std::string& reference =
      task.reference_source.empty() ? task.reference : task.reference_source;
  files[problem] = replaces_module ? task.problem->source : reference;
  std::vector<std::string> commands = settings.queries;
  commands.insert(commands.end(), kAgentEvaluations.begin(), kAgentEvaluations.end());
  commands.emplace_back("restore");
  for (const std::string& command : commands) files[command] = Script(settings.program, command);
  return workspace;
}

}  // namespace warpsmith
