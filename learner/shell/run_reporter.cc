#include "learner/shell/run_reporter.h"

namespace warpsmith {

void RunReporter::ReportWait(LearnerRun& run) const {
  const std::string& why = run.waits.empty() ? queue_problem : run.waits;
  // An empty reason withdraws the last report.
  if (why.empty() && !run.reported_wait) return;
  if (now < run.next_waits) return;
  if (!send(RunWaits{run.order.run, run.intake ? run.intake->line().current() : PolicyVersion{},
                     why, run.failure, run.waits.empty() && !why.empty()}))
    return;
  run.reported_wait = !why.empty();
  run.next_waits = now + repeat;
}

void RunReporter::SendDue(LearnerRun& run) const {
  const RunId id = run.order.run;
  ReportWait(run);
  // The announcement goes first, because a peer that receives a checkpoint may need its weights.
  if (run.announcement && now >= run.next_announcement && send(*run.announcement))
    run.next_announcement = now + repeat;
  if (run.intake && now >= run.next_taken) {
    const GroupSignals& signals = run.intake->signals();
    // The coordinator admits the steps of a run on conversations by this message.
    const bool reports_steps = !run.order.spec.conversations.empty() && !run.intake->drained();
    const bool has_news = reports_steps || run.intake->taken() != run.intake->consumed() ||
                          signals.count() != run.sent_signals;
    if (has_news && send(TrajectoriesTaken{id, run.intake->taken(), signals.latest(),
                                           run.intake->line().current(),
                                           run.intake->unsaved().LatestRollouts()})) {
      run.next_taken = now + repeat;
      run.sent_signals = signals.count();
    }
  }
  for (auto& [version, report] : run.reports) {
    if (now < report.next) continue;
    if (!send(report.checkpoint)) break;
    report.next = now + repeat;
  }
  // The reports come first, because the coordinator ignores those of a failed run.
  if (!run.refusal.empty() && now >= run.next_refusal && send(RunRefused{id, run.refusal}))
    run.next_refusal = now + repeat;
  if (const auto request = run.ValidationRequest();
      request && now >= run.next_validation_request && send(*request))
    run.next_validation_request = now + repeat;
  if (run.AwaitsValidation()) return;
  const bool trained = run.announcement && run.intake->complete();
  if (trained && !run.why_untrained.empty())
    run.refusal = run.why_untrained;
  else if (trained && now >= run.next_trained && send(RunTrained{id, run.intake->line().current()}))
    run.next_trained = now + repeat;
}

}  // namespace warpsmith
