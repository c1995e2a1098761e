#include "coordinator/core/step_limits.h"

#include <algorithm>

namespace warpsmith {
namespace {

// One step is in training while the admission of the next is stored.
constexpr uint64_t kStepsAdmittedAhead = 2;

}  // namespace

bool SpendQuota(ClusterState& state, Outbox& outbox, const std::string& tenant,
                int64_t evaluations) {
  Quota quota = state.shares.QuotaOf(tenant);
  if (quota.evaluations >= kNoLimit) return true;
  if (quota.evaluations < evaluations) return false;
  quota.evaluations -= evaluations;
  state.shares.SetQuota(tenant, quota);
  outbox.Put(TenantChanged{tenant, quota});
  return true;
}

bool NeedsStep(const ClusterState& state, const TrainingRun& run) {
  const auto* talk = state.learner.FindTalk(run.id());
  if (talk == nullptr || !talk->confirmed || run.NextStepCost() == 0) return false;
  return run.admitted_steps() < std::max(talk->step, run.line.newest().step) + kStepsAdmittedAhead;
}

void AdmitSteps(ClusterState& state, Outbox& outbox, TrainingRun& run) {
  const std::string tenant = TenantOf(run.claim());
  // A step is no job, so only a cap of 0 holds it back.
  if (run.paused() || state.shares.QuotaOf(tenant).cap == 0) return;
  const uint64_t before = run.admitted_steps();
  while (NeedsStep(state, run) && SpendQuota(state, outbox, tenant, run.NextStepCost()))
    run.AdmitStep();
  if (run.admitted_steps() != before) outbox.Put(run.Change());
}

std::optional<uint64_t> LastAllowedStep(const TrainingRun& run) {
  if (run.paused()) return 0;
  return run.trains_on_conversations() ? std::optional(run.admitted_steps()) : std::nullopt;
}

}  // namespace warpsmith
