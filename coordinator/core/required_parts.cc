#include "coordinator/core/required_parts.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/model/candidates/candidate.h"
#include "common/model/devices/worker_parts.h"

namespace warpsmith {
namespace {

// `device` is a kind's name or "auto".
bool AnyWorkerPasses(const WorkerTable& workers, const std::string& device,
                     const DeviceFilter& filter) {
  return std::ranges::any_of(workers.all(), [&](const auto& entry) {
    const RegisterWorker& offer = entry.second.offer;
    return std::ranges::any_of(offer.devices, [&](const DeviceFacts& facts) {
      return (device == "auto" || device == ToString(facts.kind)) &&
             DeviceWish{.kind = facts.kind, .filter = filter}.Suits(facts, offer);
    });
  });
}

// Adds each part that a worker has together with the earlier ones.
void RequireAvailableParts(const WorkerTable& workers, const std::string& device,
                           const std::vector<std::string>& parts, DeviceFilter& needs) {
  needs.parts.clear();
  for (const std::string& part : parts) {
    needs.parts.push_back(part);
    if (!AnyWorkerPasses(workers, device, needs)) needs.parts.pop_back();
  }
}

}  // namespace

void RequireParts(const ClusterState& state, SubmitEvaluation& submission) {
  DeviceFilter& needs = submission.job.claim.needs;
  needs.parts.clear();  // A job that is submitted again still has its earlier parts.
  const bool has_worker = AnyWorkerPasses(state.workers, submission.device, needs);
  if (std::ranges::any_of(submission.job.candidates, UsesTriton)) {
    DeviceFilter with_triton = needs;
    with_triton.triton = true;
    if (!has_worker || AnyWorkerPasses(state.workers, submission.device, with_triton))
      needs.triton = true;
  }
  if (has_worker || state.settings.up_starts_workers)
    RequireAvailableParts(state.workers, submission.device, PartsOfJob(submission.job), needs);
  else
    needs.parts = PartsOfJob(submission.job);
}

void RequireParts(const ClusterState& state, RunSpec& spec) {
  DeviceFilter& needs = spec.claim.needs;
  const auto form = spec.policy_settings.find("form");
  if (form != spec.policy_settings.end() && form->second.starts_with("triton")) needs.triton = true;
  if (state.settings.up_starts_workers)
    RequireAvailableParts(state.workers, spec.device, PartsOfRun(spec), needs);
  else
    needs.parts = PartsOfRun(spec);
}

}  // namespace warpsmith
