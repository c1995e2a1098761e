#include "worker/core/assignment_handler.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "common/model/episodes/reply_time.h"
#include "common/model/messages/known.h"

namespace warpsmith {
namespace {

// Jobs above the capacity that are still taken: a grant may cross a result on the wire.
constexpr size_t kCapacitySlack = 1024;

std::string RewardFormulaOf(const JobBody& body) {
  if (const auto* episode = std::get_if<EpisodeJob>(&body)) return episode->reward_formula;
  const auto* list = std::get_if<EvaluationJob>(&body);
  return list != nullptr ? list->reward_formula : "";
}

}  // namespace

void AssignmentHandler::On(AssignJob&& assign) {
  // Before it is welcomed again the worker cannot know whether this grant still stands, and one of
  // an earlier life that was long on its way does not: its lease ends, and the job goes out again.
  if (!state_.link.registered() || assign.fence.epoch < state_.link.epoch()) return;
  // A second start under one fence would mix its steps with those of the first.
  if (std::ranges::any_of(state_.erased_episodes, [&](const auto& erased) {
        return erased.first == assign.job && assign.fence <= erased.second;
      }))
    return;
  if (WorkerJob* held = state_.Find(assign.job)) {
    if (assign.fence <= held->fence) return;  // a copy of a grant
    lifecycle_.Drop(assign.job, "reassigned with a new fence");
  }
  auto refuse = [&](InfrastructureKind kind, std::string why) {
    outbox_.Send(JobFailed{assign.job, assign.fence, kind, std::move(why)});
  };
  if (const Status known = CheckKnown(assign.body); !known)
    return refuse(InfrastructureKind::kInternal, known.error().message);
  const std::string formula = RewardFormulaOf(assign.body);
  if (const Status known = CheckRewardFormula(formula); !known)
    return outbox_.Send(JobFailed{.job = assign.job,
                                  .fence = assign.fence,
                                  .detail = known.error().message,
                                  .policy_refuses = true});
  if (state_.drain_deadline)
    return outbox_.Send(JobFailed{assign.job, assign.fence, InfrastructureKind::kWorkerLost,
                                  "the worker is draining", false, true});
  if (state_.jobs.size() >=
      state_.options.capacity + state_.options.sampling_credits + kCapacitySlack) {
    return refuse(InfrastructureKind::kInternal, "the worker is at capacity");
  }
  if (assign.device_index < 0 ||
      static_cast<size_t>(assign.device_index) >= state_.options.devices.size()) {
    return refuse(InfrastructureKind::kDeviceLost, "the worker has no such device slot");
  }
  const TaskPtr task = tasks_.FindOrRequest(assign.task);
  const auto* episode = std::get_if<EpisodeJob>(&assign.body);
  const Duration extra_time =
      episode != nullptr ? ExtraReplyTime(episode->policy, state_.options.listed_reply_timeout)
                         : Duration();
  const auto begin = [&](auto work) {
    WorkerJob job{.id = assign.job,
                  .fence = assign.fence,
                  .device_index = assign.device_index,
                  .longest = assign.total_deadline + extra_time,
                  .deadline = state_.now + assign.total_deadline + extra_time,
                  .extra_time = extra_time,
                  .task_number = assign.task,
                  .task = task,
                  .progress_at = state_.now,
                  .renew_at = state_.now + state_.RenewInterval(),
                  .work = std::move(work),
                  .formula_needs = NeedsOfFormula(formula)};
    outbox_.LogJob("job_began", job);
    state_.agenda.Touch(job.id);
    state_.under_way.insert(job.id);
    return &state_.jobs.emplace(job.id, std::move(job)).first->second;
  };
  if (auto* one = std::get_if<EpisodeJob>(&assign.body)) {
    const std::string& kind = one->policy.kind;
    if (std::find(state_.options.policies.begin(), state_.options.policies.end(), kind) ==
        state_.options.policies.end())
      return refuse(InfrastructureKind::kInternal, "the worker runs no policy " + kind);
    state_.weights.KnowPolicy(one->id.run, one->policy);
    const StepsLog log(state_.options.resend_after, one->done.steps);
    begin(EpisodeWork{*one, Episode(*one, state_.options.prelude), log});
  } else if (auto* list = std::get_if<EvaluationJob>(&assign.body)) {
    WorkerJob& job = *begin(EvaluationWork{});
    Begin(job, std::move(*list));
    state_.spool.Refence(job.id, job.fence);
    lifecycle_.Retire(job.id);
  } else {
    refuse(InfrastructureKind::kInternal, "the worker knows no such job");
  }
}

void AssignmentHandler::Begin(WorkerJob& job, EvaluationJob list) {
  EvaluationWork work{.job = std::move(list)};
  work.tries.resize(work.job.candidates.size());
  const std::set<uint32_t> left_out(work.job.leave_out.begin(), work.job.leave_out.end());
  for (size_t index = 0; index < work.job.candidates.size(); ++index) {
    if (left_out.contains(static_cast<uint32_t>(index))) continue;
    if (!state_.spool.HoldsVerdict({job.id, static_cast<uint32_t>(index)}))
      job.ready.push_back(index);
  }
  work.left = job.ready.size();
  job.work = std::move(work);
}

}  // namespace warpsmith
