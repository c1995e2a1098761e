#include "tools/warpsmith/score/answers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <utility>

#include "common/lowering/imported_files.h"
#include "common/runtime/files.h"
#include "common/suite/yaml_tree.h"
#include "tools/warpsmith/evaluation/answer_names.h"
#include "tools/warpsmith/evaluation/bulk_input.h"

namespace warpsmith {
namespace {

// The problem is not imported yet, so its file stands for its task.
Result<std::string> WithFilesOfProblem(const ScoreProblem& problem, std::string candidate) {
  if (problem.file.empty()) return candidate;
  const Task task{.problem = KernelBenchProblem{.source = ReadFile(problem.file).value_or("")}};
  return WithImportedFiles(std::move(candidate), task, std::array{problem.file.parent_path()});
}

Result<std::string> DtypeOfRun(const std::filesystem::path& answers) {
  std::error_code error;
  const auto folder =
      std::filesystem::is_directory(answers, error) ? answers : answers.parent_path();
  const std::filesystem::path file = folder / "generation_config.yaml";
  if (answers == "-" || !std::filesystem::exists(file, error)) return "";
  ASSIGN_OR_RETURN(const std::string text, ReadFile(file));
  YamlProblems problems;
  const std::optional<YamlNode> config = ParseYaml(text, {}, &problems);
  if (!config)
    return Fail(ErrorCode::kInvalidInput,
                problems.ToString(file.string()) + "; pass --dtype to score without this file");
  for (const auto& [key, value] : config->entries) {
    if (key.text != "precision" || value.text == "fp32") continue;
    if (value.text == "fp16") return "float16";
    if (value.text == "bf16") return "bfloat16";
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{}: the precision `{}` is not fp32, fp16 or bf16; pass --dtype",
                            file.string(), value.text));
  }
  return "";
}

}  // namespace

Result<std::string> DtypeOfAnswers(const std::vector<std::string>& answers) {
  std::set<std::string> dtypes;
  for (const std::string& path : answers) {
    ASSIGN_OR_RETURN(std::string dtype, DtypeOfRun(path));
    dtypes.insert(std::move(dtype));
  }
  if (dtypes.size() > 1)
    return Fail(ErrorCode::kInvalidInput,
                "the answers differ in the precision of their generation_config.yaml; score each "
                "run on its own, or pass --dtype");
  return dtypes.empty() ? "" : *dtypes.begin();
}

Status ReadAnswers(const ScoreOptions& options, const std::vector<ScoreProblem>& left_out,
                   ScoreSheet& sheet) {
  std::map<std::string, std::set<ScoreProblem*>> by_name;
  for (ScoreProblem& problem : sheet.problems)
    for (const std::string& name : problem.Names()) by_name[name].insert(&problem);
  // A name without a chosen problem belongs to one that was left out.
  for (const ScoreProblem& problem : left_out)
    for (const std::string& name : problem.Names()) by_name[name];

  size_t taken = 0, skipped = 0, surplus = 0;
  BulkInput input(options.answers, std::cin, BulkOrder::kNumbersByValue);
  while (auto item = input.Next()) {
    const auto found = FindByAnswerName(by_name, item->tasks);
    const bool known = found != by_name.end();
    if (!known && item->may_be_script) continue;
    if (!item->problem.empty()) {
      sheet.strays.push_back({item->source, item->problem, /*unreadable=*/!item->is_unsupported});
    } else if (!known) {
      sheet.strays.push_back(
          {item->source, fmt::format("there is no problem {}", fmt::join(item->tasks, " or "))});
    } else if (const auto& problems = found->second; problems.empty()) {
      ++skipped;
    } else if (problems.size() > 1) {
      sheet.strays.push_back(
          {item->source,
           fmt::format("{} problems are called {}; write a name such as {}", problems.size(),
                       found->first, AnswerNames((*problems.begin())->id, {}).at(2))});
    } else if (auto& answers = (*problems.begin())->answers;
               options.samples > 0 && answers.size() == options.samples) {
      ++surplus;
    } else if (auto candidate = WithFilesOfProblem(**problems.begin(), std::move(item->candidate));
               !candidate) {
      sheet.strays.push_back({item->source, candidate.error().message, /*unreadable=*/true});
    } else {
      answers.push_back({item->source, {{.candidate = std::move(*candidate)}}});
      ++taken;
    }
  }
  if (skipped > 0)
    sheet.warnings.push_back(fmt::format(
        "Answers to other problems than the chosen ones were skipped: {}. See --level and "
        "--problems.",
        skipped));
  if (surplus > 0)
    sheet.warnings.push_back(fmt::format("Answers beyond --samples were skipped: {}.", surplus));
  if (taken > 0) return {};
  std::string why(kBulkInputForms);
  if (skipped > 0)
    why = fmt::format("its {} answers are for other levels or problems", skipped);
  else if (!sheet.strays.empty())
    why = fmt::format("{}: {}; {}", sheet.strays[0].source, sheet.strays[0].why, why);
  return Fail(ErrorCode::kInvalidInput, fmt::format("{} holds no answer to these problems: {}",
                                                    fmt::join(options.answers, ", "), why));
}

}  // namespace warpsmith
