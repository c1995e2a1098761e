// The learner's part of validation: it sets a round's weights aside, and applies the verdict.
#include <utility>

#include "common/base/check.h"
#include "common/runtime/log.h"
#include "learner/shell/learner.h"

namespace warpsmith {

void Learner::SetWeightsAside(Run& run) {
  const PolicyVersion version = run.intake->line().current();
  auto published = weights_.Ask(run.order.run, version);
  CHECK(published != nullptr, "weights that are due for a round have been published");
  run.state = Run::State::kSaving;
  Submit(run, [this, version, published](RunTrainer& trainer) -> Work {
    return [this, version, published,
            progress = trainer.Progress(trainer.SetNewestAside())](Run& back) {
      if (progress.status) ServeAside(back, version, published);
      OnSaved(back, progress);
    };
  });
}

void Learner::ServeAside(Run& run, const PolicyVersion& version,
                         std::shared_ptr<const PublishedWeights> published) {
  const WeightsAnnouncement whole = published->Announce(run.order.run, version, "");
  run.weights_aside = {version, whole.size_bytes, whole.sha256, whole.checksums_sha256,
                       whole.files};
  weights_.Pin(run.order.run, version, std::move(published));
  run.gate.SetAside(version);
  run.next_validation_request = {};
}

void Learner::ApplyVerdict(Run& run) {
  run.state = Run::State::kKeeping;
  Submit(run, [this, verdict = *run.verdict](RunTrainer& trainer) -> Work {
    return [this, verdict, kept = trainer.EndRound(verdict)](Run& back) {
      OnKept(back, verdict, kept);
    };
  });
}

void Learner::OnKept(Run& run, const WeightsValidated& verdict, const Status& kept) {
  run.verdict.reset();
  if (!kept) {
    LogError("best_checkpoint_not_kept", {{"run", verdict.run}, {"why", kept.error().message}});
    run.state = Run::State::kUnkept;
    run.waits = "it cannot keep the best checkpoint: " + kept.error().message;
    return;
  }
  LogInfo("weights_validated", {{"run", verdict.run},
                                {"version", ToString(verdict.version)},
                                {"round", verdict.round},
                                {"best", verdict.best}});
  if (verdict.best) run.best_round = verdict.round;
  run.gate.Pass(verdict.version);
  run.weights_aside.reset();
  weights_.Unpin(verdict.run);
  run.waits.clear();
  run.next_validation_request = {};
  run.state = Run::State::kReady;
  busy_ = true;
}

}  // namespace warpsmith
