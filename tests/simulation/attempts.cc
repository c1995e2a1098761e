#include "tests/simulation/attempts.h"

#include <algorithm>
#include <utility>

namespace warpsmith::sim {
namespace {

// Jobs that others are given while a run that could be served has none: whatever its class, each
// 16th is for who has least.
constexpr int kManyTurns = 200;

std::string NameOf(JobId job) { return "job " + std::to_string(job.value()) + ": "; }

std::string Field(const LogLine& line, const std::string& key) {
  for (const auto& [name, value] : line.fields)
    if (name == key) return value;
  return "0";
}

// Simulated workers have one device, and differ in its architecture.
bool WillDo(const Worker& worker, const Claim& claim) {
  const std::string& needed = claim.needs.architecture;
  return needed.empty() || worker.offer.devices.at(0).architecture == needed;
}

}  // namespace

void Attempts::Restarted(const Coordinator& core, TimePoint now) {
  stories_.clear();
  heard_.clear();
  leaving_.clear();
  unreachable_.clear();
  deserted_.reset();
  outranking_.clear();
  const auto add = [&](RunId run) {
    for (const JobId id : core.jobs().OfRun(run)) {
      const Job& job = *core.jobs().Find(id);
      Story& story = stories_[id];
      story.is_episode = job.episode() != nullptr;
      story.attempt = job.attempt;
      story.failures = job.failures;
      story.moved = now;
    }
  };
  add(RunId{});
  for (const auto& [id, run] : core.runs()) add(id);
}

void Attempts::BeforeStep(const Coordinator& core, TimePoint now,
                          const std::vector<Event>& events) {
  time_passed_ = false;
  comes_back_.clear();
  for (auto& [id, story] : stories_) story.progressed_just_now = false;
  std::set<WorkerId> known;
  for (const auto& [id, worker] : core.workers().all()) known.insert(id);
  for (const Event& event : events) {
    time_passed_ |= std::holds_alternative<TimePassed>(event);
    // An episode that waited for its run to go on is waited for anew.
    if (const auto* asked = std::get_if<ClientAsked>(&event); asked != nullptr && deserted_)
      if (std::holds_alternative<PauseRun>(asked->call.request)) deserted_ = now;
    if (const auto* unsent = std::get_if<GrantUnsent>(&event); unsent && events.size() == 1)
      if (const Lease* lease = core.leases().Find(unsent->job);
          lease && lease->fence == unsent->fence)
        unreachable_.insert(unsent->worker);
    const auto* said = std::get_if<WorkerSaid>(&event);
    if (said == nullptr) continue;
    heard_[said->worker] = now;
    unreachable_.erase(said->worker);
    const auto* offer = std::get_if<RegisterWorker>(&said->message);
    if (offer != nullptr) known.insert(said->worker);
    if (std::holds_alternative<Leaving>(said->message) && known.contains(said->worker))
      leaving_.insert(said->worker);
    if (offer == nullptr || events.size() > 1) continue;
    for (const HeldLease& held : offer->held) {
      const Lease* lease = core.leases().Find(held.job);
      if (lease != nullptr && !lease->confirmed() && lease->fence.attempt == held.fence.attempt &&
          core.jobs().Find(held.job)->holder == said->worker)
        comes_back_[held.job] = said->worker;
    }
  }
}

void Attempts::AfterStep(const Coordinator& core, TimePoint now, const Leases& before,
                         const Effects& effects) {
  std::vector<JobChanged> changes;
  std::set<std::pair<WorkerId, JobId>> told;  // to stop
  for (const Effect& effect : effects) {
    if (const auto* store = std::get_if<StoreRecords>(&effect))
      for (const Record& record : store->records) {
        Learn(now, record);
        if (const auto* change = std::get_if<JobChanged>(&record)) changes.push_back(*change);
      }
    if (const auto* send = std::get_if<SendWorker>(&effect))
      if (const auto* cancel = std::get_if<CancelJob>(&send->message))
        told.insert({send->worker, cancel->job});
  }
  for (const Effect& effect : effects)
    if (const auto* line = std::get_if<LogLine>(&effect); line && line->event == "attempt_failed")
      Failed(core, now, before, *line);
  for (const JobChanged& change : changes) {
    if (change.state == JobState::kLeased) Granted(core, now, change);
    if (change.state == JobState::kCancelled)
      if (const auto lease = before.find(change.job);
          lease != before.end() && core.workers().all().contains(lease->second.worker))
        check_(told.contains({lease->second.worker, change.job}),
               NameOf(change.job) + "who works on what is cancelled is told so");
    if (change.state == JobState::kFinished || change.state == JobState::kCancelled)
      Ended(now, change);
  }
  for (const auto& [job, worker] : comes_back_) {
    const Lease* lease = core.leases().Find(job);
    check_(lease != nullptr && lease->worker == worker,
           NameOf(job) + "its worker comes back after a restart, and goes on with it");
  }
  if (time_passed_) CheckSilence(core, now);
  if (time_passed_) NoteMissingModels(core, now);
  std::erase_if(leaving_, [&](const WorkerId& id) { return !core.workers().all().contains(id); });
}

void Attempts::Learn(TimePoint now, const Record& record) {
  if (const auto* added = std::get_if<JobAdded>(&record)) {
    Story& story = stories_[added->job];
    story.is_episode = std::holds_alternative<EpisodePlan>(added->plan);
    story.moved = now;
  }
  const auto progress = [&](JobId job) {
    Story& story = stories_[job];
    story.progressed = story.progressed_just_now = true;
    story.moved = now;
  };
  if (const auto* steps = std::get_if<StepsAccepted>(&record)) progress(steps->job);
  if (const auto* result = std::get_if<EvaluationAccepted>(&record)) {
    progress(result->job);
    uint32_t& failures = stories_[result->job].failures;
    failures = std::min(failures, kSuspectFailures);
  }
}

void Attempts::Failed(const Coordinator& core, TimePoint now, const Leases& before,
                      const LogLine& line) {
  const JobId id(std::stoull(Field(line, "job")));
  const auto said = static_cast<uint32_t>(std::stoul(Field(line, "failures")));
  const auto lease = before.find(id);
  Story& story = stories_[id];
  if (lease == before.end() || !lease->second.confirmed()) {  // adopted just now
    story.failures = said;
    return;
  }
  const Job* job = core.jobs().Find(id);
  // Of a list under suspicion one candidate is judged at a time, and what one brings clears no
  // other.
  const bool one_by_one = job != nullptr && job->judged.size() > 1 && job->suspect();
  story.failures = !story.progressed ? story.failures + 1 : one_by_one ? kSuspectFailures : 0;
  // A late result of a list may have come before or after its attempt failed.
  if (!story.is_episode && story.progressed_just_now) story.failures = said;
  check_(said == story.failures,
         NameOf(id) + "an attempt counts as a failure where it brought nothing, and only there");
  story.failed_by.insert(lease->second.worker);
  const bool quarantine = !story.is_episode && job != nullptr && job->failures < story.failures;
  check_(story.failures < settings_.max_failures || job == nullptr || job->ended() || quarantine,
         NameOf(id) + "it is given up after as many attempts in a row that brought nothing");
  if (quarantine) {  // the next candidate's turn, at once
    story.failures = job->failures;
    story.not_before = now;
    return;
  }
  Duration wait{};
  for (uint32_t i = 0; i < story.failures; ++i)
    wait = i == 0 ? settings_.retry_base : std::min(2 * wait, settings_.retry_cap);
  story.not_before = now + wait;
}

void Attempts::Ended(TimePoint now, const JobChanged& job) {
  const Story& story = stories_[job.job];
  const bool stranded = std::ranges::any_of(first_missing_, [&](const auto& entry) {
    const auto& [model, since] = entry;
    return job.problem.find("no device of model " + model) != std::string::npos &&
           now - since >= settings_.device_model_wait;
  });
  check_(job.masked_evaluations == 0 || stranded || story.failures >= settings_.max_failures ||
             now - story.moved >= settings_.group_deadline,
         NameOf(job.job) + "nothing is given up before its last attempt or its deadline");
  stories_.erase(job.job);
}

void Attempts::Granted(const Coordinator& core, TimePoint now, const JobChanged& change) {
  Story& story = stories_[change.job];
  if (change.attempt <= story.attempt) {  // the same attempt goes on
    story.not_before = {};
    return;
  }
  story.attempt = change.attempt;
  story.progressed = false;
  const Job* job = core.jobs().Find(change.job);
  const Lease* lease = core.leases().Find(change.job);
  if (job == nullptr || lease == nullptr) return;
  const std::string name = NameOf(change.job) + "given to " + lease->worker.value() + ": ";
  const Worker& worker = core.workers().all().at(lease->worker);
  check_(now >= story.not_before, name + "a retry waits, longer each time");
  check_(now - HeardOf(worker.id) < settings_.torpid,
         name + "a worker that is silent for a while gets no new work");
  check_(!unreachable_.contains(worker.id),
         name + "a worker that a grant did not reach gets no other until it is heard");
  check_(!leaving_.contains(worker.id), name + "a worker that leaves gets no new work");
  check_(core.leases().Count(worker.id, lease->credit) <= worker.credits(lease->credit),
         name + "no worker holds more than it wants");
  const Claim claim = core.ClaimOf(*job);
  check_(WillDo(worker, claim), name + "its device is none of those that it needs");
  if (story.failed_by.contains(worker.id))
    for (const auto& [id, other] : core.workers().all())
      check_(story.failed_by.contains(id) || !Able(other, now) || !WillDo(other, claim) ||
                 other.DeviceModel(0) != job->model,
             name + "it has failed that job, and " + id.value() + " has not");
  if (lease->credit == Credit::kCommon) {
    CheckClassOrder(core, worker.id, claim);
    return CheckFairness(core, worker.id, *job);
  }
  check_(job->evaluation() != nullptr && permissions_.ClassOf(claim) == Priority::kHigh,
         name + "urgent credits are for evaluation jobs of high priority, after the tenant's cap");
}

bool Attempts::Waits(const Coordinator& core, const TrainingRun& run, const WorkerId& worker) {
  // Runs that learn may have to wait for weights.
  if (run.learns() || run.state() != RunState::kRunning || run.paused() ||
      !WillDo(core.workers().all().at(worker), run.claim()) || core.jobs().LeasedOf(run.id()) > 0 ||
      core.shares().AtCap(TenantOf(run.claim())))
    return false;
  const auto& ready = core.jobs().ReadyOf(run.id());
  if (ready.empty()) return run.NextGroup(DeviceKind::kSimulated).has_value();
  return std::ranges::any_of(ready, [&](JobId id) {
    const Job& job = *core.jobs().Find(id);
    return !job.avoid.contains(worker) &&
           job.model == core.workers().all().at(worker).DeviceModel(0);
  });
}

void Attempts::CheckFairness(const Coordinator& core, const WorkerId& worker, const Job& job) {
  for (const auto& [id, run] : core.runs()) {
    if ((job.episode() && job.episode()->id.run == id) || !Waits(core, run, worker)) {
      passed_over_.erase(id);
      continue;
    }
    check_(++passed_over_[id] < kManyTurns,
           "run " + std::to_string(id.value()) + " has nothing, and others are served for ever");
  }
}

// Every 16th assignment ignores the classes, but two in a row never do. A tenant with a guaranteed
// minimum may precede a higher class.
void Attempts::CheckClassOrder(const Coordinator& core, const WorkerId& worker,
                               const Claim& claim) {
  const std::set<RunId> before = std::exchange(outranking_, {});
  if (core.shares().QuotaOf(TenantOf(claim)).minimum > 0) return;
  const int served = LevelOfPriority(permissions_.ClassOf(claim));
  for (const auto& [id, run] : core.runs()) {
    if (LevelOfPriority(permissions_.ClassOf(run.claim())) <= served || !Waits(core, run, worker))
      continue;
    outranking_.insert(id);
    check_(!before.contains(id), "run " + std::to_string(id.value()) +
                                     " waits for work of a lower class, after the tenants' caps");
  }
}

void Attempts::CheckSilence(const Coordinator& core, TimePoint now) {
  for (const auto& [id, worker] : core.workers().all())
    check_(now - HeardOf(id) < settings_.dead, id.value() + " is silent and not given up");
  // Who only waits for his turn is waited for. Without any worker that is nobody.
  if (!core.workers().all().empty()) deserted_.reset();
  if (core.workers().all().empty() && !deserted_) deserted_ = now;
  for (const auto& [id, story] : stories_)
    check_(!story.is_episode || !deserted_ || now - *deserted_ < settings_.group_deadline,
           NameOf(id) + "an episode without a step for so long is given up");
}

void Attempts::NoteMissingModels(const Coordinator& core, TimePoint now) {
  for (const auto& [id, worker] : core.workers().all()) models_.insert(worker.DeviceModel(0));
  for (const std::string& model : models_)
    if (std::ranges::none_of(core.workers().all(), [&](const auto& entry) {
          return entry.second.Has({.kind = DeviceKind::kSimulated, .model = model});
        }))
      first_missing_.try_emplace(model, now);
}

bool Attempts::Able(const Worker& worker, TimePoint now) const {
  return !worker.leaving && !worker.unreachable && !leaving_.contains(worker.id) &&
         now - HeardOf(worker.id) < settings_.torpid &&
         worker.Has({.kind = DeviceKind::kSimulated});  // not cordoned
}

TimePoint Attempts::HeardOf(const WorkerId& worker) const {
  const auto heard = heard_.find(worker);
  return heard == heard_.end() ? TimePoint{} : heard->second;
}

}  // namespace warpsmith::sim
