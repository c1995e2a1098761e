#include "common/suite/suite_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/suite/plan_file.h"
#include "common/suite/reference_text.h"
#include "common/suite/suite_parts.h"
#include "common/suite/task_shapes.h"
#include "common/suite/text_file.h"

namespace warpsmith {
namespace {

bool IsSlug(std::string_view text) {
  return !text.empty() && text.size() <= 64 &&
         text.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") ==
             std::string_view::npos;
}

// A name of letters, digits, _ and -, as suites and tasks have.
std::string ReadSlug(const YamlNode& node, const std::string& name, YamlProblems* problems) {
  if (node.is_scalar() && IsSlug(node.text)) return node.text;
  problems->Add(node, fmt::format("{} is `{}`; write up to 64 letters, digits, _ and -", name,
                                  Shown(node.text)));
  return "";
}

void ReadStarter(const YamlNode& node, const StarterLoader& loader, Task* task,
                 YamlProblems* problems) {
  const auto name = ReadText(node, "starter", problems);
  if (!name) return;
  if (name->empty() || name->starts_with('/') || name->find("..") != std::string::npos) {
    problems->Add(node,
                  fmt::format("starter is `{}`; write a file beside the suite, as softmax_rows.cu",
                              Shown(*name)));
    return;
  }
  auto text = loader(*name);
  if (!text) {
    problems->Add(node, "starter: " + text.error().message);
    return;
  }
  if (const auto plan = ParsePlan(*text); !plan)
    problems->Add(node, fmt::format("starter {}: {}", Shown(*name), plan.error().message));
  task->starter = std::move(*text);
}

std::string ReadReference(const YamlNode* node, const char* name, PythonReferences python,
                          YamlProblems* problems) {
  if (!node) return "";
  auto text = ReadText(*node, name, problems).value_or("");
  if (text.empty())
    problems->Add(*node,
                  fmt::format("{} is empty; write def reference(x: Tensor) -> Tensor: and its "
                              "body",
                              name));
  if (python == PythonReferences::kRefuse && IsPythonReference(text))
    problems->Add(*node, fmt::format("{} is Python, which services never execute; submit the suite "
                                     "with the warpsmith command or the Python client, or lower it "
                                     "first with `warpsmith import suite FILE --out LOWERED.yaml`",
                                     name));
  return text;
}

// Only the recorder reads the source and the binding, inside its sandbox.
KernelBenchProblem ReadProblem(const YamlNode& node, YamlProblems* problems) {
  const Fields fields(node, "problem", {"source", "binding"}, problems);
  const auto read = [&](const char* name) {
    const auto* text = fields.Require(name, "what `warpsmith import kernelbench` writes");
    return text ? ReadText(*text, name, problems).value_or("") : "";
  };
  return {.source = read("source"), .binding = read("binding")};
}

// The first word where there is no other.
template <typename Word>
Word ReadChoice(const YamlNode* node, std::string_view name, YamlProblems* problems) {
  if (!node) return Word{};
  const auto& words = EnumWords<Word>::kWords;
  const auto word = ReadWord(*node, name, {words.begin(), words.end()}, problems);
  return ParseWord<Word>(word.value_or("")).value_or(Word{});
}

Task ReadTask(const YamlNode& node, const std::string& suite, const StarterLoader& loader,
              PythonReferences python, YamlProblems* problems) {
  Task task;
  const auto* id_node = [&]() -> const YamlNode* {
    for (const auto& [key, value] : node.entries)
      if (key.text == "id") return &value;
    return nullptr;
  }();
  const std::string what =
      id_node && id_node->is_scalar() ? "task " + Shown(id_node->text) : "task";
  const Fields fields(
      node, what, {"id",        "description",   "tags",          "inputs",           "scalars",
                   "outputs",   "reference",     "reference64",   "reference_source", "problem",
                   "precision", "ops",           "host_code",     "python_reference", "protocol",
                   "constants", "allow_trivial", "propagate_nan", "temp_bytes",       "work",
                   "cases",     "starter"},
      problems);
  if (const auto* id = fields.Require("id", "id: softmax_rows"))
    task.id = TaskId(suite + "/" + ReadSlug(*id, "id", problems));
  if (const auto* description = fields.Find("description"))
    task.description = ReadText(*description, "description", problems).value_or("");
  if (const auto* tags = fields.Find("tags"))
    task.tags = ReadList(*tags, "tags", problems).value_or(std::vector<std::string>{});
  if (const auto* inputs = fields.Require("inputs", "inputs: {x: {dtype: float32, shape: [n]}}"))
    task.inputs = ReadInputs(*inputs, problems);
  if (const auto* scalars = fields.Find("scalars")) task.scalars = ReadScalars(*scalars, problems);
  if (const auto* outputs =
          fields.Require("outputs", "outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}")) {
    task.outputs = ReadOutputs(*outputs, problems);
    if (outputs->is_map() && outputs->entries.empty())
      problems->Add(*outputs, what + " has no output; write at least one");
  }
  task.reference = ReadReference(
      fields.Require("reference", "reference: | and then def reference(x: Tensor) -> Tensor:"),
      "reference", python, problems);
  task.reference64 = ReadReference(fields.Find("reference64"), "reference64", python, problems);
  if (const auto* source = fields.Find("reference_source"))
    task.reference_source = ReadText(*source, "reference_source", problems).value_or("");
  if (const auto* problem = fields.Find("problem")) task.problem = ReadProblem(*problem, problems);
  task.precision = ReadChoice<Precision>(fields.Find("precision"), "precision", problems);
  task.ops = ReadChoice<LibraryUse>(fields.Find("ops"), "ops", problems);
  task.protocol = ReadChoice<Protocol>(fields.Find("protocol"), "protocol", problems);
  if (const auto* constants = fields.Find("constants"))
    task.constants =
        ReadList(*constants, "constants", problems).value_or(std::vector<std::string>{});
  task.host_code = ReadChoice<HostCode>(fields.Find("host_code"), "host_code", problems);
  if (const auto* executed = fields.Find("python_reference")) {
    task.python_reference = ReadBool(*executed, "python_reference", problems).value_or(false);
    if (task.python_reference && !task.problem)
      problems->Add(*executed, "python_reference needs a `problem`");
    else if (task.python_reference && task.reference_source.empty())
      task.reference_source = task.problem->source;
  }
  if (const auto* allowed = fields.Find("allow_trivial"))
    task.allow_trivial = ReadBool(*allowed, "allow_trivial", problems).value_or(false);
  if (const auto* required = fields.Find("propagate_nan"))
    task.propagate_nan = ReadBool(*required, "propagate_nan", problems).value_or(false);
  if (const auto* bytes = fields.Find("temp_bytes"))
    task.temp_bytes = ReadInteger(*bytes, "temp_bytes", 0, kMaxBufferBytes, problems).value_or(0);
  if (const auto* work = fields.Find("work")) task.work = ReadWork(*work, problems);
  if (const auto* cases = fields.Require("cases", "cases: {train: [{n: 1024}]}"))
    ReadCases(*cases, &task, problems);
  if (const auto* starter = fields.Find("starter")) ReadStarter(*starter, loader, &task, problems);
  if (node.is_map()) CheckTask(task, node, problems);
  return task;
}

}  // namespace

CheckedSuite CheckSuite(std::string_view text, std::string_view file, const StarterLoader& loader,
                        PythonReferences python) {
  YamlProblems problems;
  CheckedSuite checked;
  Suite& suite = checked.suite;
  if (const auto root = ParseYaml(text, {kMaxSuiteBytes, 16}, &problems)) {
    const Fields fields(*root, "the suite", {"suite", "tasks"}, &problems);
    if (const auto* name = fields.Require("suite", "suite: starter"))
      suite.name = ReadSlug(*name, "suite", &problems);
    const auto* tasks = fields.Require("tasks", "tasks: and then `- id: ...`");
    if (tasks &&
        (!tasks->is_list() || tasks->items.empty() || tasks->items.size() > kMaxTasksOfSuite))
      problems.Add(*tasks, fmt::format("tasks: write a list of 1 to {} tasks, each beginning with "
                                       "`- id:`",
                                       kMaxTasksOfSuite));
    UniqueNames ids;
    for (size_t i = 0; tasks && i < std::min(tasks->items.size(), kMaxTasksOfSuite); ++i) {
      const YamlNode& node = tasks->items[i];
      const size_t before = problems.count();
      Task task = ReadTask(node, suite.name, loader, python, &problems);
      ids.Claim(node, task.id.value(), "task", &problems);
      if (problems.count() > before) continue;
      checked.lines.push_back(LinesOf(node));
      suite.tasks.push_back(std::move(task));
    }
  }
  if (!problems.empty()) checked.problems = problems.ToString(file);
  return checked;
}

Result<Suite> ParseSuite(std::string_view text, std::string_view file,
                         const StarterLoader& loader) {
  CheckedSuite checked = CheckSuite(text, file, loader);
  if (!checked.problems.empty()) return Fail(ErrorCode::kInvalidInput, std::move(checked.problems));
  return std::move(checked.suite);
}

Result<CheckedSuite> CheckSuiteFile(const std::filesystem::path& path, PythonReferences python) {
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path, kMaxSuiteBytes));
  const auto starter = [&](const std::string& name) {
    return ReadTextFile(path.parent_path() / name, kMaxCandidateBytes);
  };
  return CheckSuite(text, path.string(), starter, python);
}

Result<Suite> LoadSuite(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(CheckedSuite checked, CheckSuiteFile(path));
  if (!checked.problems.empty()) return Fail(ErrorCode::kInvalidInput, std::move(checked.problems));
  return std::move(checked.suite);
}

}  // namespace warpsmith
