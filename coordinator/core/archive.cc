#include "coordinator/core/archive.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/model/candidates/same_kernel.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/policy_kind.h"

namespace warpsmith {
namespace {

constexpr size_t kArchivePoolEpisodes = 32;
// A reply is large, so a worker that does not read its replies must not be able to pile them up.
constexpr Duration kArchiveReadInterval = std::chrono::seconds(1);

using Trigram = std::array<std::string_view, 3>;

// Returns the sorted set of a source's token trigrams. A token is a word or one other character.
std::vector<Trigram> TrigramsOf(std::string_view source) {
  std::vector<Trigram> trigrams;
  Trigram window;
  for (size_t first = 0, end = 0; first < source.size(); first = end) {
    end = first + 1;
    if (static_cast<unsigned char>(source[first]) <= ' ') continue;
    if (IsWordCharacter(source[first]))
      while (end < source.size() && IsWordCharacter(source[end])) ++end;
    window = {window[1], window[2], source.substr(first, end - first)};
    trigrams.push_back(window);
  }
  std::ranges::sort(trigrams);
  trigrams.erase(std::unique(trigrams.begin(), trigrams.end()), trigrams.end());
  return trigrams;
}

double JaccardDistance(const std::vector<Trigram>& a, const std::vector<Trigram>& b) {
  std::vector<Trigram> shared;
  std::ranges::set_intersection(a, b, std::back_inserter(shared));
  const size_t all = a.size() + b.size() - shared.size();
  return all == 0 ? 0 : static_cast<double>(all - shared.size()) / static_cast<double>(all);
}

// Removes the large members that no prompt needs.
ArchivedKernel WithoutLogs(ArchivedKernel kernel) {
  kernel.evaluation.log.clear();
  if (auto* correct = std::get_if<Correct>(&kernel.evaluation.outcome))
    for (Measurement& measurement : correct->measurements) {
      measurement.candidate_block_us.clear();
      measurement.baseline_block_us.clear();
    }
  return kernel;
}

}  // namespace

std::vector<JudgedStep> ArchivePool(std::span<const JudgedStep> ranked) {
  std::vector<JudgedStep> pool;
  std::set<JobId> episodes;
  for (const JudgedStep& step : ranked)
    if (pool.size() < kArchivePoolEpisodes && episodes.insert(step.job).second)
      pool.push_back(step);
  return pool;
}

std::vector<ArchivedKernel> ChooseArchive(std::vector<ArchivedKernel> pool, size_t count) {
  std::erase_if(pool, [](const ArchivedKernel& kernel) {
    return kernel.candidate.size() > kMaxArchivedKernelBytes;
  });
  std::vector<std::vector<Trigram>> trigrams;
  trigrams.reserve(pool.size());
  for (const ArchivedKernel& kernel : pool) trigrams.push_back(TrigramsOf(kernel.candidate));
  std::vector<double> distances(pool.size(), 1);  // to the nearest chosen kernel
  const auto merit = [&](size_t i) { return distances[i] * SpeedupOf(pool[i].evaluation.outcome); };
  std::set<size_t> chosen;
  while (chosen.size() < count) {
    std::optional<size_t> next;
    for (size_t i = 0; i < pool.size(); ++i)
      if (distances[i] > 0 && (!next || merit(i) > merit(*next))) next = i;
    if (!next) break;
    chosen.insert(*next);
    for (size_t i = 0; i < pool.size(); ++i)
      distances[i] = std::min(distances[i], JaccardDistance(trigrams[i], trigrams[*next]));
  }
  std::vector<ArchivedKernel> archive;
  archive.reserve(chosen.size());
  for (const size_t i : chosen) archive.push_back(WithoutLogs(std::move(pool[i])));
  return archive;
}

std::vector<ArchivedKernel> ArchiveFrom(std::vector<ArchivedKernel> pool,
                                        const ArchiveQuery& query) {
  if (!query.continues) return ChooseArchive(std::move(pool), query.count);
  std::vector<ArchivedKernel> archive;
  for (ArchivedKernel& kernel : pool) {
    const bool repeats = std::ranges::any_of(archive, [&](const ArchivedKernel& chosen) {
      return IsSameKernel(chosen.candidate, kernel.candidate);
    });
    if (archive.size() < query.count && kernel.candidate.size() <= kMaxArchivedKernelBytes &&
        !repeats)
      archive.push_back(WithoutLogs(std::move(kernel)));
  }
  return archive;
}

std::optional<ReadArchive> AnswerArchiveRequest(TimePoint now, const WorkerId& worker,
                                                const AskArchive& request, JobTable& jobs,
                                                const LeaseTable& leases,
                                                const std::map<RunId, TrainingRun>& runs) {
  const Lease* lease = leases.Find(request.job);
  if (lease == nullptr || lease->worker != worker) return std::nullopt;
  Job& job = *jobs.Find(request.job);
  const EpisodePlan* plan = job.episode();
  if (plan == nullptr || now < job.archive_read_at + kArchiveReadInterval) return std::nullopt;
  job.archive_read_at = now;
  const RunSpec& spec = runs.at(plan->id.run).spec();
  const PolicySpec policy = PolicyOf(spec);
  ArchiveQuery query{plan->id.run, plan->task, plan->id.group, ArchiveSizeOf(policy),
                     ContinuesFromArchive(policy)};
  query.parents = ArchiveParentsOf(policy);
  if (!IsValidationGroup(query.group)) query.earlier_runs = RunsOfArchive(spec, runs);
  return ReadArchive{worker, job.id, std::move(query)};
}

std::vector<RunId> RunsOfArchive(const RunSpec& spec, const std::map<RunId, TrainingRun>& runs) {
  std::vector<RunId> earlier;
  for (const RunSpec* last = &spec; ContinuesStartRun(*last);) {
    const auto run = runs.find(StartRunOf(*last));
    if (run == runs.end()) break;  // A deleted run's kernels are gone.
    earlier.push_back(run->first);
    last = &run->second.spec();
  }
  return earlier;
}

}  // namespace warpsmith
