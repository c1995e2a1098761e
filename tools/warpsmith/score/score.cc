#include "tools/warpsmith/score/score.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/tensors/tolerance.h"
#include "common/runtime/files.h"
#include "common/suite/text_file.h"
#include "common/wire/json.h"
#include "evaluator/judgement/accepted_sizes.h"
#include "tools/warpsmith/process/html_page.h"
#include "tools/warpsmith/score/answers.h"
#include "tools/warpsmith/score/cluster.h"
#include "tools/warpsmith/score/evaluation.h"
#include "tools/warpsmith/score/problems.h"
#include "tools/warpsmith/score/run_model.h"
#include "tools/warpsmith/score/sampling.h"
#include "tools/warpsmith/score/served_model.h"
#include "tools/warpsmith/score/summary.h"

namespace warpsmith {
namespace {

constexpr int kInterruptedStatus = 130;

std::string NameOfAnswers(const std::string& path) {
  if (path == "-") return "answers";
  std::error_code error;
  std::filesystem::path full = std::filesystem::weakly_canonical(path, error);
  if (!full.has_filename()) full = full.parent_path();
  // Other endings belong to the name, as in `qwen2.5-7b`.
  for (const char* extension : {".jsonl", ".json", ".cu", ".py"})
    if (HasExtension(full, extension)) return full.stem();
  return full.filename();
}

void AddCaveats(const ScoreOptions& options, ScoreSheet& sheet) {
  if (options.archive)
    sheet.warnings.push_back(fmt::format(
        "The archive makes the samples dependent. Only pass@{} keeps its meaning, as the share "
        "solved within the budget.",
        options.samples));
  if (sheet.device == "cuda") return;
  sheet.warnings.push_back(
      fmt::format("Timings of the {} device do not predict a GPU's.", sheet.device));
  const DeviceKind kind = ParseWord<DeviceKind>(sheet.device).value_or(DeviceKind::kHost);
  const auto shrunk = std::ranges::count_if(sheet.problems, [&](const ScoreProblem& problem) {
    return problem.usable() && HasOtherSizes(*problem.task, kind);
  });
  if (shrunk > 0)
    sheet.warnings.push_back(fmt::format(
        "Problems that ran at other sizes than their own: {}. See --exact-sizes.", shrunk));
}

// Returns whether the text of a score.json has a result for a problem that `sheet` lacks.
bool ScoresOtherProblems(const std::string& text, const ScoreSheet& sheet) {
  const Json score = ParseJson(text);
  if (!score.contains("results")) return false;
  std::set<std::string> own;
  for (const ScoreProblem& problem : sheet.problems) own.insert(problem.id.value());
  return std::ranges::any_of(score["results"], [&](const Json& result) {
    return result.contains("problem") && result["problem"].is_string() &&
           !own.contains(result["problem"].get<std::string>());
  });
}

// Gives the score in `out` and its report a free number, unless `sheet` covers all its problems.
Status KeepScoreOfOtherProblems(const std::filesystem::path& out, const ScoreSheet& sheet) {
  if (!ScoresOtherProblems(ReadFile(out / "score.json").value_or(""), sheet)) return {};
  std::error_code error;
  int number = 1;
  while (std::filesystem::exists(out / fmt::format("score-{}.json", number), error)) ++number;
  const std::string score = out / fmt::format("score-{}.json", number);
  const std::string report = out / fmt::format("report-{}.html", number);
  if (const auto page = ReadFile(out / "report.html"))
    RETURN_IF_ERROR(WriteFileAtomically(report, *page));
  ASSIGN_OR_RETURN(const std::string earlier, ReadFile(out / "score.json"));
  RETURN_IF_ERROR(WriteFileAtomically(score, earlier));
  fmt::print(stderr, "The earlier score has other problems, and is kept as {} and {}.\n", score,
             report);
  return {};
}

class ScoreCommand {
 public:
  explicit ScoreCommand(ScoreOptions options) : options_(std::move(options)) {
    if (has_model()) options_.samples = std::max<size_t>(options_.samples, 1);
  }

  Result<int> Run() {
    RETURN_IF_ERROR(CheckTolerance(options_.tolerance));
    sheet_.tolerance = options_.tolerance;
    sheet_.depth = ParseWord<Depth>(options_.depth).value_or(Depth::kMeasure);
    ASSIGN_OR_RETURN(FoundProblems found, FindProblems(options_));
    sheet_.problems = std::move(found.chosen);
    RETURN_IF_ERROR(has_model() ? FindModel() : ReadGivenAnswers(found.left_out));
    if (!has_model() && options_.rules.dtype.empty() && found.suite_file.empty()) {
      ASSIGN_OR_RETURN(options_.rules.dtype, DtypeOfAnswers(options_.answers));
    } else if (!has_model() && options_.rules.dtype.empty()) {
      RETURN_IF_ERROR(CheckDtypeOfSuite());
    }
    sheet_.dtype = options_.rules.dtype;
    RETURN_IF_ERROR(MakeDirectories(out_));
    ASSIGN_OR_RETURN(lock_, LockDirectory(out_, "`warpsmith score`"));
    if (!model_.list_text.empty()) {
      model_.list_file = out_ / "models.toml";
      RETURN_IF_ERROR(WriteFileAtomically(model_.list_file, model_.list_text));
    }
    cluster_.Configure(out_ / "cluster", model_.list_file);
    sheet_.device = cluster_.device();
    RETURN_IF_ERROR(PrepareProblems(options_, found.suite_file, sheet_));
    ChooseBaselines();
    if (std::ranges::any_of(sheet_.problems, [](const ScoreProblem& problem) {
          return problem.usable() && NeedsDirectPart(*problem.task);
        }))
      cluster_.AllowDirect();

    Status status;
    if (has_model()) status = SampleAnswers(options_, model_, out_, cluster_, sheet_);
    if (status) status = EvaluateAnswers(out_, cluster_, sheet_);
    if (!status && cluster_.interrupted()) {
      fmt::print(stderr, "warpsmith: interrupted; the {} resumes from {}\n",
                 ResumingCommand(options_, model_), out_.string());
      return kInterruptedStatus;
    }
    if (!status) return tl::unexpected(status.error());
    AddCaveats(options_, sheet_);
    return Report();
  }

 private:
  [[nodiscard]] bool has_model() const { return options_.answers.empty(); }

  [[nodiscard]] std::string Author() const {
    const bool has_both = !options_.agent.empty() && !model_.name.empty();
    return options_.agent + (has_both ? " with " : "") + model_.name;
  }

  void ChooseBaselines() {
    std::vector<std::string> named = options_.against;
    if (named.empty() && ProtocolsOf(sheet_) != std::vector{Protocol::kKernelbench})
      named.emplace_back(kCompileBaseline);
    for (const std::string& baseline : named)
      if (sheet_.depth != Depth::kVerify && baseline != "eager" &&
          std::ranges::count(sheet_.baselines, baseline) == 0)
        sheet_.baselines.push_back(baseline);
  }

  // A suite's tasks cannot be cast, so they must already have the type that the answers expect.
  Status CheckDtypeOfSuite() const {
    ASSIGN_OR_RETURN(const std::string dtype, DtypeOfAnswers(options_.answers));
    const auto has_dtype = [&](const InputSpec& input) {
      return !IsFloating(input.dtype) || dtype == ToString(input.dtype);
    };
    for (const ScoreProblem& problem : sheet_.problems)
      if (!dtype.empty() && !std::ranges::all_of(problem.task->inputs, has_dtype))
        return Fail(
            ErrorCode::kInvalidInput,
            fmt::format("the answers' generation_config.yaml asks for {0}, but the task {1} "
                        "has other inputs; import its problem with --dtype {0}",
                        dtype, problem.id.value()));
    return {};
  }

  void SetName(const std::string& name) {
    sheet_.name = ScoreName(name);
    out_ = options_.out.empty() ? "scores/" + sheet_.name : options_.out;
  }

  Status ReadGivenAnswers(const std::vector<ScoreProblem>& left_out) {
    SetName(NameOfAnswers(options_.answers.front()));
    RETURN_IF_ERROR(ReadAnswers(options_, left_out, sheet_));
    return cluster_.Choose(options_, /*must_be_private=*/false);
  }

  Status FindTrainedRun() {
    RETURN_IF_ERROR(cluster_.Choose(options_, /*must_be_private=*/false));
    ASSIGN_OR_RETURN(model_, ModelOfRun(*cluster_.connection(), options_));
    if (const auto agent = model_.frozen_policy.find("agent"); agent != model_.frozen_policy.end())
      options_.agent = agent->second;
    SetName(Author());
    return CheckSampling(options_, model_, out_);
  }

  Status FindModel() {
    if (options_.run) return FindTrainedRun();
    if (!options_.url.empty()) {
      ASSIGN_OR_RETURN(model_, DiscoverModel(options_));
    } else if (!options_.model.empty() || !options_.agent.empty()) {
      model_ = {.name = options_.model, .entry = options_.model};
    } else {
      return Fail(ErrorCode::kInvalidInput,
                  "name what to score: --answers, --model, --url, --run or --agent");
    }
    SetName(Author());
    RETURN_IF_ERROR(cluster_.Choose(options_, HasPrivateRun(out_)));
    // The workers of a running cluster have their own model list.
    if (options_.url.empty() && cluster_.is_private()) {
      ASSIGN_OR_RETURN(model_, ListedModel(options_));
    }
    return CheckSampling(options_, model_, out_);
  }

  Result<int> Report() {
    ScoreResult result = Summarize(sheet_, options_.samples);
    result.summary.source = !has_model()
                                ? "answers " + options_.answers[0]
                                : (options_.agent.empty() ? "model " : "agent ") + Author();
    const std::string page = out_ / "report.html";
    RETURN_IF_ERROR(KeepScoreOfOtherProblems(out_, sheet_));
    RETURN_IF_ERROR(WriteFileAtomically(out_ / "score.json", result.json + "\n"));
    // The score stands if the cluster rejects the summary, which only its dashboard would show.
    if (Client* client = cluster_.connection())
      (void)client->Ask<ScoreList>(PutScore{result.summary});
    if (options_.json) fmt::print(stderr, "{}", result.text);
    RETURN_IF_ERROR(WriteStdout(options_.json ? result.json + "\n" : result.text));
    ASSIGN_OR_RETURN(const int drawn, WriteHtmlPage("warpsmith.report.score", page,
                                                    {result.json, JsonLine(result.text)}));
    if (drawn != 0) return drawn;
    fmt::print(stderr, "\nreport: {}\n", page);

    // Spoiled answers fail a score only if they outnumber the scored ones.
    const int64_t excused =
        sheet_.spoiled_answers <= result.summary.all.samples ? sheet_.spoiled_answers : 0;
    if (result.summary.infrastructure_failures > excused)
      return ExitStatus(ErrorCode::kUnavailable);
    if (result.summary.all.scored == 0)
      return Fail(ErrorCode::kInvalidInput, "no problem could be scored");
    return std::ranges::any_of(sheet_.strays, &StrayAnswer::unreadable)
               ? ExitStatus(ErrorCode::kInvalidInput)
               : 0;
  }

  ScoreOptions options_;
  ScoreSheet sheet_;
  ScoredModel model_;
  std::filesystem::path out_;
  UniqueFd lock_;  // It outlives the cluster, which uses the same folder.
  ScoreCluster cluster_;
};

}  // namespace

Result<int> RunScore(const ScoreOptions& options) { return ScoreCommand(options).Run(); }

}  // namespace warpsmith
