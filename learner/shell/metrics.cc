#include "learner/shell/metrics.h"

#include "common/model/episodes/trajectory.h"

namespace warpsmith {
namespace {

std::string_view StateLabelOf(const LearnerRun& run) {
  if (run.intake && run.intake->complete()) return "trained";
  switch (run.state) {
    case LearnerRun::State::kOpening: return "opening";
    case LearnerRun::State::kReady: return "waiting";
    case LearnerRun::State::kFetching: return "fetching";
    case LearnerRun::State::kTraining:
    case LearnerRun::State::kSaving:
    case LearnerRun::State::kKeeping: return "training";
    case LearnerRun::State::kUnkept:
    case LearnerRun::State::kUnopened:
    case LearnerRun::State::kUnsaved:
    case LearnerRun::State::kPaused:
    case LearnerRun::State::kFailed: break;
  }
  return "stuck";
}

}  // namespace

void LearnerMetrics::Trained(const StepJob& job, const CheckpointDurable& report) {
  steps_.Observe(report.report.seconds);
  skipped_samples_ += report.report.skipped_samples;
  rejected_samples_ += report.report.rejected_samples;
  for (const Trajectory& trajectory : job.batch.trajectories)
    staleness_.Observe(static_cast<double>(job.line.StepsBehind(Summarize(trajectory).oldest)));
  last_[report.run] = report.report;
}

void LearnerMetrics::Turned(TimePoint now, bool registered, const std::string& queue_problem,
                            const LearnerRuns& runs) {
  for (const auto& [id, run] : runs)
    if (turned_ != TimePoint{}) spent_[StateLabelOf(*run)] += now - turned_;
  turned_ = now;
  std::erase_if(last_, [&](const auto& entry) { return !runs.contains(entry.first); });
  server_.Turned([&](MetricSheet& sheet) -> std::string {
    sheet.Add("warpsmith_learner_registered", registered);
    sheet.Add("warpsmith_learner_step_seconds", steps_);
    sheet.Add("warpsmith_learner_staleness_steps", staleness_);
    sheet.Add("warpsmith_learner_skipped_samples_total", skipped_samples_);
    sheet.Add("warpsmith_learner_rejected_samples_total", rejected_samples_);
    for (const auto& [state, time] : spent_)
      sheet.Add("warpsmith_learner_run_seconds_total", std::chrono::duration<double>(time).count(),
                {{"state", std::string(state)}});
    for (const auto& [to, counters] : sockets_) {
      constexpr std::string_view kUnsent = "warpsmith_learner_unsent_total";
      sheet.Add(kUnsent, counters().unsent_full, {{"to", to}, {"reason", "full"}});
      sheet.Add(kUnsent, counters().unsent_away, {{"to", to}, {"reason", "away"}});
    }
    if (sent_bytes_) sheet.Add("warpsmith_learner_weights_sent_bytes_total", sent_bytes_());
    size_t shown = 0;
    for (auto it = last_.rbegin(); it != last_.rend() && shown++ < kMostLabelValues; ++it) {
      const auto& [run, step] = *it;
      const MetricSheet::Labels of{{"run", std::to_string(run.value())}};
      sheet.Add("warpsmith_learner_mean_reward", step.mean_reward, of);
      sheet.Add("warpsmith_learner_pass_rate", step.pass_rate, of);
      sheet.Add("warpsmith_learner_mean_speedup", step.mean_speedup, of);
      sheet.Add("warpsmith_learner_loss", step.loss, of);
      sheet.Add("warpsmith_learner_entropy", step.entropy, of);
      sheet.Add("warpsmith_learner_approx_kl", step.approx_kl, of);
      sheet.Add("warpsmith_learner_clip_fraction", step.clip_fraction, of);
      if (step.mean_reply_tokens == 0) continue;  // The rest applies to language models only.
      sheet.Add("warpsmith_learner_tokens_per_second",
                step.seconds > 0 ? static_cast<double>(step.tokens) / step.seconds : 0, of);
      sheet.Add("warpsmith_learner_reply_tokens", step.mean_reply_tokens, of);
      sheet.Add("warpsmith_learner_reference_kl", step.reference_kl, of);
      sheet.Add("warpsmith_learner_sampler_gap", step.sampler_gap, of);
      sheet.Add("warpsmith_learner_gradient_norm", step.gradient_norm, of);
      sheet.Add("warpsmith_learner_value_loss", step.value_loss, of);
      sheet.Add("warpsmith_learner_explained_variance", step.explained_variance, of);
    }
    return registered ? queue_problem : "it is not registered with a coordinator";
  });
}

}  // namespace warpsmith
