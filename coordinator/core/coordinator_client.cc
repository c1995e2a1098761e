// What clients ask.
#include <algorithm>

#include "common/model/device_filter.h"
#include "common/model/triton_source.h"
#include "common/model/weight.h"
#include "coordinator/core/coordinator.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

constexpr size_t kMostLists = 20;  // in the status of a cluster

template <typename Request, typename... Kinds>
constexpr bool kIsOneOf = (std::is_same_v<Request, Kinds> || ...);

bool PromisesNothing(const ClientRequest& request, const ClientReply& reply) {
  return std::holds_alternative<GetCluster>(request) || std::holds_alternative<GetRun>(request) ||
         std::holds_alternative<GetJob>(request) || std::holds_alternative<RequestFailed>(reply);
}

// A job with a Triton kernel goes only to workers that have Triton. If no suitable worker has it,
// the job runs anyway, so that its other candidates get verdicts and the records name the remedy.
bool ShouldNeedTriton(const SubmitEvaluation& submission, const WorkerTable& workers) {
  if (!std::ranges::any_of(submission.job.candidates, UsesTriton)) return false;
  bool lacking = false;
  for (const auto& [id, worker] : workers.all())
    for (const DeviceFacts& device : worker.offer.devices) {
      if (submission.device != "auto" && submission.device != ToString(device.kind)) continue;
      if (!Passes(submission.job.claim.needs, device, worker.offer.devices.size())) continue;
      if (!device.triton.empty()) return true;
      lacking = true;
    }
  return !lacking;
}

}  // namespace

RequestFailed Coordinator::NoRun(RunId run) {
  return Failed({ErrorCode::kNotFound,
                 "no run " + std::to_string(run.value()) + ": `warpsmith status` lists them"});
}

void Coordinator::On(TimePoint now, ClientAsked& event) {
  Rank();  // what is told of tenants is true now
  const auto anew = [&](auto& request) -> std::optional<ClientReply> {
    using Request = std::decay_t<decltype(request)>;
    if constexpr (requires { task_packs_.Answer(request); }) {
      return task_packs_.Answer(request);
    } else if constexpr (kIsOneOf<Request, GetLeaderboard, ListJobs, ListScores>) {
      AskStore({event.client, event.call, {}, "", ""});
      return std::nullopt;
    } else if constexpr (kIsOneOf<Request, GetBest, GetHistory, GetEvaluation, GetRunScores,
                                  GetValidationSamples>) {
      return QueryRun(now, event, request.run);
    } else if constexpr (std::is_same_v<Request, PutScore>) {
      if (const Status checked = CheckSubmission(request); !checked) return Failed(checked.error());
      if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
      request.score.published_at_ms = WallMs(now);
      Put(ScorePublished{std::move(request.score)});
      return ScoreList{};
    } else {
      return AnswerTo(now, event, request);
    }
  };
  const ClientReply* before = repeats_.Find(event);
  auto reply = before != nullptr ? std::optional(*before) : std::visit(anew, event.call.request);
  if (!reply) return;
  repeats_.Remember(event, *reply);
  AnswerClient answer{event.client, ClientAnswer{event.call.id, std::move(*reply)}};
  // Also what is only read waits for what was put before, so that nobody sees a thing that can
  // vanish; but a store that lags must not keep people from learning that.
  if (StoreLags() && PromisesNothing(event.call.request, answer.answer.reply))
    Emit(std::move(answer));
  else
    Durably(std::move(answer));
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                 const SubmitRun& submission) {
  if (const auto known = submissions_.FindRun(submission.key)) return RunAccepted{*known};
  const Result<RunPacks> packs = task_packs_.PacksOf(submission.spec);
  if (!packs) return Failed(packs.error());
  if (const Status checked = CheckSubmission(submission, *packs); !checked)
    return Failed(checked.error());
  if (const RunId before = submission.spec.after_run; before != RunId{} && !runs_.contains(before))
    return NoRun(before);
  // A run that was deleted still has its weights, but none that is yet to come has any.
  if (const RunId start = StartRunOf(submission.spec); start.value() > last_run_)
    return NoRun(start);
  if (const Status checked = CheckStartCheckpoint(submission.spec, runs_); !checked)
    return Failed(checked.error());
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  const size_t bytes = WeightOf(submission.spec) + packs->bytes();
  if (const Status room = room_.Check(asked.client, bytes, submission.spec.claim.needs); !room)
    return Failed(room.error());
  const RunId id(++last_run_);
  room_.Hold(id, asked.client, bytes, submission.spec.claim.needs);
  RunAdded added{id, submission.key, submission.spec, WallMs(now), *packs};
  const auto form = added.spec.policy_settings.find("form");
  if (form != added.spec.policy_settings.end() && form->second.starts_with("triton"))
    added.spec.claim.needs.triton = true;
  task_packs_.Keep(*packs, submission.lint);
  submissions_.Remember(submission.key, id);
  TrainingRun& run = runs_.emplace(id, TrainingRun(added)).first->second;
  live_[id] = &run;
  jobs_.Touch(id);
  Put(added);
  Put(run.Change());
  Say("run_accepted", {{"run", std::to_string(id.value())}, {"name", run.spec().name}});
  if (run.learns() && !learner_.peer().empty()) {
    ForkLine(run, {});
    OpenStreamOf(run);
    TellLearner(now, run);
  }
  return RunAccepted{id};
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                 SubmitEvaluation& submission) {
  if (const auto known = submissions_.FindJob(submission.key)) return JobAccepted{*known};
  if (const Status checked = CheckSubmission(submission); !checked) return Failed(checked.error());
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  if (ShouldNeedTriton(submission, workers_)) submission.job.claim.needs.triton = true;
  const size_t bytes = WeightOf(submission.job);
  if (const Status room = room_.Check(asked.client, bytes, submission.job.claim.needs); !room)
    return Failed(room.error());
  const std::string tenant = TenantOf(submission.job.claim);
  if (!Spend(tenant, static_cast<int64_t>(submission.job.candidates.size())))
    return Failed({ErrorCode::kExhausted, "tenant " + tenant + " may begin " +
                                              std::to_string(shares_.QuotaOf(tenant).evaluations) +
                                              " more evaluations, and this job has " +
                                              std::to_string(submission.job.candidates.size()) +
                                              ": `warpsmith quota " + tenant +
                                              " --evaluations N` allows more"});
  TaskPtr task = tasks_.Put(submission.job.task);
  submission.job.task = {};
  EvaluationPlan plan{
      .key = submission.key, .device = submission.device, .body = std::move(submission.job)};
  const bool has_deadline = submission.deadline > Duration::zero();
  if (has_deadline) plan.deadline_ms = WallMs(now + submission.deadline);
  Job& job = jobs_.Add(plan, task, now);
  if (has_deadline) jobs_.SetDeadline(job, now + submission.deadline);
  room_.Hold(job.id, asked.client, bytes, plan.body.claim.needs);
  submissions_.Remember(submission.key, job.id);
  Put(JobAdded{job.id, std::move(plan), std::move(task)});
  return JobAccepted{job.id};
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint, const ClientAsked&,
                                                 const Unrecognized&) {
  return Failed(
      {ErrorCode::kInvalidInput,
       "this coordinator does not support the request: upgrade it to the release of this command"});
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const CancelRun& request) {
  TrainingRun* run = FindRun(request.run);
  if (run == nullptr) return NoRun(request.run);
  if (!run->live()) return StatusOf(now, *run);
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  AbandonRun(now, *run, RunState::kCancelled, "");
  return StatusOf(now, *run);
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                 const CancelEvaluation& request) {
  const std::string id = std::to_string(request.job.value());
  Job* job = jobs_.Find(request.job);
  if (job == nullptr || job->ended()) {  // the store knows how
    AskStore({asked.client, {asked.call.id, GetJob{.job = request.job}}, {}, "", ""});
    return std::nullopt;
  }
  const RunId run = job->episode() ? job->episode()->id.run : job->finalist_of();
  if (live_.contains(run))
    return Failed({ErrorCode::kInvalidInput, "job " + id + " belongs to run " +
                                                 std::to_string(run.value()) + ": end that with " +
                                                 "`warpsmith cancel " +
                                                 std::to_string(run.value()) + "`"});
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  CancelList(now, *job, "a client cancelled it");
  return JobStatus{.job = job->id, .state = ToString(job->state), .problem = job->problem};
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const DeleteRun& request) {
  TrainingRun* run = FindRun(request.run);
  if (run == nullptr) return NoRun(request.run);
  if (const std::string why = WhyKept(*run); !why.empty())
    return Failed({ErrorCode::kInvalidInput, why});
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  RunStatus last = StatusOf(now, *run);
  Delete(*run);
  return last;
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const RestartRun& request) {
  TrainingRun* run = FindRun(request.run);
  if (run == nullptr) return NoRun(request.run);
  if (!run->live())
    return Failed(
        {ErrorCode::kInvalidInput, "the run has ended: submit it again to train from the start"});
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  const auto* talk = learner_.FindTalk(run->id());
  if (talk == nullptr || !talk->lost) {
    // A repeated request finds it done.
    if (run->ledger.consumed() == 0) return StatusOf(now, *run);
    return Failed(
        {ErrorCode::kInvalidInput,
         learner_.alive(now)
             ? "the learner has this run's checkpoints and is training it: no restart is needed"
             : "no learner is registered to check for its checkpoints: retry when `warpsmith "
               "status` shows one"});
  }
  learner_.Talk(run->id()).lost = false;
  ResumeRun(*run, {run->id(), {}, {}});
  OpenStreamOf(*run);
  TellLearner(now, *run);
  return StatusOf(now, *run);
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const GetCluster&) {
  return Cluster(now);
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const GetRun& request) {
  const TrainingRun* run = FindRun(request.run);
  if (run == nullptr) return NoRun(request.run);
  return StatusToTell(now, *run);
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                 const GetJob& request) {
  QueryStore query{asked.client, asked.call, {}, "", ""};
  if (const Job* job = jobs_.Find(request.job)) {
    // While the store lags it answers at once, without the results that came last.
    const bool ends = job->ended() && StoreLags();
    query.job_state = ToString(ends ? JobState::kLeased : job->state);
    query.job_waits = WaitsOf(now, *job);
    // Why it waits is of more use than what went wrong before.
    query.job_problem =
        ends ? "its end is not stored yet: " + WhyNoAdmission() : ProblemOf(query.job_waits, true);
    if (query.job_problem.empty()) query.job_problem = job->problem;
    if (const Lease* lease = leases_.Find(request.job); lease != nullptr && lease->confirmed())
      if (const auto worker = workers_.all().find(lease->worker); worker != workers_.all().end())
        query.job_worker = worker->second.place();
    if (request.once_ended && (ends || !job->ended()))
      return JobStatus{.job = job->id,
                       .state = query.job_state,
                       .problem = std::move(query.job_problem),
                       .waits = std::move(query.job_waits),
                       .worker = std::move(query.job_worker)};
  }
  AskStore(std::move(query));
  return std::nullopt;
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                 const AskSteps& request) {
  return QueryRun(now, asked, request.id.run);
}

std::optional<ClientReply> Coordinator::QueryRun(TimePoint now, const ClientAsked& asked,
                                                 RunId id) {
  const TrainingRun* run = FindRun(id);
  if (run == nullptr) return NoRun(id);
  QueryStore query{asked.client, asked.call, StatusToTell(now, *run), "", ""};
  if (const auto* history = std::get_if<GetHistory>(&asked.call.request);
      history && history->first == 0)
    query.settings = SettingsOf(run->spec());
  AskStore(std::move(query));
  return std::nullopt;
}

void Coordinator::AskStore(QueryStore query) {
  // After what was put before, so that people find their own changes. A store that lags
  // still knows what is durable, which is all that it tells.
  if (StoreLags())
    Emit(std::move(query));
  else
    Durably(std::move(query));
}

RunStatus Coordinator::StatusOf(TimePoint now, const TrainingRun& run) const {
  RunStatus status = run.Status();
  status.jobs_queued = jobs_.QueuedOf(run.id());
  status.jobs_leased = jobs_.LeasedOf(run.id());
  if (!run.live()) return status;
  status.waits = WaitsOf(now, run);
  if (std::string why = ProblemOf(status.waits, status.jobs_leased > 0); !why.empty())
    status.problem = std::move(why);
  return status;
}

RunStatus Coordinator::StatusToTell(TimePoint now, const TrainingRun& run) const {
  RunStatus status = StatusOf(now, run);
  if (!StoreLags() || !ending_.contains(run.id())) return status;
  status.state = RunState::kFinishing;
  status.problem = "its end is not stored yet: " + WhyNoAdmission();
  return status;
}

void Coordinator::TellLists(TimePoint now, ClusterStatus& status) const {
  size_t finalists = 0;  // their runs tell of them
  for (const auto& [id, run] : runs_) finalists += run.finals.jobs.size();
  const std::set<JobId>& lists = jobs_.Lists();
  for (const JobId id : lists) {
    const Job& job = *jobs_.Find(id);
    if (job.finalist_of() != RunId{}) continue;
    if (status.lists.size() == kMostLists) break;
    ListStatus row{.job = id,
                   .task = job.task->task.id,
                   .state = ToString(job.state),
                   .candidates = static_cast<int64_t>(job.judged.size()),
                   .judged = static_cast<int64_t>(job.judged.size()) - job.missing,
                   .problem = ProblemOf(WaitsOf(now, job), true)};
    if (row.problem.empty()) row.problem = job.problem;
    status.lists.push_back(std::move(row));
  }
  status.lists_left_out = static_cast<int64_t>(lists.size() - finalists - status.lists.size());
}

ClusterStatus Coordinator::Cluster(TimePoint now) const {
  ClusterStatus status;
  status.epoch = epoch_;
  for (const auto& [id, run] : runs_) status.runs.push_back(StatusToTell(now, run));
  for (const auto& [id, worker] : workers_.all()) status.workers.push_back(StatusOf(now, worker));
  for (const CordonChanged* cordon : cordons_.all())
    if (!workers_.Knows(cordon->what))
      status.workers.push_back({.state = "gone",
                                .place = cordon->what,
                                .cordons = {{-1, cordon->why, cordon->since_ms, cordon->by_hand}}});
  TellLists(now, status);
  status.learner_alive = learner_.alive(now);
  status.redis_alive = redis_.ok;
  const JobCounts& counts = jobs_.counts();
  status.jobs_submitted = counts.submitted;
  status.jobs_queued = counts.queued;
  status.jobs_leased = counts.leased;
  status.jobs_finished = counts.finished;
  status.jobs_cancelled = counts.cancelled;
  status.conservation_error = conservation_error();
  status.problem = WhyNoAdmission();
  status.tenants = shares_.Tenants();
  return status;
}

}  // namespace warpsmith
