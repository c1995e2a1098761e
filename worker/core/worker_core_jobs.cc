#include <algorithm>
#include <utility>

#include "common/model/known.h"
#include "common/model/reply_time.h"
#include "worker/core/worker_core_impl.h"

namespace warpsmith {
namespace {

std::string RewardFormulaOf(const JobBody& body) {
  if (const auto* episode = std::get_if<EpisodeJob>(&body)) return episode->reward_formula;
  const auto* list = std::get_if<EvaluationJob>(&body);
  return list != nullptr ? list->reward_formula : "";
}

}  // namespace
namespace {

// Jobs above the capacity that are still taken: a grant may cross a result on the wire, and release
// 0.1 grants a whole group at once.
constexpr size_t kCapacitySlack = 1024;
constexpr size_t kTasksHeld = 256;

}  // namespace

void WorkerCore::Impl::On(AssignJob&& assign) {
  // Before it is welcomed again the worker cannot know whether this grant still stands, and one of
  // an earlier life that was long on its way does not: its lease ends, and the job goes out again.
  if (!link.registered() || assign.fence.epoch < link.epoch()) return;
  // A second start under one fence would mix its steps with those of the first.
  if (std::ranges::any_of(erased_episodes, [&](const auto& erased) {
        return erased.first == assign.job && assign.fence <= erased.second;
      }))
    return;
  if (WorkerJob* held = Find(assign.job)) {
    if (assign.fence <= held->fence) return;  // a copy of a grant
    Drop(assign.job, "reassigned with a new fence");
  }
  auto refuse = [&](InfrastructureKind kind, std::string why) {
    Send(JobFailed{assign.job, assign.fence, kind, std::move(why)});
  };
  if (const Status known = CheckKnown(assign.body); !known)
    return refuse(InfrastructureKind::kInternal, known.error().message);
  // A later release may have more figures and functions.
  const std::string formula = RewardFormulaOf(assign.body);
  if (const Status known = CheckRewardFormula(formula); !known)
    return Send(JobFailed{.job = assign.job,
                          .fence = assign.fence,
                          .detail = known.error().message,
                          .policy_refuses = true});
  if (drain_deadline)
    return Send(JobFailed{assign.job, assign.fence, InfrastructureKind::kWorkerLost,
                          "the worker is draining", false, true});
  if (jobs.size() >= options.capacity + kCapacitySlack) {
    return refuse(InfrastructureKind::kInternal, "the worker is at capacity");
  }
  if (assign.device_index < 0 ||
      static_cast<size_t>(assign.device_index) >= options.devices.size()) {
    return refuse(InfrastructureKind::kDeviceLost, "the worker has no such device slot");
  }
  TaskPtr task;
  if (const auto known = tasks.find(assign.task); known != tasks.end()) task = known->second;
  if (assign.task == 0) {  // release 0.1 puts it into the list
    auto* list = std::get_if<EvaluationJob>(&assign.body);
    if (list) task = Hold(0, std::move(list->task));
  } else if (!task) {
    tasks_asked.try_emplace(assign.task, now);
  }
  const auto* episode = std::get_if<EpisodeJob>(&assign.body);
  const Duration extra_time = episode != nullptr
                                  ? ExtraReplyTime(episode->policy, options.listed_reply_timeout)
                                  : Duration();
  const auto begin = [&](auto work) {
    WorkerJob job{.id = assign.job,
                  .fence = assign.fence,
                  .device_index = assign.device_index,
                  .longest = assign.total_deadline + extra_time,
                  .deadline = now + assign.total_deadline + extra_time,
                  .extra_time = extra_time,
                  .task_number = assign.task,
                  .task = task,
                  .progress_at = now,
                  .renew_at = now + RenewInterval(),
                  .work = std::move(work),
                  .formula_needs = NeedsOfFormula(formula)};
    SayJob("job_began", job);
    agenda.Touch(job.id);
    under_way.insert(job.id);
    return &jobs.emplace(job.id, std::move(job)).first->second;
  };
  if (auto* one = std::get_if<EpisodeJob>(&assign.body)) {
    const std::string& kind = one->policy.kind;
    if (std::find(options.policies.begin(), options.policies.end(), kind) == options.policies.end())
      return refuse(InfrastructureKind::kInternal, "the worker runs no policy " + kind);
    weights.KnowPolicy(one->id.run, one->policy);
    const StepsLog log(options.resend_after, one->done.steps);
    begin(EpisodeWork{*one, Episode(*one, options.prelude), log});
  } else if (auto* list = std::get_if<EvaluationJob>(&assign.body)) {
    WorkerJob& job = *begin(EvaluationWork{});
    Begin(job, std::move(*list));
    spool.Refence(job.id, job.fence);
    Retire(job.id);
  } else {
    refuse(InfrastructureKind::kInternal, "the worker knows no such job");
  }
}

TaskPtr WorkerCore::Impl::Hold(uint64_t number, Task task) {
  // What no job needs any more is let go of once there are many.
  if (tasks.size() >= kTasksHeld)
    std::erase_if(tasks, [](const auto& item) { return item.second.use_count() == 1; });
  std::set<uint64_t> taken;
  for (const auto& [its_number, held] : tasks) taken.insert(held->number);
  for (const auto& [id, job] : jobs)
    if (job.task) taken.insert(job.task->number);
  uint64_t own = 1;
  while (taken.contains(own)) ++own;
  tasks_of_policy.erase(own);  // it may know another by this number
  auto held = std::make_shared<const NumberedTask>(NumberedTask{own, std::move(task)});
  if (number == 0) return held;
  return tasks[number] = std::move(held);
}

void WorkerCore::Impl::On(TaskGiven given) {
  // Another life's coordinator gave the number to another task.
  if (given.epoch != 0 && (!link.registered() || given.epoch != link.epoch())) return;
  tasks_asked.erase(given.number);
  if (tasks.contains(given.number)) return;
  std::vector<WorkerJob*> waiting;
  for (auto& [id, job] : jobs)
    if (!job.task && job.task_number == given.number) waiting.push_back(Find(id));
  if (const Status known = CheckKnown(given.task); !known) {
    for (const WorkerJob* job : waiting)
      FailJob(job->id, InfrastructureKind::kInternal, known.error().message);
    return;
  }
  const auto task = Hold(given.number, std::move(given.task));
  for (WorkerJob* job : waiting) job->task = task;
}

void WorkerCore::Impl::PollTasks() {
  if (!link.registered()) return;
  std::erase_if(tasks_asked, [&](const auto& asked) {
    return std::none_of(jobs.begin(), jobs.end(), [&](const auto& item) {
      return !item.second.task && item.second.task_number == asked.first;
    });
  });
  for (auto& [number, again] : tasks_asked) {
    if (now < again) continue;
    Send(AskTask{number});
    again = now + options.resend_after;
  }
}

void WorkerCore::Impl::Begin(WorkerJob& job, EvaluationJob list) {
  EvaluationWork work{.job = std::move(list)};
  work.tries.resize(work.job.candidates.size());
  const std::set<uint32_t> left_out(work.job.leave_out.begin(), work.job.leave_out.end());
  for (size_t index = 0; index < work.job.candidates.size(); ++index) {
    if (left_out.contains(static_cast<uint32_t>(index))) continue;
    if (!spool.HoldsVerdict({job.id, static_cast<uint32_t>(index)})) job.ready.push_back(index);
  }
  work.left = job.ready.size();
  job.work = std::move(work);
}

void WorkerCore::Impl::On(const CancelJob& cancel) {
  WorkerJob* job = Find(cancel.job);
  if (job && !cancel.why.empty()) SayJob("result_refused", *job, cancel.why);
  if (job && job->fence == cancel.fence) Drop(cancel.job, "cancelled");
}

void WorkerCore::Impl::On(const Leave& leave) {
  if (drain_deadline) Send(Leaving{});  // it has not heard, or is in more of a hurry now
  BeginDrain(leave.grace > Duration::zero() ? leave.grace : options.drain_grace);
}

void WorkerCore::Impl::Drop(JobId id, const std::string& why) {
  WorkerJob* job = Find(id);
  if (!job) return;
  if (!job->Finished()) SayJob("job_dropped", *job, why);
  Close(*job);
  Erase(id);
}

void WorkerCore::Impl::FailJob(JobId id, InfrastructureKind kind, const std::string& detail,
                               bool policy_refuses) {
  GiveAway(id, {.kind = kind, .detail = detail, .policy_refuses = policy_refuses});
}

void WorkerCore::Impl::HandBack(JobId id) {
  GiveAway(
      id,
      {.kind = InfrastructureKind::kWorkerLost, .detail = "the worker stops", .handed_back = true});
}

void WorkerCore::Impl::GiveAway(JobId id, JobFailed message) {
  WorkerJob* job = Find(id);
  if (!job) return;
  // What it finished goes out before the word that it failed.
  FlushResults();
  FlushSteps(*job);
  SayJob(message.handed_back ? "job_handed_back" : "job_failed", *job, message.detail);
  message.job = id;
  message.fence = job->fence;
  Send(std::move(message));
  Drop(id, "failed");
}

void WorkerCore::Impl::Retire(JobId id) {
  WorkerJob* job = Find(id);
  if (!job || !job->Finished()) return;
  const EpisodeWork* work = job->episode();
  if (work ? work->log.settled() : !spool.Has(id)) Erase(id);
}

Duration WorkerCore::Impl::RenewInterval() const {
  return std::max(link.lease() / 3, options.progress_interval);
}

bool WorkerCore::Impl::Stands(const WorkerJob& job) const {
  if (job.Finished()) return false;
  const auto within = [&](TimePoint since) { return now - since < options.longest_answer; };
  const bool at_lane = !job.ready.empty() || lanes.Has(job.id);
  if (at_lane && lanes.Load(job.device_index) > 0 && within(lanes.moved(job.device_index)))
    return true;
  const EpisodeWork* work = job.episode();
  // Each build has a timeout, and the job's total deadline still applies.
  if (job.baseline_asked && job.AwaitsBaseline()) return true;
  const auto since = work ? desk.Since(job.id, work->job.id.run) : std::nullopt;
  return since && within(*since + job.extra_time);
}

void WorkerCore::Impl::On(const AckSteps& ack) {
  WorkerJob* job = Find(ack.job);
  if (!job || !job->episode()) return;
  job->episode()->log.Acknowledge(now, ack);
  Retire(ack.job);
}

void WorkerCore::Impl::On(const AckEvaluation& ack) {
  for (uint32_t i = 0; i <= ack.following; ++i)
    if (spool.Acknowledge({ack.job, ack.index + i})) Retire(ack.job);
}

void WorkerCore::Impl::FailHopeless() {
  std::vector<std::pair<JobId, std::string>> hopeless;
  for (const JobId id : agenda.touched()) {
    const WorkerJob& job = jobs.at(id);
    const EpisodeWork* work = job.episode();
    if (!work || job.Finished()) continue;
    if (auto why = weights.Hopeless(work->job.id.run, work->job.min_version))
      hopeless.emplace_back(id, *std::move(why));
  }
  for (const auto& [id, why] : hopeless) FailJob(id, InfrastructureKind::kInternal, why);
}

void WorkerCore::Impl::PollJobs() {
  std::vector<JobId> late;
  for (const JobId id : agenda.touched()) {
    WorkerJob& job = jobs.at(id);
    if (now < job.deadline || job.Finished()) continue;
    // A list takes turns with the others at its lane: while that answers, it is not late.
    if (!job.episode() && job.task) job.deadline = lanes.moved(job.device_index) + job.longest;
    if (now >= job.deadline) late.push_back(id);
  }
  for (JobId id : late) FailJob(id, InfrastructureKind::kInternal, "its total deadline passed");
  FailHopeless();
  if (!link.registered()) return;
  for (const JobId id : agenda.touched()) {
    WorkerJob& job = jobs.at(id);
    if (job.moved ? now >= job.progress_at : now >= job.renew_at && Stands(job)) {
      job.moved = false;
      job.progress_at = now + options.progress_interval;
      job.renew_at = now + RenewInterval();
      if (job.Finished() && !job.episode()) continue;  // its last result says as much
      Send(Progress{id, job.fence, job.evaluations, job.extra_time});
    }
  }
}

void WorkerCore::Impl::FlushResults() {
  for (const JobId id : agenda.touched()) {
    WorkerJob& job = jobs.at(id);
    unsettled -= std::exchange(job.unsettled, 0);
    FlushSteps(job);
    // Release 0.1 acknowledges an episode at its end: its steps before hold nothing back.
    const EpisodeWork* work = job.episode();
    if (work && (job.Finished() || !earlier.is_earlier()))
      job.unsettled = work->log.end() - work->log.first() + (job.Finished() ? 1 : 0);
    unsettled += job.unsettled;
  }
  if (!link.registered()) return;
  for (const EvaluationResult& result : spool.Due(now)) Send(result);
}

void WorkerCore::Impl::FlushSteps(WorkerJob& job) {
  EpisodeWork* work = job.episode();
  if (!work || !link.registered()) return;
  while (std::optional<StepsDone> steps = work->log.Due(now)) {
    steps->job = job.id;
    steps->fence = job.fence;
    Send(*std::move(steps));
  }
}

}  // namespace warpsmith
