#include "tools/warpsmith/score/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "common/model/outcomes/baselines.h"
#include "common/model/runs/set_aside.h"
#include "common/model/scores/score_rows.h"
#include "common/model/scores/scores.h"
#include "common/wire/json.h"
#include "tools/warpsmith/score/tables.h"

namespace warpsmith {
namespace {

constexpr std::array kFastThresholds = {1.0, 1.2, 2.0};
constexpr int kCurveSteps = 60;  // The fast_p curve runs from 0 to 3.
constexpr double kCurveStepsPerUnit = 20;
constexpr size_t kMaxPublishedLevels = 64;
// A tally keeps the speed-ups over the faster of eager PyTorch and torch.compile under this name.
constexpr std::string_view kFaster = "faster";

// Returns the turn that leaves the answer without a verdict, or null. An episode with a correct
// turn beside an unsupported one has a verdict.
const AnswerTurn* FailedTurn(const ScoreAnswer& answer) {
  const auto is_retried = [](const AnswerTurn& turn) { return turn.verdict.worth_retrying(); };
  auto failed = std::ranges::find_if(answer.turns, is_retried);
  if (failed == answer.turns.end() &&
      std::ranges::none_of(answer.turns, &AnswerVerdict::correct, &AnswerTurn::verdict))
    failed = std::ranges::find_if(answer.turns, &AnswerVerdict::unsupported, &AnswerTurn::verdict);
  return failed == answer.turns.end() ? nullptr : &*failed;
}

// Returns whether the rates leave the answer out. They count an unsupported answer as not correct,
// because a model's choice of features is no chance event.
bool AwaitsRetry(const ScoreAnswer& answer) {
  const AnswerTurn* failed = FailedTurn(answer);
  return failed != nullptr && failed->verdict.worth_retrying();
}

// Returns 0 if the answer was not timed against the baseline.
double SpeedupAgainst(const AnswerVerdict& verdict, std::string_view baseline) {
  const auto over = [&](std::string_view name) {
    const auto timed = verdict.speedups.find(std::string(name));
    return timed == verdict.speedups.end() ? 0 : timed->second;
  };
  return baseline == kFaster ? SpeedupOverFaster(over("eager"), over(kCompileBaseline))
                             : over(baseline);
}

ScoredSample SampleOf(const ScoreAnswer& answer, const std::string& baseline) {
  ScoredSample sample;
  for (const auto& [candidate, verdict] : answer.turns)
    if (candidate && !verdict.compile_timeout && !verdict.unsupported)
      sample.AddTurn(verdict.outcome, SpeedupAgainst(verdict, baseline));
  return sample;
}

// The counts and samples of one level, or of all.
struct LevelTally {
  int64_t problems = 0, scored = 0, unusable = 0, missing = 0, failures = 0;
  int64_t answers = 0, compiled = 0, correct = 0;
  Spending spent;
  std::map<std::string, std::vector<ProblemSamples>> samples;  // The keys name the baselines.

  void Add(const ScoreProblem& problem, std::vector<std::string> baselines) {
    baselines.emplace_back(kFaster);
    ++problems;
    for (const ScoreAnswer& answer : problem.answers) {
      spent.tokens += answer.spent.tokens;
      spent.cost += answer.spent.cost;
    }
    unusable += problem.unusable.empty() ? 0 : 1;
    missing += problem.unusable.empty() && problem.answers.empty() ? 1 : 0;
    if (!problem.usable()) return;
    for (const std::string& baseline : baselines) {
      ProblemSamples& own = samples[baseline].emplace_back();
      for (const ScoreAnswer& answer : problem.answers)
        if (!AwaitsRetry(answer)) own.push_back(SampleOf(answer, baseline));
    }
    const ProblemSamples& own = Against("eager").back();
    scored += own.empty() ? 0 : 1;
    answers += std::ssize(own);
    failures += std::ranges::count_if(problem.answers, AwaitsRetry);
    compiled += std::ranges::count(own, true, &ScoredSample::compiled);
    correct += std::ranges::count(own, true, &ScoredSample::correct);
  }

  [[nodiscard]] std::span<const ProblemSamples> Against(std::string_view baseline) const {
    const auto found = samples.find(std::string(baseline));
    if (found == samples.end()) return {};
    return found->second;
  }

  [[nodiscard]] ScoreRow Row(const std::string& level) const {
    return ScoreRowOf(level, Against("eager"), Against(kCompileBaseline), Against(kFaster));
  }
};

// Writes the estimate to `row`, and its interval to the same place under `intervals`.
void PutEstimate(Json& row, const std::string& name, const std::string& key,
                 const std::optional<ScoreEstimate>& estimate) {
  const auto place_in = [&](Json& json) -> Json& {
    return key.empty() ? json[name] : json[name][key];
  };
  place_in(row) = estimate ? Json(estimate->value) : Json();
  place_in(row["intervals"]) = estimate ? Json::array({estimate->low, estimate->high}) : Json();
}

// If no correct answer has a time, the baseline is unknown rather than unbeaten.
Json SpeedJson(std::span<const ProblemSamples> problems, bool has_correct) {
  const auto mean = GeometricMeanSpeedup(problems);
  if (has_correct && !mean) problems = {};
  Json speed = Json::object();
  for (const double p : kFastThresholds)
    PutEstimate(speed, "fast_p", fmt::format("{:g}", p), FastP(problems, p));
  PutEstimate(speed, "geometric_mean", "", mean);
  Json& curve = speed["curve"] = Json::array();
  for (int step = 0; step <= kCurveSteps; ++step) {
    const double p = step / kCurveStepsPerUnit;
    if (const auto share = FastP(problems, p)) curve.push_back(Json::array({p, share->value}));
  }
  return speed;
}

Json LevelJson(const LevelTally& tally, const std::vector<std::string>& baselines,
               const std::vector<size_t>& ks) {
  Json row{{"problems", tally.problems},   {"scored", tally.scored},
           {"unusable", tally.unusable},   {"missing", tally.missing},
           {"answers", tally.answers},     {"infrastructure_failures", tally.failures},
           {"compiled", tally.compiled},   {"correct", tally.correct},
           {"tokens", tally.spent.tokens}, {"cost", tally.spent.cost}};
  const auto eager = tally.Against("eager");
  PutEstimate(row, "compiled_rate", "", CompiledRate(eager));
  PutEstimate(row, "correct_rate", "", PassAtK(eager, 1));
  // KernelBench counts a problem without a verdict as failed.
  const auto rate = PassAtK(eager, 1);
  row["correct_rate_of_all_problems"] =
      rate ? rate->value * static_cast<double>(tally.scored) / static_cast<double>(tally.problems)
           : 0;
  for (const size_t k : ks) PutEstimate(row, "pass_at_k", std::to_string(k), PassAtK(eager, k));
  Json against = Json::object();
  for (const std::string& baseline : baselines)
    against[baseline] = SpeedJson(tally.Against(baseline), tally.correct > 0);
  row["fast_p"] = against["eager"]["fast_p"];
  if (against.contains(kCompileBaseline))
    row["against_faster"] = SpeedJson(tally.Against(kFaster), tally.correct > 0);
  row["against"] = std::move(against);
  return row;
}

// Lists each answer under `results` or `unscored`, and each problem without a verdict too.
class Listing {
 public:
  explicit Listing(std::vector<std::string> timed) : baselines_(std::move(timed)) {}

  void Add(const ScoreProblem& problem) {
    const std::string& id = problem.id.value();
    if (!problem.unusable.empty()) return Exclude("unusable", id, problem.file, problem.unusable);
    if (problem.answers.empty()) return Exclude("missing", id, problem.file, "it has no answer");
    for (const ScoreAnswer& answer : problem.answers) {
      const AnswerTurn* failed = FailedTurn(answer);
      if (failed == nullptr) {
        AddResult(problem, answer);
        continue;
      }
      Exclude(failed->verdict.unsupported ? "unsupported" : "infrastructure", id, answer.source,
              failed->verdict.message);
      unsupported += failed->verdict.unsupported ? 1 : 0;
      if (!failed->verdict.remedy.empty()) unscored.back()["remedy"] = failed->verdict.remedy;
    }
  }

  void Exclude(const char* kind, const std::string& problem, const std::string& source,
               const std::string& why) {
    unscored.push_back({{"kind", kind}, {"problem", problem}, {"source", source}, {"why", why}});
  }

  Json results = Json::array(), unscored = Json::array();
  std::set<std::string> devices;
  std::map<std::string, int64_t> untimed;  // It counts correct answers by their missing baseline.
  int64_t unsupported = 0;
  int64_t direct = 0;
  int64_t resized = 0;

 private:
  void AddResult(const ScoreProblem& problem, const ScoreAnswer& answer) {
    const AnswerVerdict* shown = &answer.turns.front().verdict;
    for (const auto& [candidate, verdict] : answer.turns)
      if (candidate && (verdict.correct() || !shown->correct())) shown = &verdict;
    if (!shown->device.empty()) devices.insert(shown->device);
    direct += shown->direct ? 1 : 0;
    resized += shown->resized ? 1 : 0;
    Json speedups = Json::object();
    for (const std::string& baseline : baselines_) {
      if (const double speedup = SampleOf(answer, baseline).speedup; speedup > 0) {
        speedups[baseline] = speedup;
      } else if (shown->correct()) {
        ++untimed[baseline];
        const auto missing = shown->missing_why.find(baseline);
        std::string why = shown->resized ? shown->message : "no valid timing";
        if (missing != shown->missing_why.end()) why = missing->second;
        Exclude("untimed", problem.id.value(), answer.source, baseline + ": " + why);
      }
    }
    results.push_back({{"problem", problem.id.value()},
                       {"level", problem.level},
                       {"source", answer.source},
                       {"outcome", shown->outcome},
                       {"message", shown->correct() && !shown->resized ? "" : shown->message},
                       {"host_code", shown->direct ? "direct" : "recorded"},
                       {"speedups", std::move(speedups)}});
    if (shown->cause != Cause::kOther) results.back()["cause"] = ToString(shown->cause);
  }

  const std::vector<std::string> baselines_;
};

std::vector<std::string> CoverageWarnings(const LevelTally& all, const Listing& listing,
                                          size_t most_samples) {
  std::vector<std::string> warnings;
  const auto eager = all.Against("eager");
  if (all.scored > 0 && all.scored < all.problems)
    warnings.push_back(
        fmt::format("The scores cover only {} of {} problems.", all.scored, all.problems));
  const auto fewer = std::ranges::count_if(eager, [&](const ProblemSamples& samples) {
    return !samples.empty() && samples.size() < most_samples;
  });
  if (fewer > 0)
    warnings.push_back(fmt::format(
        "Problems with fewer than {} scored answers: {}. Their pass@k uses the answers they have.",
        most_samples, fewer));
  if (all.failures > 0)
    warnings.push_back(fmt::format(
        "Answers without a verdict: {}. Resuming the score retries them.", all.failures));
  if (listing.unsupported > 0)
    warnings.push_back(fmt::format(
        "Answers that meet a limit of Warpsmith: {} of {}. They count as not correct, so the rates "
        "are lower bounds.",
        listing.unsupported, all.answers));
  if (listing.direct > 0)
    warnings.push_back(fmt::format(
        "Answers whose host code ran directly: {}. Their times include it.", listing.direct));
  if (listing.resized > 0)
    warnings.push_back(fmt::format(
        "Correct answers that run only at other sizes than the listed ones: {}. Their speed-ups do "
        "not count. See --exact-sizes.",
        listing.resized));
  for (const auto& [baseline, count] : listing.untimed)
    warnings.push_back(fmt::format(
        "Correct answers without a timing against {}: {}. Its fast_p counts them as slower.",
        baseline, count));
  return warnings;
}

Json ToleranceJson(const ScoreSheet& sheet) {
  if (sheet.tolerance)
    return {{"value", *sheet.tolerance},
            {"text", fmt::format("rtol = atol = {:g}", *sheet.tolerance)}};
  std::set<double> rtols;
  for (const ScoreProblem& problem : sheet.problems)
    if (problem.usable())
      for (const OutputSpec& output : problem.task->outputs)
        if (output.rtol > 0) rtols.insert(output.rtol);
  const std::string own = rtols.empty() ? "" : fmt::format(" (rtol {:g})", fmt::join(rtols, ", "));
  if (const auto protocols = ProtocolsOf(sheet);
      !protocols.empty() && std::ranges::count(protocols, Protocol::kWarpsmith) == 0)
    return {{"value", nullptr},
            {"text", fmt::format("rtol = atol = {:g}", fmt::join(rtols, " or "))}};
  return {{"value", nullptr},
          {"text", "each task's own" + own + "; KernelBench v0 uses --tolerance 1e-2"}};
}

}  // namespace

ScoreResult Summarize(const ScoreSheet& sheet, size_t samples) {
  std::vector<std::string> baselines{"eager"};
  baselines.insert(baselines.end(), sheet.baselines.begin(), sheet.baselines.end());
  LevelTally all;
  all.spent = sheet.discarded;
  std::map<std::string, LevelTally> levels;
  Listing listing(sheet.depth == Depth::kVerify ? std::vector<std::string>() : baselines);
  for (const ScoreProblem& problem : sheet.problems) {
    all.Add(problem, baselines);
    levels[problem.level].Add(problem, baselines);
    listing.Add(problem);
  }
  for (const StrayAnswer& stray : sheet.strays)
    listing.Exclude(stray.unreadable ? "unreadable" : "unmatched", "", stray.source, stray.why);
  const std::vector<size_t> ks = ReportedKs(all.Against("eager"));
  std::vector<std::string> warnings = CoverageWarnings(all, listing, std::max(samples, ks.back()));
  for (const SetAsideItems& items : sheet.unusable_replies)
    warnings.push_back("Set aside: " + DescribeSetAside(items));
  warnings.insert(warnings.end(), sheet.warnings.begin(), sheet.warnings.end());

  ScoreSummary summary{.name = sheet.name,

                       .device = listing.devices.empty()
                                     ? sheet.device
                                     : fmt::format("{}", fmt::join(listing.devices, ", ")),
                       .problems = all.problems,
                       .unusable = all.unusable,
                       .missing_answers = all.missing,
                       .infrastructure_failures = all.failures,
                       .spent = all.spent,
                       .all = all.Row(""),
                       .protocols = ProtocolsOf(sheet)};
  summary.set_aside = sheet.unusable_replies;
  for (const ScoreProblem& problem : sheet.problems)
    if (!problem.unusable.empty())
      AddSetAside({problem.unusable_kind, 1, {problem.id.value()}, problem.unusable},
                  summary.set_aside);
  Json score{{"name", sheet.name}, {"device", sheet.device}, {"device_name", summary.device}};
  score.update(LevelJson(all, baselines, ks));
  Json by_level = Json::object();
  for (const auto& [level, tally] : levels) {
    by_level[level] = LevelJson(tally, baselines, ks);
    if (levels.size() <= kMaxPublishedLevels) summary.levels.push_back(tally.Row(level));
  }
  score["levels"] = std::move(by_level);
  score["protocols"] = ToJson(summary.protocols);
  score["dtype"] = sheet.dtype.empty() ? Json() : Json(sheet.dtype);
  score["tolerance"] = ToleranceJson(sheet);
  score["depth"] = ToString(sheet.depth);
  score["reused"] = {{"answers", sheet.reused_answers}, {"evaluations", sheet.reused_evaluations}};
  score["warnings"] = warnings;
  score["set_aside"] = ToJson(summary.set_aside);
  score["unscored"] = std::move(listing.unscored);
  score["results"] = std::move(listing.results);
  return {.json = JsonLine(score), .text = ScoreText(score), .summary = std::move(summary)};
}

}  // namespace warpsmith
