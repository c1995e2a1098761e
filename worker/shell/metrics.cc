#include "worker/shell/metrics.h"

#include "common/model/outcomes/outcome.h"

namespace warpsmith {

void WorkerMetrics::See(TimePoint now, const WorkerEvent& event) {
  if (const auto* evaluated = std::get_if<Evaluated>(&event)) {
    --in_progress_;
    Count(evaluated->evaluation);
    if (compile_only_.erase(evaluated->id) == 0)
      ++outcomes_[OutcomeName(evaluated->evaluation.outcome)];
  } else if (const auto* heard = std::get_if<Heard>(&event)) {
    if (std::holds_alternative<AckSteps>(heard->message) ||
        std::holds_alternative<AckEvaluation>(heard->message))
      confirmed_ = now;
  } else if (const auto* replied = std::get_if<PolicyReplied>(&event)) {
    const auto* move = std::get_if<Move>(&replied->message);
    const auto asked = move ? asked_.find(move->id) : asked_.end();
    if (asked == asked_.end()) return;
    answers_.Observe(now - asked->second.second);
    asked_.erase(asked);
  } else if (std::holds_alternative<PolicyLost>(event)) {
    asked_.clear();
  } else if (const auto* weights = std::get_if<WeightsPulled>(&event)) {
    if (const auto pull = pulls_.extract(weights->run)) pulled_.Observe(now - pull.mapped());
  } else if (const auto* failed = std::get_if<WeightsPullFailed>(&event)) {
    pulls_.erase(failed->run);
  } else if (const auto* lost = std::get_if<GpusLost>(&event)) {
    gpus_lost_ = lost->why;
  }
}

void WorkerMetrics::Count(const Evaluation& evaluation) {
  clock_violations_ += evaluation.gpu && evaluation.gpu->hold == ClockHold::kUnverified;
  for (const StageTime& stage : evaluation.stages) {
    // A text that is refused unread took no time either, and nobody had compiled it.
    const bool refused = stage.ms == 0 && std::holds_alternative<Rejected>(evaluation.outcome);
    if (stage.stage == Stage::kCompile && !refused)
      ++compilations_[stage.ms > 0 ? "compiled" : "cached"];
    stages_[stage.stage].Observe(stage.ms / 1000);
  }
}

void WorkerMetrics::See(TimePoint now, const WorkerEffect& effect) {
  if (const auto* evaluate = std::get_if<Evaluate>(&effect)) {
    ++in_progress_;
    if (evaluate->compile_only) compile_only_.insert(evaluate->id);
  } else if (const auto* pull = std::get_if<PullWeights>(&effect)) {
    pulls_[pull->announcement.run] = now;
  } else if (const auto* question = std::get_if<AskPolicy>(&effect)) {
    if (const auto* ask = std::get_if<AskMove>(&question->message))
      asked_[ask->id] = {ask->episode, now};
    else if (const auto* close = std::get_if<CloseEpisode>(&question->message))
      std::erase_if(asked_, [&](const auto& a) { return a.second.first == close->episode; });
  }
}

void WorkerMetrics::Turned(TimePoint now, const WorkerCore& core, const TransportCounters& link) {
  if (core.spooled() == 0) confirmed_ = now;
  server_.Turned([&](MetricSheet& sheet) -> std::string {
    sheet.Add("warpsmith_worker_registered", core.registered());
    sheet.Add("warpsmith_worker_unusable_gpus", unusable_gpus_);
    sheet.Add("warpsmith_worker_jobs", core.jobs());
    sheet.Add("warpsmith_worker_unacknowledged", core.spooled());
    sheet.Add("warpsmith_worker_unacknowledged_seconds",
              std::chrono::duration<double>(now - confirmed_).count());
    sheet.Add("warpsmith_worker_evaluations_in_progress", in_progress_);
    for (const auto& [outcome, count] : outcomes_)
      sheet.Add("warpsmith_worker_evaluations_total", count, {{"outcome", std::string(outcome)}});
    for (const auto& [result, count] : compilations_)
      sheet.Add("warpsmith_worker_compilations_total", count, {{"result", std::string(result)}});
    sheet.Add("warpsmith_worker_clock_violations_total", clock_violations_);
    for (const auto& [stage, times] : stages_)
      sheet.Add("warpsmith_worker_stage_seconds", times, {{"stage", ToString(stage)}});
    sheet.Add("warpsmith_worker_policy_seconds", answers_);
    sheet.Add("warpsmith_worker_weights_pull_seconds", pulled_);
    sheet.Add("warpsmith_worker_unsent_total", link.unsent_full, {{"reason", "full"}});
    sheet.Add("warpsmith_worker_unsent_total", link.unsent_away, {{"reason", "away"}});
    return core.registered() ? gpus_lost_ : "it is not registered with a coordinator";
  });
}

}  // namespace warpsmith
