#include "coordinator/core/jobs.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/model/devices/device_kind.h"

namespace warpsmith {
namespace {

RunId RunOf(const Job& job) { return job.episode() ? job.episode()->id.run : RunId{}; }

// The plan, and the results that it is to bring.
void SetPlan(Job& job, JobPlan plan, TaskPtr task) {
  job.plan = std::make_unique<const JobPlan>(std::move(plan));
  job.task = std::move(task);
  job.model = std::visit([](const auto& any) { return any.model; }, *job.plan);
  job.missing = 1;
  if (const auto* list = job.evaluation()) {
    job.missing = static_cast<uint32_t>(list->body.candidates.size());
    job.judged.assign(job.missing, false);
  }
  CHECK(job.missing > 0, "a job has something to do");
}

}  // namespace

std::optional<uint32_t> Job::alone() const {
  if (evaluation() == nullptr || missing == 0 || (missing > 1 && !suspect())) return std::nullopt;
  return static_cast<uint32_t>(std::find(judged.begin(), judged.end(), false) - judged.begin());
}

JobQueueKey JobTable::KeyOf(const Job& job) {
  if (job.episode()) return {job.episode()->id.run};
  const EvaluationPlan& list = *job.evaluation();
  JobQueueKey key{
      .run = job.finalist_of(), .model = job.model, .avoid = job.avoid, .suspect = job.suspect()};
  key.claim = list.body.claim;
  const auto asked = ParseWord<DeviceKind>(list.device);
  for (const DeviceTraits& traits : AllDeviceTraits())
    if ((!asked || traits.kind == *asked) && !CasesOf(job.task->task, traits.kind).empty())
      key.kinds.push_back(traits.kind);
  return key;
}

JobQueue& JobTable::QueueFor(const JobQueueKey& key) {
  const auto [queue, fresh] = queues_.try_emplace(key, JobQueue{key, last_queue_ + 1});
  if (fresh) by_number_[++last_queue_] = &queue->second;
  return queue->second;
}

std::vector<uint64_t> JobTable::DropIdleQueues(const std::function<bool(RunId)>& begins_more) {
  std::vector<uint64_t> dropped;
  std::erase_if(queues_, [&](const auto& entry) {
    const auto& [key, queue] = entry;
    if (queue.jobs > 0 || queue.changed || (key.kinds.empty() && begins_more(key.run)))
      return false;
    by_number_.erase(queue.number);
    dropped.push_back(queue.number);
    return true;
  });
  return dropped;
}

void JobTable::Changed(JobQueue& queue) {
  if (std::exchange(queue.changed, true)) return;
  changed_.push_back(&queue);
}

void JobTable::Touch(RunId run) {
  Changed(QueueFor({run}));
  for (auto queue = queues_.lower_bound({run}); queue != queues_.end(); ++queue) {
    if (queue->first.run != run) break;
    Changed(queue->second);
  }
}

std::vector<JobQueue*> JobTable::TakeChanged() {
  for (JobQueue* queue : changed_) queue->changed = false;
  return std::exchange(changed_, {});
}

Job& JobTable::Insert(Job job) {
  const JobId id = job.id;
  job.queue = &QueueFor(KeyOf(job));
  Changed(*job.queue);
  ++job.queue->jobs;
  if (job.state == JobState::kQueued)
    job.queue->ready.insert(id);
  else
    ++job.queue->leased;
  by_run_[RunOf(job)].insert(id);
  return jobs_.emplace(id, std::move(job)).first->second;
}

Job& JobTable::Add(JobPlan plan, TaskPtr task, TimePoint now) {
  Job job;
  job.id = JobId(++last_job_);
  SetPlan(job, std::move(plan), std::move(task));
  job.ready_at = now;
  ++counts_.submitted;
  ++counts_.queued;
  return Insert(std::move(job));
}

Job& JobTable::Restore(JobSnapshot snapshot, TaskPtr task, TimePoint now) {
  Job job;
  job.id = snapshot.added.job;
  SetPlan(job, std::move(snapshot.added.plan), std::move(task));
  job.state = snapshot.changed.state;
  job.attempt = snapshot.changed.attempt;
  job.failures = snapshot.changed.failures;
  job.problem = snapshot.changed.problem;
  job.holder = snapshot.changed.worker;
  job.done = snapshot.done;
  for (uint32_t index : snapshot.judged)
    if (index < job.judged.size()) job.judged[index] = true;
  if (job.evaluation())
    job.missing = static_cast<uint32_t>(std::count(job.judged.begin(), job.judged.end(), false));
  job.ready_at = now;
  CHECK(!job.ended(), "jobs that have ended stay in the store");
  return Insert(std::move(job));
}

Job* JobTable::Find(JobId id) {
  const auto found = jobs_.find(id);
  return found == jobs_.end() ? nullptr : &found->second;
}

const Job* JobTable::Find(JobId id) const {
  const auto found = jobs_.find(id);
  return found == jobs_.end() ? nullptr : &found->second;
}

std::vector<JobId> JobTable::OfRun(RunId run) const {
  const auto found = by_run_.find(run);
  if (found == by_run_.end()) return {};
  return {found->second.begin(), found->second.end()};
}

const std::set<JobId>& JobTable::Lists() const {
  static const std::set<JobId> kNone;
  const auto found = by_run_.find(RunId{});
  return found == by_run_.end() ? kNone : found->second;
}

void JobTable::Unqueue(Job& job) {
  job.queue->ready.erase(job.id);
  Changed(*job.queue);
  delayed_.erase({job.ready_at, job.id});
}

void JobTable::Lease(Job& job) {
  Resume(job);
  ++job.attempt;
  job.progressed = false;
}

void JobTable::Resume(Job& job) {
  CHECK(job.state == JobState::kQueued, "only a queued job can be leased");
  Unqueue(job);
  job.state = JobState::kLeased;
  --counts_.queued;
  ++counts_.leased;
  ++job.queue->leased;
}

void JobTable::Queue(Job& job, TimePoint ready_at) {
  CHECK(job.state == JobState::kLeased, "only a leased job goes back to its queue");
  job.state = JobState::kQueued;
  job.ready_at = ready_at;
  job.sick.clear();
  --counts_.leased;
  ++counts_.queued;
  --job.queue->leased;
  MoveToItsQueue(job);
  delayed_.insert({ready_at, job.id});
}

void JobTable::MoveToItsQueue(Job& job) {
  --job.queue->jobs;
  Changed(*job.queue);
  job.queue = &QueueFor(KeyOf(job));
  ++job.queue->jobs;
}

void JobTable::SetModel(Job& job, std::string model) {
  job.model = std::move(model);
  if (job.state != JobState::kQueued) return;
  const bool ready = job.queue->ready.erase(job.id) > 0;
  MoveToItsQueue(job);
  if (ready) job.queue->ready.insert(job.id);
  Changed(*job.queue);
}

void JobTable::End(Job& job) {
  CHECK(!job.ended(), "a job ends once");
  if (job.state == JobState::kQueued) {
    Unqueue(job);
    --counts_.queued;
  } else {
    --counts_.leased;
    --job.queue->leased;
    Changed(*job.queue);
  }
  if (job.deadline) deadlines_.erase({*job.deadline, job.id});
  const auto live = by_run_.find(RunOf(job));
  live->second.erase(job.id);
  if (live->second.empty()) by_run_.erase(live);
}

void JobTable::Finish(Job& job) {
  End(job);
  job.state = JobState::kFinished;
  ++counts_.finished;
}

void JobTable::Cancel(Job& job) {
  End(job);
  job.state = JobState::kCancelled;
  ++counts_.cancelled;
}

void JobTable::Forget(JobId id) {
  const auto found = jobs_.find(id);
  if (found == jobs_.end()) return;
  CHECK(found->second.ended(), "only a job that has ended is forgotten");
  --found->second.queue->jobs;
  jobs_.erase(found);
}

void JobTable::SetDeadline(Job& job, TimePoint deadline) {
  if (job.deadline) deadlines_.erase({*job.deadline, job.id});
  job.deadline = deadline;
  deadlines_.insert({deadline, job.id});
}

void JobTable::Ripen(TimePoint now) {
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    const JobId id = delayed_.begin()->second;
    delayed_.erase(delayed_.begin());
    JobQueue& queue = *jobs_.at(id).queue;
    queue.ready.insert(id);
    Changed(queue);
  }
}

std::vector<JobId> JobTable::Overdue(TimePoint now) const {
  std::vector<JobId> overdue;
  for (const auto& [deadline, id] : deadlines_) {
    if (deadline > now) break;
    overdue.push_back(id);
  }
  return overdue;
}

std::optional<TimePoint> JobTable::NextDeadline() const {
  std::optional<TimePoint> next;
  if (!delayed_.empty()) next = delayed_.begin()->first;
  if (!deadlines_.empty() && (!next || deadlines_.begin()->first < *next))
    next = deadlines_.begin()->first;
  return next;
}

const std::set<JobId>& JobTable::ReadyOf(RunId run) const {
  static const std::set<JobId> kNone;
  const auto found = queues_.find(JobQueueKey{run});
  return found == queues_.end() ? kNone : found->second.ready;
}

int64_t JobTable::LeasedOf(RunId run) const {
  const auto found = queues_.find(JobQueueKey{run});
  return found == queues_.end() ? 0 : found->second.leased;
}

int64_t JobTable::QueuedOf(RunId run) const {
  const auto found = by_run_.find(run);
  return found == by_run_.end() ? 0 : static_cast<int64_t>(found->second.size()) - LeasedOf(run);
}

bool JobTable::Audit() const {
  int64_t queued = 0, leased = 0;
  for (const auto& [id, job] : jobs_) {
    queued += job.state == JobState::kQueued;
    leased += job.state == JobState::kLeased;
  }
  return counts_.error() == 0 && counts_.queued == queued && counts_.leased == leased;
}

}  // namespace warpsmith
