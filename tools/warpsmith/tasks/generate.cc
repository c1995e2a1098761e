#include "tools/warpsmith/tasks/generate.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/model/devices/device_kind.h"
#include "common/runtime/files.h"
#include "common/wire/json.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"
#include "tools/warpsmith/evaluation/compile_check.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/tasks/find_task.h"
#include "tools/warpsmith/tasks/shipped_files.h"

namespace warpsmith {
namespace {

struct GenerateOptions {
  std::string suite;
  std::string task;  // If it is empty, the command takes all tasks.
  std::string device = "auto";
  std::string architecture;          // If it is set, the command needs no device.
  std::vector<std::string> choices;  // Each is NAME=VALUE.
  std::string output;
  bool graph = false;
  bool json = false;
};

// Returns the name of a task without its suite.
std::string ShortTaskName(const Task& task) {
  return task.id.value().substr(task.id.value().find('/') + 1);
}

// Writes the text of one task at a time, and keeps track of the requested choices.
class TaskWriter {
 public:
  Status Start(const GenerateOptions& options) {
    for (const std::string& choice : options.choices) {
      const size_t equals = choice.find('=');
      if (equals == std::string::npos)
        return Fail(ErrorCode::kInvalidInput, "--choice " + choice + ": write NAME=VALUE");
      preferred_[choice.substr(0, equals)] = choice.substr(equals + 1);
    }
    if (options.graph) return {};
    if (!options.architecture.empty()) {
      ASSIGN_OR_RETURN(device_, TypicalDevice(options.architecture, "--arch"));
      return {};
    }
    ASSIGN_OR_RETURN(const auto judge, StartJudge(options.device, {}));
    device_ = judge->Devices().at(0);
    return {};
  }

  // kInvalidInput is the reason for a refusal.
  Result<std::string> Text(const Task& task) {
    ASSIGN_OR_RETURN(const fusion::Graph graph, tracer_.Trace(task));
    if (!device_) return ToString(graph);
    if (std::ranges::count(CasesOf(task, device_->kind), CaseRole::kTrain, &Case::role) == 0)
      return Fail(ErrorCode::kInvalidInput, "the task has no train case for this device");
    fusion::Choices choices(preferred_);
    ASSIGN_OR_RETURN(fusion::Generated generated, Generate(graph, task, *device_, choices));
    for (const fusion::Decision& decision : choices.decisions())
      for (const std::string& value : decision.values)
        if (std::vector<std::string>& values = offered_[decision.name];
            std::ranges::count(values, value) == 0)
          values.push_back(value);
    return std::move(generated.source);
  }

  // Fails if no task offered one of the requested choices.
  [[nodiscard]] Status CheckChoices() const {
    for (const auto& [name, value] : preferred_) {
      const auto found = offered_.find(name);
      if (found != offered_.end() && std::ranges::count(found->second, value) > 0) continue;
      std::string known;
      for (const auto& [decision, values] : offered_)
        if (found == offered_.end() || decision == name)
          known += fmt::format("\n  {}: {}", decision, fmt::join(values, ", "));
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("no task offers the choice {}={}{}{}", name, value,
                              known.empty() ? "" : "; the choices are:", known));
    }
    return {};
  }

 private:
  GraphTracer tracer_;
  std::optional<DeviceFacts> device_;  // Graphs need no device.
  std::map<std::string, std::string> preferred_;
  std::map<std::string, std::vector<std::string>> offered_;
};

using RefusedTasks = std::map<std::string, std::vector<std::string>>;

// Lists the reasons, the most frequent first, each with its first tasks.
void PrintRefusedTasks(const RefusedTasks& refused) {
  constexpr size_t kNamed = 5;
  std::vector<std::pair<std::string, std::vector<std::string>>> rows(refused.begin(),
                                                                     refused.end());
  std::ranges::stable_sort(rows, std::greater(), [](const auto& row) { return row.second.size(); });
  for (auto& [reason, tasks] : rows) {
    const size_t count = tasks.size();
    tasks.resize(std::min(count, kNamed));
    fmt::print(stderr, "{:5}  {}: {}{}\n", count, reason, fmt::join(tasks, ", "),
               count > kNamed ? ", ..." : "");
  }
}

Result<int> RunGenerate(const GenerateOptions& options) {
  ASSIGN_OR_RETURN(Suite suite, LoadNamedSuite(options.suite));
  if (!options.task.empty()) {
    ASSIGN_OR_RETURN(Task task, FindTask(suite, options.task));
    suite.tasks = {std::move(task)};
  }
  TaskWriter writer;
  RETURN_IF_ERROR(writer.Start(options));
  RefusedTasks refused;
  size_t written = 0;
  for (const Task& task : suite.tasks) {
    const auto text = writer.Text(task);
    if (!text && text.error().code != ErrorCode::kInvalidInput)
      return Wrap(text.error(), "task " + task.id.value());
    if (options.json) {
      const Json line{{"task", ShortTaskName(task)},
                      {"source", text ? Json(*text) : Json()},
                      {"refusal", text ? Json() : Json(text.error().message)}};
      RETURN_IF_ERROR(WriteStdout(JsonLine(line) + "\n"));
    }
    if (!text) {
      refused[text.error().message].push_back(ShortTaskName(task));
      continue;
    }
    ++written;
    // A single task's mistyped choice must not leave a candidate that ignores it.
    if (suite.tasks.size() == 1) RETURN_IF_ERROR(writer.CheckChoices());
    if (options.json) continue;
    if (options.output.empty()) {
      const std::string heading = options.task.empty() ? "// Task " + task.id.value() + "\n" : "";
      RETURN_IF_ERROR(WriteStdout(heading + *text));
    } else {
      const std::string file = ShortTaskName(task) + (options.graph ? ".txt" : ".cu");
      RETURN_IF_ERROR(
          WriteFileAtomically(std::filesystem::path(options.output) / file, *text, Sync::kNo));
    }
  }
  if (options.task.empty() || !refused.empty())
    fmt::print(stderr, "{} of {} tasks have a {}{}\n", written, suite.tasks.size(),
               options.graph ? "graph" : "candidate", refused.empty() ? "" : "; refused:");
  PrintRefusedTasks(refused);
  if (written > 0) RETURN_IF_ERROR(writer.CheckChoices());
  return refused.empty() ? 0 : ExitStatus(ErrorCode::kInvalidInput);
}

}  // namespace

void AddGenerate(CLI::App* app, Invocation* action) {
  auto [command, o] = Add<GenerateOptions>(
      app, action, "generate", "write fused kernels for tasks, without a model",
      "warpsmith generate suites/operators.yaml rms_norm --device host\n\nSee "
      "docs/optimize.md#kernel-generator.",
      "0 every task has a candidate; 2 bad input, or a task was refused;\n3 missing dependency; 5 "
      "out of disk or memory; 70 internal error.",
      RunGenerate);
  command->add_option("suite", o->suite, "suite file")->required();
  command->add_option("task", o->task, "task name (default: all tasks)");
  auto* device = command->add_option("--device", o->device, "device to tune for")
                     ->check(CLI::IsMember(Texts(RealDeviceWords())))
                     ->capture_default_str();
  command
      ->add_option("--arch", o->architecture,
                   "GPU architecture to tune for, such as sm_90a; needs no GPU")
      ->excludes(device);
  auto* choice =
      command->add_option("--choice", o->choices, "NAME=VALUE: replace a decision of the heuristic")
          ->allow_extra_args(false);
  auto* out = command->add_option("-o,--out", o->output,
                                  "folder for TASK.cu files (default: standard output)");
  command->add_flag("--json", o->json, "print a JSON line per task, with `source` or `refusal`")
      ->excludes(out);
  command->add_flag("--graph", o->graph, "write each task's graph instead of a candidate")
      ->excludes(choice);
}

}  // namespace warpsmith
