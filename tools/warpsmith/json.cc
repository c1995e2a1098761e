#include "tools/warpsmith/json.h"

#include "common/model/advice.h"
#include "common/model/outcome.h"
#include "common/model/reward.h"

namespace warpsmith {

namespace {

Json WithLabels(const Evaluation& evaluation) {
  Json json = ToJson(evaluation);
  json["label"] = OutcomeLabel(evaluation.outcome);
  json["describe"] = Describe(evaluation.outcome);
  json["speedup"] = SpeedupOf(evaluation.outcome);
  json["advice"] = SpeedAdvice(evaluation);
  return json;
}

}  // namespace

std::string EvaluationJson(const Evaluation& evaluation) {
  return JsonLine(WithLabels(evaluation));
}

std::string EvaluationJson(const JudgedCandidate& judged, const Json& beside) {
  Json json = WithLabels(judged.evaluation);
  json["judged"] = {{"candidate", judged.candidate},
                    {"task", ToJson(judged.task)},
                    {"calls", ToJson(judged.calls)}};
  if (judged.generation) json["judged"]["generation"] = ToJson(*judged.generation);
  json.update(beside);
  return JsonLine(json);
}

std::map<std::string, double> RewardsOf(const Outcome& outcome) {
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

std::string BestJson(const BestTable& best) { return JsonLine(ToJson(best)); }
std::string StatusJson(const RunStatus& status) { return JsonLine(ToJson(status)); }
std::string StatusJson(const ClusterStatus& status) { return JsonLine(ToJson(status)); }
std::string StatusJson(const JobStatus& status) { return JsonLine(ToJson(status)); }

std::string RunJson(const History& history, const BestTable& best, Json episodes) {
  Json json = ToJson(history);
  json["best"] = ToJson(best.rows);
  json["episodes"] = std::move(episodes);
  return JsonLine(json);
}

}  // namespace warpsmith
