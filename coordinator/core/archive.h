// The kernel archive of a run (docs/scoring.md#archive). An episode starts from the fastest and
// most different correct kernels that earlier groups wrote for its task, or continues from the most
// promising ones (puct.h).
//
// The archive has no state of its own. A store derives it from the run's evaluations, so it uses no
// memory here and survives restarts. A group is admitted only after its task's groups of earlier
// rounds (puct.h) have ended, so all of its episodes get the same kernels, whenever they start.
// Validation episodes are not among a run's evaluations, so they neither fill nor see an archive.
//
// A run that continues another goes on with its group numbers, and also sees its groups of a task
// up to the first one that the later run has repeated.
//
// Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "coordinator/core/event.h"
#include "coordinator/core/jobs.h"
#include "coordinator/core/leases.h"
#include "coordinator/core/runs.h"

namespace warpsmith {

// A store ranks at most this many of a task's correct evaluations.
constexpr size_t kArchiveRankedEvaluations = 256;
// A longer kernel is never shown.
constexpr size_t kMaxArchivedKernelBytes = 64 << 10;

// The position of a `Judged` step in the store.
struct JudgedStep {
  JobId job;
  uint32_t index = 0;
};

// Returns the fastest kernel of each of the 32 fastest episodes. The turns of one episode resemble
// each other, so the others would only displace different kernels. `ranked` has the fastest first.
[[nodiscard]] std::vector<JudgedStep> ArchivePool(std::span<const JudgedStep> ranked);

// Returns up to `count` kernels of `pool`. Both have the fastest first. The fastest kernel is
// always chosen. Each further one maximizes its speed-up times its distance to the nearest chosen
// kernel, which is the Jaccard distance of their token trigrams. A kernel at distance 0 is never
// chosen.
[[nodiscard]] std::vector<ArchivedKernel> ChooseArchive(std::vector<ArchivedKernel> pool,
                                                        size_t count);

// Returns the kernels that answer the query. `pool` is from PuctPool if the query `continues`.
[[nodiscard]] std::vector<ArchivedKernel> ArchiveFrom(std::vector<ArchivedKernel> pool,
                                                      const ArchiveQuery& query);

// Returns the store read that answers a worker's request. Returns nothing if the worker does not
// hold the episode, or has just been answered.
[[nodiscard]] std::optional<ReadArchive> AnswerArchiveRequest(
    TimePoint now, const WorkerId& worker, const AskArchive& request, JobTable& jobs,
    const LeaseTable& leases, const std::map<RunId, TrainingRun>& runs);

// Returns the earlier runs whose kernels this run's archive includes, newest first.
[[nodiscard]] std::vector<RunId> RunsOfArchive(const RunSpec& spec,
                                               const std::map<RunId, TrainingRun>& runs);

}  // namespace warpsmith
