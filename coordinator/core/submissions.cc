#include "coordinator/core/submissions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "common/model/devices/device_kind.h"
#include "common/model/messages/known.h"
#include "common/model/messages/weight.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/claim.h"
#include "common/model/runs/run_check.h"
#include "common/model/runs/validation.h"
#include "common/model/tasks/task.h"
#include "coordinator/core/tenant_views.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxKeyBytes = 256;
// The store indexes task ids, and PostgreSQL rejects an index entry of more than 2,700 bytes.
constexpr size_t kMaxTaskIdBytes = 1024;

Status CheckTaskIdLength(const TaskId& id) {
  if (id.value().size() <= kMaxTaskIdBytes) return {};
  return Fail(ErrorCode::kInvalidInput, "task: shorten its id to 1,024 bytes");
}
constexpr size_t kMaxCandidates = 4096;
constexpr size_t kMaxScoreBytes = 64 << 10;  // All scores must fit into one message.

Status CheckKey(const std::string& key) {
  if (key.empty() || UnqualifiedName(key).size() > kMaxKeyBytes || key.size() > 2 * kMaxKeyBytes)
    return Fail(ErrorCode::kInvalidInput, "key: give 1 to 256 bytes, unique for the submission");
  return {};
}

Status CheckDevice(const std::string& device) {
  if (device == "auto" || ParseWord<DeviceKind>(device)) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("device: '{}' is not one of {}", device, fmt::join(DeviceWords(), ", ")));
}

Status CheckRange(const char* field, int64_t value, int64_t low, int64_t high) {
  if (value >= low && value <= high) return {};
  return Fail(ErrorCode::kInvalidInput, std::string(field) + ": " + std::to_string(value) +
                                            " is not in " + std::to_string(low) + " to " +
                                            std::to_string(high));
}

// Whether the predicate holds for the kind of device that was asked for, or for any with "auto".
template <typename Predicate>
bool HoldsFor(const std::string& device, Predicate holds) {
  if (const auto kind = ParseWord<DeviceKind>(device)) return holds(*kind);
  return std::ranges::any_of(AllDeviceTraits(), holds, &DeviceTraits::kind);
}

Status CheckPacks(const RunSpec& spec, const RunPacks& packs) {
  std::set<std::string_view> suites;
  for (const Suite& suite : spec.suites) suites.insert(suite.name);
  size_t tasks = 0;
  for (const auto& pack : packs.all) {
    if (!suites.contains(pack->suite))
      return Fail(ErrorCode::kInvalidInput, "suites: name the packed suite " + pack->suite);
    tasks += pack->tasks.size();
  }
  if (tasks != spec.packed_tasks)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("packed_tasks: it is {}, but the packs hold {} tasks",
                            spec.packed_tasks, tasks));
  return CheckPackedBytes(packs.unpacked_bytes());
}

Status CheckTasks(const RunSpec& spec, const RunPacks& packs) {
  RETURN_IF_ERROR(CheckPacks(spec, packs));
  RETURN_IF_ERROR(CheckTaskCount(spec));
  const TaskIndex tasks(spec, packs);
  for (uint32_t number = 0; number < tasks.size(); ++number)
    RETURN_IF_ERROR(CheckTaskIdLength(tasks.IdOf(number)));
  if (const TaskId* id = tasks.FindDuplicate())
    return Fail(ErrorCode::kInvalidInput, "suites: task " + id->value() + " appears twice");
  if (!spec.conversations.empty() && tasks.size() == 0) return {};
  // A run without a device of its own gets one that it has train cases for.
  if (spec.conversations.empty() &&
      !HoldsFor(spec.device, [&](DeviceKind kind) { return !tasks.TrainTasks(kind).empty(); }))
    return Fail(ErrorCode::kInvalidInput,
                "suites: no task has a train case for device " + spec.device);
  if (!HoldsFor(spec.device, [&](DeviceKind kind) { return tasks.RunsOn(kind); }))
    return Fail(ErrorCode::kInvalidInput,
                "validation: none of its tasks has a train case for device " + spec.device);
  if (spec.algorithm.objective != Objective::kSupervised || !spec.conversations.empty()) return {};
  // CheckPolicyAndAlgorithm cannot see the tasks in packs.
  std::set<TaskId> shown;
  for (const Demonstration& one : spec.demonstrations) shown.insert(one.task);
  for (uint32_t number = 0; number < tasks.size(); ++number)
    if (!tasks.IsHeldOut(number) && !shown.contains(tasks.IdOf(number)))
      return Fail(ErrorCode::kInvalidInput,
                  "demonstrations: task " + tasks.IdOf(number).value() + " has none");
  return {};
}

}  // namespace

Status CheckSubmission(const SubmitRun& submission, const RunPacks& packs) {
  RETURN_IF_ERROR(CheckKey(submission.key));
  RETURN_IF_ERROR(CheckKnown(submission.spec));
  const RunSpec& spec = submission.spec;
  const Algorithm& algorithm = spec.algorithm;
  RETURN_IF_ERROR(CheckClaim(spec.claim));
  RETURN_IF_ERROR(CheckDevice(spec.device));
  RETURN_IF_ERROR(CheckRange("budget.evaluations", spec.budget_evaluations, 1, 1'000'000'000));
  RETURN_IF_ERROR(CheckPolicyAndAlgorithm(spec));
  RETURN_IF_ERROR(CheckValidation(spec));
  if (Learns(spec) && spec.conversations.empty())
    RETURN_IF_ERROR(CheckRange("algorithm.group (at most (staleness + 1) * batch_episodes)",
                               algorithm.group, 1,
                               (int64_t{algorithm.staleness} + 1) * algorithm.batch_episodes));
  return CheckTasks(spec, packs);
}

Status CheckSubmission(const SubmitEvaluation& submission) {
  RETURN_IF_ERROR(CheckKey(submission.key));
  RETURN_IF_ERROR(CheckKnown(submission.job));
  RETURN_IF_ERROR(CheckClaim(submission.job.claim));
  RETURN_IF_ERROR(CheckBaselines(submission.job.baselines));
  RETURN_IF_ERROR(CheckRewardFormula(submission.job.reward_formula));
  RETURN_IF_ERROR(CheckDevice(submission.device));
  if (submission.job.finalist_of != RunId{})
    return Fail(
        ErrorCode::kInvalidInput,
        "finalist_of: leave it out; the coordinator chooses a run's best candidates itself");
  RETURN_IF_ERROR(CheckRange("candidates", static_cast<int64_t>(submission.job.candidates.size()),
                             1, kMaxCandidates));
  // Where a task has no case no oracle admits it.
  const Task& task = submission.job.task;
  RETURN_IF_ERROR(CheckTaskIdLength(task.id));
  if (!HoldsFor(submission.device, [&](DeviceKind kind) { return !CasesOf(task, kind).empty(); }))
    return Fail(ErrorCode::kInvalidInput,
                "task: " + task.id.value() + " has no case for device " + submission.device);
  return {};
}

Status CheckSubmission(const PutScore& submission) {
  if (submission.score.name.empty() || submission.score.name.size() > kMaxKeyBytes)
    return Fail(ErrorCode::kInvalidInput, "name: give the score a name of 1 to 256 bytes");
  if (WeightOf(submission.score) > kMaxScoreBytes)
    return Fail(ErrorCode::kInvalidInput, "the score exceeds 64 KiB: publish fewer levels");
  return {};
}

std::optional<RunId> Submissions::FindRun(const std::string& key) const {
  const auto found = runs_.find(key);
  if (found == runs_.end()) return std::nullopt;
  return found->second;
}

void Submissions::Remember(const std::string& key, JobId job) {
  const auto [list, fresh] = jobs_.emplace(key, job);
  if (fresh) live_.emplace(job, &*list);
}

void Submissions::Ended(JobId list) {
  const auto live = live_.extract(list);
  if (!live) return;
  ended_[QualifierOf(live.mapped()->first)].push_back(live.mapped());
  ++ended_count_;
}

std::vector<JobId> Submissions::ForgetOldLists(size_t keep) {
  std::vector<JobId> old;
  if (ended_count_ < keep + kListsAtOnce) return old;
  for (; ended_count_ > keep && old.size() < 2 * kListsAtOnce; --ended_count_) {
    const auto largest =
        std::ranges::max_element(ended_, {}, [](const auto& one) { return one.second.size(); });
    std::deque<const List*>& lists = largest->second;
    old.push_back(lists.front()->second);
    jobs_.erase(jobs_.find(lists.front()->first));
    lists.pop_front();
    if (lists.empty()) ended_.erase(largest);
  }
  return old;
}

std::optional<JobId> Submissions::FindJob(const std::string& key) const {
  const auto found = jobs_.find(key);
  if (found == jobs_.end()) return std::nullopt;
  return found->second;
}

}  // namespace warpsmith
