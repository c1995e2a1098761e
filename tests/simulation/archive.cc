// The guarantees of the kernel archive: all episodes of a group start from the same kernels, and
// the first of them is the fastest that earlier groups wrote for the task, or any of theirs with
// PUCT.
#include <algorithm>

#include "common/model/runs/policy_kind.h"
#include "tests/simulation/invariants.h"

namespace warpsmith::sim {

void Invariants::Opens(JobId job, const std::vector<ArchivedKernel>& archive) {
  const auto& plan = std::get<EpisodePlan>(disk_.durable.plans.at(job));
  const size_t size = ArchiveSizeOf(PolicyOf(disk_.durable.runs.at(plan.id.run)));
  const std::string name = "episode " + ToString(plan.id) + ": ";
  Check(archive.size() <= size, name + "its archive is larger than its run allows");
  if (size == 0) return;
  const auto [known, is_first] = archives_.try_emplace({plan.id.run, plan.id.group}, archive);
  Check(known->second == archive, name + "its archive differs from that of its group");
  if (!is_first) return;
  const uint64_t parents = ArchiveParentsOf(PolicyOf(disk_.durable.runs.at(plan.id.run)));
  double fastest = 0;
  for (const auto& [id, any] : disk_.durable.plans) {
    const auto* other = std::get_if<EpisodePlan>(&any);
    if (other == nullptr || other->id.run != plan.id.run || other->task != plan.task ||
        other->id.group.value() / parents >= plan.id.group.value() / parents)
      continue;
    Check(disk_.durable.ended_jobs.contains(id),
          name + "it starts before an earlier group of its task has ended");
    for (const Step& step : disk_.image.Steps({other->id, 0}, kMaxSteps).steps)
      if (const auto* judged = std::get_if<Judged>(&step))
        fastest = std::max(fastest, SpeedupOf(judged->evaluation.outcome));
  }
  if (ContinuesFromArchive(PolicyOf(disk_.durable.runs.at(plan.id.run))))
    return Check(archive.empty() == (fastest == 0),
                 name + "it does not continue from an earlier kernel");
  Check((archive.empty() ? 0 : SpeedupOf(archive.front().evaluation.outcome)) == fastest,
        name + "it does not start from the fastest kernel of earlier groups");
}

}  // namespace warpsmith::sim
