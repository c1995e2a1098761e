// Why things wait, and what would change it: for `warpsmith explain` and `status`, and for the
// core, which gives up nothing that only waits for its turn.
#include "coordinator/core/wait_reasons.h"

#include <algorithm>

#include "common/model/devices/device_filter.h"
#include "common/model/devices/device_kind.h"
#include "common/model/devices/worker_parts.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/required_parts.h"
#include "coordinator/core/step_limits.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

std::string Seconds(Duration time) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(time).count()) + " s";
}

const Wait kCordoned{WaitReason::kDevice, "waits: all eligible devices are cordoned",
                     "`warpsmith status` shows why"};

// `kind`: in words.
Wait ForDevice(const std::string& kind, DeviceFilter filter, const char* remedy,
               const WorkerTable& workers) {
  const std::string why = "waits for a worker with a device " + kind;
  for (const auto& [id, worker] : workers.all())
    if (const MissingPart* missing = FirstMissing(filter.parts, worker.offer.lacks))
      return {WaitReason::kDevice, why + " (" + Describe(filter) + ")",
              worker.place() + " lacks the part `" + missing->part + "`: " + missing->why};
  filter.parts.clear();  // No worker lacks them, so they do not explain the wait.
  if (filter == DeviceFilter{}) return {WaitReason::kDevice, why, remedy};
  return {WaitReason::kDevice, why + " (" + Describe(filter) + ")",
          "start one, or submit it again with fewer needs; `warpsmith status --json` lists the "
          "devices' properties"};
}

Wait ForLearner(const CoordinatorSettings& settings) {
  return {WaitReason::kLearner, "waits for a learner",
          settings.up_starts_learner ? "`warpsmith up` is starting it" : "start warpsmith-learner"};
}

// Once a worker is registered, `up` has no other kind to start, so the usual remedy applies.
Wait UnlessWorkersStart(Wait wait, const CoordinatorSettings& settings,
                        const WorkerTable& workers) {
  if (settings.up_starts_workers && workers.all().empty())
    wait.remedy = "`warpsmith up` is starting its workers, unless they were drained";
  return wait;
}

Wait StallOf(const TrainingRun& run, Duration stalled) {
  const bool on_servers = run.awaiting_reply() >= run.evaluating();
  return {WaitReason::kStalled,
          "has stalled for " + Seconds(stalled) + ", while " +
              (on_servers ? std::to_string(run.awaiting_reply()) + " episodes wait for a reply"
                          : std::to_string(run.evaluating()) + " episodes wait for a verdict"),
          on_servers ? "check the model's servers and pullers with `warpsmith doctor --models`"
                     : "check the workers with `warpsmith status`"};
}

// What a list asks for.
std::string DeviceOf(const Job& job) {
  const EvaluationPlan& plan = *job.evaluation();
  if (ParseWord<DeviceKind>(plan.device))
    return plan.device + (plan.model.empty() ? "" : ": " + plan.model);
  const Task& task = job.task->task;
  std::string kinds;
  for (const DeviceTraits& traits : AllDeviceTraits())
    if (!traits.modelled && !CasesOf(task, traits.kind).empty())
      kinds += (kinds.empty() ? "" : " or ") + std::string(ToString(traits.kind));
  return kinds + ", because task " + task.id.value() + " has cases for no other";
}

Wait ForServers(const TrainingRun& run) {
  return {WaitReason::kServersInUse,
          "waits for its turn: run " + std::to_string(run.awaits_servers_of->value()) +
              " is using the model's servers, and full training needs them alone",
          "raise its priority, or pause the other run"};
}

}  // namespace

bool PassesByItself(WaitReason reason) {
  switch (reason) {
    case WaitReason::kCap:
    case WaitReason::kStaleness:
    case WaitReason::kWeights:
    case WaitReason::kBackOff:
    case WaitReason::kBusy: return true;
    default: return false;
  }
}

std::string ProblemOf(const std::vector<Wait>& waits, bool worked_on) {
  const auto first = std::ranges::find_if(
      waits, [&](const Wait& wait) { return !worked_on || !PassesByItself(wait.reason); });
  if (first == waits.end()) return "";
  return first->why.substr(0, first->why.find('\n')) +
         (first->remedy.empty() ? "" : ": " + first->remedy);
}

// What people, or the state of the whole cluster, hold back.
void WaitReasons::AddHeld(const TrainingRun* run, const Claim& claim,
                          std::vector<Wait>& waits) const {
  if (const std::string why = outbox_.WhyNoAdmission(); !why.empty())
    waits.push_back({WaitReason::kStore, why, ""});
  if (run != nullptr && run->paused()) {
    std::string why = "it is paused";
    if (const auto* talk = state_.learner.FindTalk(run->id());
        talk != nullptr && talk->awaits_resume && !talk->waits.empty())
      why += ", because " + talk->waits.substr(0, talk->waits.find('\n'));
    waits.push_back({WaitReason::kPaused, std::move(why),
                     "`warpsmith resume " + std::to_string(run->id().value()) + "` resumes it"});
  }
  const std::string tenant = TenantOf(claim);
  if (state_.shares.AtCap(tenant))
    waits.push_back({WaitReason::kCap,
                     "tenant " + tenant + " holds " +
                         std::to_string(state_.shares.LeasedOf(tenant)) + " jobs, of at most " +
                         std::to_string(state_.shares.QuotaOf(tenant).cap),
                     "`warpsmith quota " + tenant + " --cap N` allows more"});
}

void WaitReasons::AddLearner(TimePoint now, const TrainingRun& run,
                             std::vector<Wait>& waits) const {
  const auto* talk = state_.learner.FindTalk(run.id());
  if (talk == nullptr || !state_.learner.alive(now)) return;
  if (!talk->waits.empty())
    waits.push_back({talk->on_queue ? WaitReason::kRedis : WaitReason::kLearner,
                     "its learner waits: " + talk->waits, ""});
  if (!talk->lost) return;
  const std::string number = std::to_string(run.id().value());
  waits.push_back(
      {WaitReason::kLearner,
       "its checkpoints are missing: learner " + state_.learner.peer() + " finds no folder run-" +
           number + " in " +
           (state_.learner.directory().empty() ? "its directory" : state_.learner.directory()),
       "restore it and restart the learner, or train from the start with `warpsmith restart " +
           number + "`"});
}

// Workers that a run could use, whatever they do now.
void WaitReasons::AddFleet(const TrainingRun& run, std::vector<Wait>& waits) const {
  const auto can = [&](const auto& entry) { return entry.second.Can(run.spec().policy); };
  if (std::ranges::none_of(state_.workers.all(), can)) {
    Wait wait{WaitReason::kWorker, "waits for a worker that runs policy " + run.spec().policy,
              "start warpsmith-worker"};
    if (run.spec().policy == "llm" || TrainsLanguageModel(run.spec()))
      wait.remedy = "only a worker or `warpsmith up` with --models FILE runs language models";
    waits.push_back(UnlessWorkersStart(std::move(wait), state_.settings, state_.workers));
    return;
  }
  const auto kind = eligibility_.KindFor(run);
  const auto has = [&](const auto& entry) {
    return can(entry) && entry.second.Has(run.Wish(*kind));
  };
  const auto owns = [&](const auto& entry) {
    return can(entry) && entry.second.Owns(run.Wish(*kind));
  };
  if (kind && std::ranges::none_of(state_.workers.all(), has) &&
      std::ranges::any_of(state_.workers.all(), owns)) {
    waits.push_back(kCordoned);
    return;
  }
  if (!kind || std::ranges::none_of(state_.workers.all(), has)) {
    waits.push_back(ForDevice(run.device() ? "of kind " + std::string(ToString(*run.device()))
                                           : "that its tasks have train cases for",
                              run.spec().claim.needs,
                              "start one, or name another `device` in the run file",
                              state_.workers));
    return;
  }
  for (const auto& [id, worker] : state_.workers.all()) {
    // A hold that persists is renewed by the first episode after it.
    const auto hold = worker.held.find(run.id());
    if (hold == worker.held.end() || state_.now >= hold->second.until + state_.settings.repeat)
      continue;
    waits.push_back({WaitReason::kWeightsHeld,
                     "is held by a failed weight update: " + hold->second.why,
                     "it resumes when the update succeeds"});
    break;
  }
  const auto [able, refusing] = eligibility_.Refusals(run);
  if (refusing == 0) return;
  std::string what = "its weights " + ToString(run.line.required());
  for (const auto& [id, worker] : state_.workers.all())
    if (const auto why = worker.cannot_write.find(run.id()); why != worker.cannot_write.end())
      what = "its tasks (" + why->second + ")";
  waits.push_back(
      {WaitReason::kRefused,
       std::to_string(refusing) + " of " + std::to_string(able) + " workers refuse " + what,
       "install the same release everywhere"});
}

// Why none of the workers that could take it does so now. Of a run's next episode, or of a job.
void WaitReasons::AddWorkers(TimePoint now, const TrainingRun* run, const Job* job,
                             std::vector<Wait>& waits) const {
  size_t able = 0, silent = 0, stale = 0, left = 0, full = 0, elsewhere = 0;
  const auto run_kind = run != nullptr ? eligibility_.KindFor(*run) : std::nullopt;
  for (const auto& [id, worker] : state_.workers.all()) {
    const auto kind = run == nullptr ? eligibility_.KindFor(job->queue->needs(), worker) : run_kind;
    if (!kind || (run != nullptr && !worker.Has(run->Wish(*kind, job ? job->model : "")))) continue;
    if (run != nullptr &&
        (!worker.Can(run->spec().policy) || worker.Refuses(run->id(), run->line.required())))
      continue;
    if (run != nullptr && job != nullptr && !HasPartsOfTask(state_, *run, job->task->task, worker))
      continue;
    ++able;
    if (worker.leaving || state_.workers.torpid(worker, now))
      ++silent;
    else if (!eligibility_.HasRoom(worker, Credit::kCommon) &&
             !(run != nullptr && eligibility_.HasSamplingRoom(worker, *run)) &&
             !(job != nullptr && eligibility_.HasUrgentRoom(worker, *job) &&
               state_.shares.BelowLastPlace(TenantOf(state_.ClaimOf(*job)))))
      ++full;
    else if (run != nullptr && !eligibility_.FreshEnough(now, worker, *run))
      ++stale;
    else if (job != nullptr &&
             (!eligibility_.MayTry(now, worker, *job, *kind) ||
              (job->evaluation() && !eligibility_.WishOf(now, worker, *job, *kind))))
      ++left;
    else if (run != nullptr && job != nullptr &&
             placement_.LeavesToHome({now, worker, *run, *kind}, *job))
      ++elsewhere;
    else
      return;  // it is next
  }
  const auto add = [&](WaitReason reason, size_t count, const char* why, const char* remedy) {
    if (count > 0)
      waits.push_back(
          {reason,
           std::to_string(count) + " of " + std::to_string(able) + " eligible workers " + why,
           remedy});
  };
  add(WaitReason::kSilent, silent, "are unresponsive or draining", "`warpsmith status` names them");
  add(WaitReason::kWeights, stale, "have not loaded its newest weights yet", "");
  add(WaitReason::kBackOff, left, "already attempted it, and other workers are preferred", "");
  add(WaitReason::kBusy, full, "are at capacity",
      "add workers, or raise the run's priority with `warpsmith priority`");
  add(WaitReason::kBusy, elsewhere, "have other work, and leave it to the worker of its group", "");
}

bool WaitReasons::AddOwnJobs(TimePoint now, const TrainingRun& run, const std::string& prefix,
                             std::vector<Wait>& waits) const {
  for (const JobId job : run.finals.jobs)
    for (Wait& wait : WaitsOf(now, *state_.jobs.Find(job))) {
      if (PassesByItself(wait.reason) || wait.reason == WaitReason::kPaused) continue;
      waits.push_back({wait.reason, prefix + wait.why, std::move(wait.remedy)});
      return true;
    }
  return false;
}

void WaitReasons::AddFinishing(TimePoint now, const TrainingRun& run,
                               std::vector<Wait>& waits) const {
  if (!eligibility_.TrainedToTheEnd(now, run))
    waits.push_back(state_.learner.alive(now)
                        ? Wait{WaitReason::kLastBatch, "waits for the learner's last batch", ""}
                        : ForLearner(state_.settings));
  if (AddOwnJobs(now, run, "a best kernel awaits confirmation: ", waits) || run.finals.through)
    return;
  waits.push_back({WaitReason::kFinals,
                   run.paused() ? "its best kernels are confirmed after it is resumed"
                                : "confirming its best kernels",
                   ""});
}

std::vector<Wait> WaitReasons::WaitsOf(TimePoint now, const TrainingRun& run) const {
  std::vector<Wait> waits;
  if (!run.live()) return waits;
  AddHeld(&run, run.claim(), waits);
  if (const TrainingRun* before = IncompleteStageBefore(run, state_.runs)) {
    waits.push_back({WaitReason::kPreviousStage,
                     "waits for its previous stage, run " + std::to_string(before->id().value()),
                     ""});
    return waits;
  }
  if (const RunId start = StartRunOf(run.spec()); state_.live.contains(start)) {
    waits.push_back({WaitReason::kPreviousStage,
                     "waits for the final weights of run " + std::to_string(start.value()), ""});
    return waits;
  }
  // A dead Redis comes first, because it also makes the learner wait.
  if (run.learns() && !state_.redis.ok)
    waits.push_back({WaitReason::kRedis, "waits for Redis: " + state_.redis.problem, ""});
  AddLearner(now, run, waits);
  if (!run.samples()) {
    AddFinishing(now, run, waits);
    return waits;
  }
  if (run.awaits_servers_of && !run.awaits_first_weights()) waits.push_back(ForServers(run));
  if (!run.trains_on_conversations() || run.validation.running() != nullptr) AddFleet(run, waits);
  if (run.awaits_part() && run.HasNoUsableTask())
    if (const MissingPart* missing = DirectPartOfNoWorker(state_, run))
      waits.push_back({WaitReason::kDevice, "waits for a worker that can evaluate its tasks",
                       DescribeLack(*missing)});
  if (run.learns() && !state_.learner.alive(now)) waits.push_back(ForLearner(state_.settings));
  if (waits.empty() && run.awaits_first_weights())
    waits.push_back({WaitReason::kModelLoading, "waits for the learner to load the model", ""});
  if (waits.empty() && AddOwnJobs(now, run, "validation kernels await their timing: ", waits))
    return waits;
  std::set<std::string_view> models;
  for (const JobId id : state_.jobs.ReadyOf(run.id()))
    if (const Job& job = *state_.jobs.Find(id); models.insert(job.model).second)
      if (auto wait = state_.pins.WaitOf(job, state_.runs, state_.workers))
        waits.push_back(*std::move(wait));
  const bool queued = state_.jobs.QueuedOf(run.id()) > 0;
  const auto kind = eligibility_.KindFor(run);
  const auto next = kind ? run.NextGroup(*kind) : std::nullopt;
  const std::string tenant = TenantOf(run.claim());
  const bool needs_step = !next && NeedsStep(state_, run);
  const int64_t cost = needs_step ? run.NextStepCost() : next ? next->evaluations() : 0;
  if (const int64_t left = state_.shares.QuotaOf(tenant).evaluations; !queued && cost > left)
    waits.push_back({WaitReason::kQuota,
                     "tenant " + tenant + " may begin " + std::to_string(left) +
                         " more evaluations, and its next " + (needs_step ? "step" : "group") +
                         " has " + std::to_string(cost),
                     "`warpsmith quota " + tenant + " --evaluations N` allows more"});
  if (!run.spent() && run.running_episodes() == 0 && run.validation.running() == nullptr &&
      run.limit() != AdmissionLimit::kNone)
    waits.push_back(
        {WaitReason::kStaleness, "waits for the learner to consume the accepted trajectories", ""});
  if (!waits.empty()) return waits;
  if (const auto stalled = run.stall.Stalled(now)) waits.push_back(StallOf(run, *stalled));
  for (const auto& [name, why] : run.sick_replicas)
    waits.push_back({WaitReason::kSickReplica,
                     "runs without replica " + name + " of its model, because " + why,
                     "check that server; it returns once it answers in time"});
  if (!queued && !next) return waits;
  const std::set<JobId>& ready = state_.jobs.ReadyOf(run.id());
  // A round's next group needs the same device model as its queued episodes.
  const bool by_job = !ready.empty() && (!next || IsValidationGroup(next->group));
  if (ready.empty() && !next)
    waits.push_back({WaitReason::kBackOff, "its last jobs failed and will be retried soon", ""});
  else
    AddWorkers(now, &run, by_job ? state_.jobs.Find(*ready.begin()) : nullptr, waits);
  return waits;
}

std::vector<Wait> WaitReasons::WaitsOf(TimePoint now, const Job& job) const {
  std::vector<Wait> waits;
  if (job.state != JobState::kQueued) return waits;
  const RunId id = job.queue->key.run;
  const TrainingRun* run = id == RunId{} ? nullptr : &state_.runs.at(id);
  AddHeld(run, state_.ClaimOf(job), waits);
  if (auto wait = state_.pins.WaitOf(job, state_.runs, state_.workers)) {
    waits.push_back(*std::move(wait));
  } else if (job.episode() != nullptr) {
    if (run->awaits_servers_of) waits.push_back(ForServers(*run));
    AddFleet(*run, waits);
  } else if (std::ranges::none_of(state_.workers.all(), [&](const auto& entry) {
               return eligibility_.KindFor(job.queue->needs(), entry.second).has_value();
             })) {
    const Needs needs = job.queue->needs();
    const bool owned = std::ranges::any_of(state_.workers.all(), [&](const auto& entry) {
      return std::ranges::any_of(
          needs.kinds, [&](DeviceKind kind) { return entry.second.Owns(needs.Wish(kind)); });
    });
    waits.push_back(owned ? kCordoned
                          : UnlessWorkersStart(ForDevice("of kind " + DeviceOf(job), needs.filter,
                                                         "start one", state_.workers),
                                               state_.settings, state_.workers));
  }
  if (job.ready_at > now)
    waits.push_back(
        {WaitReason::kBackOff,
         "will be retried in " + Seconds(job.ready_at - now) + ", after: " + job.problem, ""});
  if (waits.empty()) AddWorkers(now, job.episode() != nullptr ? run : nullptr, &job, waits);
  return waits;
}

bool WaitReasons::HeldBack(TimePoint now, const Job& job) const {
  return !job.promised() && std::ranges::any_of(WaitsOf(now, job), [](const Wait& wait) {
    return wait.reason == WaitReason::kStore || wait.reason == WaitReason::kPaused ||
           wait.reason == WaitReason::kCap || wait.reason == WaitReason::kBusy ||
           wait.reason == WaitReason::kWeightsHeld || wait.reason == WaitReason::kServersInUse;
  });
}

// A run's next group counts although nobody has admitted it: that happens only when a worker asks.
int64_t WaitReasons::Demand(TimePoint now, DeviceKind kind) const {
  const auto goes_to = [&](const Needs& needs) {
    const std::vector<DeviceKind>& kinds = needs.kinds;
    const auto there = std::ranges::find_if(kinds, [&](DeviceKind one) {
      return std::ranges::any_of(state_.workers.all(), [&](const auto& entry) {
        return (needs.policy.empty() || entry.second.Can(needs.policy)) &&
               entry.second.Owns(needs.Wish(one));
      });
    });
    return there != kinds.end() ? *there == kind : std::ranges::find(kinds, kind) != kinds.end();
  };
  const auto more_workers_help = [](const std::vector<Wait>& waits) {
    return std::ranges::all_of(waits, [](const Wait& wait) {
      return wait.reason == WaitReason::kWorker || wait.reason == WaitReason::kDevice ||
             wait.reason == WaitReason::kSilent || wait.reason == WaitReason::kBusy ||
             wait.reason == WaitReason::kWeights || wait.reason == WaitReason::kBackOff ||
             wait.reason == WaitReason::kSickReplica;
    });
  };
  int64_t jobs = 0;
  for (const auto& [key, queue] : state_.jobs.all_queues()) {
    if (queue.jobs == 0) continue;
    const TrainingRun* run = key.kinds.empty() ? &state_.runs.at(key.run) : nullptr;  // of episodes
    if (!goes_to(run ? run->needs() : queue.needs())) continue;
    jobs += queue.leased;
    // More workers would not speed up the episodes that wait for a model server.
    if (run != nullptr && run->room() && state_.workers.HasSamplingCredits())
      jobs -= std::clamp<int64_t>(run->awaiting_reply(), 0, std::max<int64_t>(queue.leased - 1, 0));
    if (!queue.ready.empty() &&
        more_workers_help(WaitsOf(now, *state_.jobs.Find(*queue.ready.begin()))))
      jobs += static_cast<int64_t>(queue.ready.size());
  }
  for (const auto& [id, run] : state_.live) {
    if (!goes_to(run->needs()) || !more_workers_help(WaitsOf(now, *run))) continue;
    if (const auto next = run->NextGroup(kind)) jobs += next->episodes;
  }
  return jobs;
}

}  // namespace warpsmith
