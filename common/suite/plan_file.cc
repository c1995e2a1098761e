#include "common/suite/plan_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/utf8.h"
#include "common/model/candidates/candidate.h"
#include "common/suite/compiler_options.h"
#include "common/suite/expression.h"
#include "common/suite/library_step.h"
#include "common/suite/plan_comment.h"
#include "common/suite/yaml_fields.h"

namespace warpsmith {
namespace {

void ReadLet(const YamlNode& node, Plan* plan, YamlProblems* problems) {
  if (!node.is_map()) {
    problems->Add(node, "let: write a map of names to expressions, as rows_per_block: 4");
    return;
  }
  if (node.entries.size() > kMaxPlanLets)
    problems->Add(node, fmt::format("let: {} names; at most {} are allowed", node.entries.size(),
                                    kMaxPlanLets));
  for (const auto& [key, value] : node.entries) {
    if (!IsIdentifier(key.text) || IsReservedName(key.text)) {
      problems->Add(key,
                    fmt::format("let: `{}` cannot be a name here; write another", Shown(key.text)));
      continue;
    }
    auto expression = ReadExpression(value, "let: " + key.text, problems);
    if (expression) plan->let.push_back({key.text, std::move(*expression)});
  }
}

// One to three expressions.
std::vector<std::string> ReadSize(const YamlNode* node, const std::string& name,
                                  YamlProblems* problems,
                                  Status (*check)(std::string_view) = CheckExpression) {
  if (!node) return {};
  auto parts = ReadExpressions(*node, name, problems, check);
  if (!parts) return {};
  if (parts->empty() || parts->size() > 3) {
    problems->Add(*node, fmt::format("{}: {} sizes; write one to three", name, parts->size()));
    return {};
  }
  return std::move(*parts);
}

std::vector<std::string> ReadArguments(const Fields& fields, const std::string& what,
                                       YamlProblems* problems) {
  const auto* args = fields.Require("args", "args: x, y, n");
  if (!args) return {};
  auto read = ReadExpressions(*args, what + ": args", problems, CheckArgument);
  if (read && read->size() > kMaxArguments)
    problems->Add(*args, fmt::format("{}: args: {} arguments; at most {} are allowed", what,
                                     read->size(), kMaxArguments));
  return read.value_or(std::vector<std::string>{});
}

// A step that a library routine does.
LaunchSpec ReadLibraryStep(const YamlNode& node, const YamlNode& op, std::string what,
                           YamlProblems* problems) {
  LaunchSpec step;
  step.op = ParseWord<LibraryOp>(op.text).value_or(LibraryOp::kNone);
  if (!op.is_scalar() || step.op == LibraryOp::kNone) {
    problems->Add(op, fmt::format("{}: op: `{}` is not a library routine; write one of {}", what,
                                  Shown(op.text), LibraryOpNames()));
    return step;
  }
  what += fmt::format(" ({})", op.text);
  std::vector<std::string_view> known = {"op", "args", "out"};
  const auto settings = SettingsOf(step.op);
  known.insert(known.end(), settings.begin(), settings.end());
  const Fields fields(node, what, known, problems);
  step.args = ReadArguments(fields, what, problems);
  if (const auto* out = fields.Require("out", "out: y"))
    step.out = ReadText(*out, what + ": out", problems).value_or("");
  for (const std::string_view name : settings)
    if (const auto* value = fields.Find(name))
      step.settings[std::string(name)] =
          ReadSize(value, fmt::format("{}: {}", what, name), problems,
                   name == "scale" ? CheckArgument : CheckExpression);
  return step;
}

LaunchSpec ReadLaunch(const YamlNode& node, size_t number, YamlProblems* problems) {
  LaunchSpec launch;
  std::string what = fmt::format("launch {}", number);
  for (const auto& [key, value] : node.entries)
    if (key.text == "op") return ReadLibraryStep(node, value, what, problems);
  const Fields fields(node, what, {"kernel", "grid", "block", "shared", "cluster", "args"},
                      problems);
  if (const auto* kernel = fields.Require("kernel", "kernel: name_of_a_global_function")) {
    launch.kernel = ReadText(*kernel, what + ": kernel", problems).value_or("");
    if (const auto status = CheckKernelName(launch.kernel); kernel->is_scalar() && !status)
      problems->Add(*kernel,
                    fmt::format("{}: kernel: not a name expression: {}; write a plain name "
                                "or a template like scale<4>",
                                what, status.error().message));
    else
      what += fmt::format(" ({})", launch.kernel);
  }
  launch.grid =
      ReadSize(fields.Require("grid", "grid: ceil_div(n, 256)"), what + ": grid", problems);
  launch.block = ReadSize(fields.Require("block", "block: 256"), what + ": block", problems);
  launch.cluster = ReadSize(fields.Find("cluster"), what + ": cluster", problems);
  if (const auto* shared = fields.Find("shared"))
    launch.shared = ReadExpression(*shared, what + ": shared", problems).value_or("0");
  launch.args = ReadArguments(fields, what, problems);
  return launch;
}

void ReadLaunches(const YamlNode& node, Plan* plan, YamlProblems* problems) {
  if (!node.is_list() || node.items.empty()) {
    problems->Add(node,
                  "launches: write a list with at least one launch, each beginning with "
                  "`- kernel:`");
    return;
  }
  if (node.items.size() > kMaxLaunches) {
    problems->Add(node, fmt::format("launches: {} launches; at most {} are allowed",
                                    node.items.size(), kMaxLaunches));
    return;
  }
  for (const auto& item : node.items)
    plan->launches.push_back(ReadLaunch(item, plan->launches.size() + 1, problems));
}

void ReadTemps(const YamlNode& node, Plan* plan, YamlProblems* problems) {
  if (!node.is_map() || node.entries.size() > kMaxPlanTemps) {
    problems->Add(node,
                  fmt::format("temps: write a map of at most {} buffers, as partial: {{dtype: "
                              "float32, shape: rows}}",
                              kMaxPlanTemps));
    return;
  }
  for (const auto& [key, value] : node.entries) {
    const std::string what = "temp " + Shown(key.text);
    if (!IsIdentifier(key.text) || IsReservedName(key.text)) {
      problems->Add(key,
                    fmt::format("temps: `{}` cannot be a name; write another", Shown(key.text)));
      continue;
    }
    TempSpec temp{.name = key.text};
    const Fields fields(value, what, {"dtype", "shape"}, problems);
    if (const auto* dtype = fields.Require("dtype", "dtype: float32")) {
      const auto parsed = dtype->is_scalar() ? ParseWord<Dtype>(dtype->text) : std::nullopt;
      if (!parsed)
        problems->Add(
            *dtype,
            fmt::format("{}: dtype: `{}` is unknown; write float32, bfloat16, int32 or another",
                        what, Shown(dtype->text)));
      temp.dtype = parsed.value_or(Dtype::kFloat32);
    }
    if (const auto* shape = fields.Require("shape", "shape: rows")) {
      temp.shape = ReadExpressions(*shape, what + ": shape", problems).value_or(temp.shape);
      if (temp.shape.size() > kMaxPlanRank)
        problems->Add(*shape, fmt::format("{}: shape of {} dimensions; at most {} are allowed",
                                          what, temp.shape.size(), kMaxPlanRank));
    }
    plan->temps.push_back(std::move(temp));
  }
}

void ReadZero(const YamlNode& node, Plan* plan, YamlProblems* problems) {
  plan->zero = ReadList(node, "zero", problems).value_or(plan->zero);
  if (plan->zero.size() > kMaxArguments)
    problems->Add(node, fmt::format("zero: {} names; at most {} are allowed", plan->zero.size(),
                                    kMaxArguments));
  std::set<std::string> seen;
  for (const auto& name : plan->zero) {
    if (!IsIdentifier(name) || IsReservedName(name))
      problems->Add(node, "zero: write names of outputs or temps, as [y, partial]");
    else if (!seen.insert(name).second)
      problems->Add(node, fmt::format("zero: `{}` appears twice; keep one", name));
  }
}

void ReadCompilerOptions(const YamlNode& node, Plan* plan, YamlProblems* problems) {
  // A comma belongs to an option, as in -gencode arch=compute_90a,code=sm_90a.
  if (node.is_scalar()) plan->options = {node.text};
  for (const auto& item : node.items) plan->options.push_back(item.text);
  if (node.is_map() || !std::ranges::all_of(node.items, &YamlNode::is_scalar))
    problems->Add(node, "options: write one string or a flat list, as [--use_fast_math, -DNDEBUG]");
  else if (const auto parsed = ParseCompilerOptions(plan->options); !parsed)
    problems->Add(node, "options: " + parsed.error().message);
}

std::string Describe(const YamlProblems& problems, int first_line) {
  std::string text;
  for (const auto& p : problems.list())
    text += fmt::format("{}line {}: {}", text.empty() ? "" : "\n", p.place.line + first_line - 1,
                        p.Told(first_line - 1));
  return text;
}

}  // namespace

Result<std::string> AdmitCandidate(std::string_view text) {
  text = WithoutByteOrderMark(text);
  if (text.size() > kMaxCandidateBytes)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the source has {} bytes; at most {} are allowed", text.size(),
                            kMaxCandidateBytes));
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
    return Fail(ErrorCode::kInvalidInput,
                "the source is empty: write kernels and their launch plan");
  if (const auto nul = text.find('\0'); nul != std::string_view::npos)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("line {}: a NUL byte; remove it, or save the file as UTF-8",
                            1 + std::count(text.begin(), text.begin() + nul, '\n')));
  return std::string(text);
}

Result<Plan> ParsePlan(std::string_view candidate_text) {
  ASSIGN_OR_RETURN(const std::string text, AdmitCandidate(candidate_text));
  ASSIGN_OR_RETURN(const PlanComment found, FindLaunchPlanComment(text));
  YamlProblems problems;
  const auto root = ParsePlanYaml(found.body, &problems);
  if (!root) return Fail(ErrorCode::kInvalidInput, Describe(problems, found.line));

  Plan plan;
  const Fields fields(*root, "the launch plan", {"let", "launches", "temps", "zero", "options"},
                      &problems);
  if (const auto* let = fields.Find("let")) ReadLet(*let, &plan, &problems);
  if (const auto* launches = fields.Require("launches", "launches: and then `- kernel: ...`"))
    ReadLaunches(*launches, &plan, &problems);
  if (const auto* temps = fields.Find("temps")) ReadTemps(*temps, &plan, &problems);
  if (const auto* zero = fields.Find("zero")) ReadZero(*zero, &plan, &problems);
  if (const auto* options = fields.Find("options")) ReadCompilerOptions(*options, &plan, &problems);
  if (!problems.empty()) return Fail(ErrorCode::kInvalidInput, Describe(problems, found.line));
  return plan;
}

Result<AdmittedCandidate> AdmitWithPlan(std::string_view text) {
  ASSIGN_OR_RETURN(std::string admitted, AdmitCandidate(text));
  ASSIGN_OR_RETURN(Plan plan, ParsePlan(admitted));
  return AdmittedCandidate{std::move(admitted), std::move(plan)};
}

std::vector<std::string> KernelNames(const Plan& plan) {
  std::vector<std::string> names;
  for (const LaunchSpec& launch : plan.launches)
    if (launch.op == LibraryOp::kNone &&
        std::find(names.begin(), names.end(), launch.kernel) == names.end())
      names.push_back(launch.kernel);
  return names;
}

}  // namespace warpsmith
