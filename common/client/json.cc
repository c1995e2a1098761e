#include "common/client/json.h"

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/sizes_note.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/rewards/reward.h"
#include "common/model/scores/score_rows.h"
#include "common/wire/json_text.h"

namespace warpsmith {

namespace {

Json WithLabels(const Evaluation& evaluation) {
  Json json = ToJson(evaluation);
  json["label"] = OutcomeLabel(evaluation.outcome);
  json["describe"] = Describe(evaluation.outcome);
  json["speedup"] = SpeedupOf(evaluation.outcome);
  json["advice"] = SpeedAdvice(evaluation);
  if (evaluation.other_sizes) json["sizes_note"] = SizesNote(evaluation);
  if (const std::string remedy = RemedyFor(evaluation.outcome); !remedy.empty())
    json["remedy"] = remedy;
  if (!evaluation.device.skipped_checks.empty())
    json["checks_note"] = SkippedChecksNote(evaluation.device);
  if (const std::string note = NanNote(evaluation.outcome); !note.empty()) json["nan_note"] = note;
  return json;
}

// Returns `measurements`, with one entry per timed case. The first measurement names the baseline
// that scores the candidate, and other baselines are left out.
Json FlatMeasurements(const Outcome& outcome) {
  Json list = Json::array();
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr) return list;
  for (const Measurement& m : correct->measurements) {
    if (m.baseline != correct->measurements.front().baseline) continue;
    list.push_back({{"role", ToString(m.timed_case.role)},
                    {"dims", ToJson(m.timed_case.dims)},
                    {"device_kind", ToString(m.device_kind)},
                    {"clock_mode", ToString(m.clock_mode)},
                    {"baseline", m.baseline},
                    {"validity", ToString(m.validity)},
                    {"comparison", ToString(m.comparison)},
                    {"candidate_us", m.candidate_us},
                    {"baseline_us", m.baseline_us},
                    {"speedup", m.speedup},
                    {"speedup_low", m.speedup_low},
                    {"speedup_high", m.speedup_high},
                    {"confidence", m.confidence},
                    {"noise", m.noise},
                    {"floor_us", m.floor_us},
                    {"below_floor", m.below_floor},
                    {"sm_clock_mhz", m.sm_clock_mhz},
                    {"candidate_block_us", m.candidate_block_us},
                    {"baseline_block_us", m.baseline_block_us}});
  }
  return list;
}

// Returns the total milliseconds of each stage, in the order in which the stages first ran.
Json StageTotals(const Evaluation& evaluation) {
  Json totals = Json::object();
  for (const StageTime& time : evaluation.stages) {
    const char* stage = ToString(time.stage);
    const double before = totals.value(stage, 0.0);
    totals[stage] = before + time.ms;
  }
  return totals;
}

// Returns the record that `eval --json` prints.
Json EvaluationRecord(const Evaluation& evaluation) {
  Json json = WithLabels(evaluation);
  json["measurements"] = FlatMeasurements(WithTimingsAtAnySizes(evaluation.outcome));
  json["stages_ms"] = StageTotals(evaluation);
  return json;
}

}  // namespace

std::string EvaluationJson(const Evaluation& evaluation) {
  return JsonLine(EvaluationRecord(evaluation));
}

std::string EvaluationJson(const JudgedCandidate& judged, const Json& beside) {
  Json json = EvaluationRecord(judged.evaluation);
  json["judged"] = {{"candidate", judged.candidate},
                    {"task", ToJson(judged.task)},
                    {"calls", ToJson(judged.calls)}};
  if (judged.generation) json["judged"]["generation"] = ToJson(*judged.generation);
  json.update(beside);
  return JsonLine(json);
}

std::map<std::string, double> RewardsOf(const Outcome& judged) {
  const Outcome outcome = AsSeenInTraining(judged);
  std::map<std::string, double> rewards;
  if (IsRewarded(outcome))
    for (const RewardKind kind :
         {RewardKind::kMilestone, RewardKind::kHybrid, RewardKind::kSpeedup})
      rewards[ToString(kind)] = Reward(kind, outcome);
  return rewards;
}

Json StepsJson(const StepsPage& page) {
  Json json = ToJson(page);
  for (size_t i = 0; i < page.steps.size(); ++i) {
    const auto* judged = std::get_if<Judged>(&page.steps[i]);
    if (judged == nullptr) continue;
    Json& shown = json["steps"][i]["judged"];
    shown["evaluation"] = WithLabels(judged->evaluation);
    shown["rewards"] = RewardsOf(judged->evaluation.outcome);
  }
  return json;
}

Json JobJson(const JobStatus& status) {
  Json json = ToJson(status);
  for (size_t i = 0; i < status.results.size(); ++i)
    if (!status.results[i].empty()) json["results"][i][0] = WithLabels(status.results[i].front());
  return json;
}

std::string BestJson(const BestTable& best) { return RecordJsonLine(best); }
std::string StatusJson(const RunStatus& status) { return JsonLine(ToJson(status)); }
std::string StatusJson(const JobStatus& status) { return JsonLine(ToJson(status)); }
std::string StatusJson(const ClusterStatus& status) { return JsonLine(ToJson(status)); }

std::string RunJson(const History& history, ReportRows best, Json episodes, const Json& beside) {
  JsonObjectText text;
  text.AddRecord(history);
  text.AddList("best", std::move(best).TakeLines(),
               [](const auto& row) -> const std::string& { return row.second; });
  text.AddMembers(ObjectOf("scores", ToJson(ScoreRowOf("", SamplesOfRun(history.evaluations)))));
  text.AddMembers(ObjectOf("episodes", std::move(episodes)));
  text.AddMembers(beside);
  return text.Take();
}

}  // namespace warpsmith
