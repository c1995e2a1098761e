#include <algorithm>
#include <utility>

#include "common/model/known.h"
#include "common/model/policy_kind.h"
#include "worker/core/worker_core_impl.h"

namespace warpsmith {
namespace {

constexpr long kPagesAtOnce = 4;  // of steps or archives that only the coordinator has

PolicyVersion OldestAllowed(const EpisodeJob& job) {
  const PolicyVersion& newest = job.min_version;
  return {newest.incarnation, newest.step - std::min<uint64_t>(newest.step, job.slack_steps)};
}

}  // namespace

void WorkerCore::Impl::On(PolicyReplied event) {
  wall_clock_ms = event.wall_clock_ms;
  std::visit([&](auto& reply) { Replied(std::move(reply)); }, event.message);
}

// ---- episodes

void WorkerCore::Impl::Add(WorkerJob& job, EpisodeWork& work, Steps steps) {
  for (auto& step : steps) {
    const bool its_own = std::holds_alternative<Generation>(step);
    const bool in_step = work.open && work.told == work.log.end();
    if (in_step && its_own) ++work.told;
    if (in_step && !its_own) Tell(job, work, {step});
    work.log.Add(std::move(step));
  }
  Moved(job);
  job.deadline = now + job.longest;
  switch (work.episode.state()) {
    case Episode::State::kJudging: job.ready.push_back(0); break;
    case Episode::State::kEnded:
      work.log.End(wall_clock_ms);
      Close(job);
      break;
    case Episode::State::kResuming:
    case Episode::State::kPolicysTurn:
    case Episode::State::kMoving: break;
  }
}

void WorkerCore::Impl::Tell(WorkerJob& job, EpisodeWork& work, Steps steps) {
  work.told += static_cast<uint32_t>(steps.size());
  TellSteps message{job.id.value(), {}};
  size_t bytes = 0;
  for (auto& step : steps) {
    bytes += BytesOf(step);
    if (!message.steps.empty() && bytes > kMaxStepBytes) {
      Ask(std::exchange(message, {job.id.value(), {}}));
      bytes = BytesOf(step);
    }
    message.steps.push_back(std::move(step));
  }
  Ask(std::move(message));
}

void WorkerCore::Impl::Close(WorkerJob& job) {
  desk.Forget(job.id);
  EpisodeWork* work = job.episode();
  if (!work || !work->open) return;
  work->open = false;
  Ask(CloseEpisode{job.id.value()});
}

void WorkerCore::Impl::AskStore(EpisodeWork& work, WorkerMessage request) {
  if (now < work.ask_again || !link.registered()) return;
  const auto pages = std::count_if(jobs.begin(), jobs.end(), [&](const auto& item) {
    const EpisodeWork* other = item.second.episode();
    return other != nullptr && other->ask_again > now;
  });
  if (pages >= kPagesAtOnce) return;
  Send(std::move(request));
  work.ask_again = now + options.resend_after;
}

bool WorkerCore::Impl::CatchUp(WorkerJob& job, EpisodeWork& work) {
  if (!work.archive && ArchiveSizeOf(work.job.policy) > 0) {
    AskStore(work, AskArchive{job.id});
    return false;
  }
  if (!work.open) {
    if (tasks_of_policy.insert(job.task->number).second)
      Ask(GiveTask{job.task->number, job.task->task});
    Ask(OpenEpisode{job.id.value(), work.job.id.run, work.job.policy, job.task->number,
                    options.devices[static_cast<size_t>(job.device_index)],
                    work.archive.value_or(std::vector<ArchivedKernel>())});
    work.open = true;
    work.told = 0;
    work.ask_again = now;
  }
  if (work.told < work.log.first()) {  // only the coordinator has these
    AskStore(work, AskSteps{work.job.id, work.told});
    return false;
  }
  Steps steps;
  for (uint32_t place = work.told; place < work.log.end(); ++place)
    steps.push_back(work.log.at(place));
  if (!steps.empty()) Tell(job, work, std::move(steps));
  return true;
}

void WorkerCore::Impl::On(ArchiveGiven given) {
  WorkerJob* job = Find(given.job);
  EpisodeWork* work = job != nullptr ? job->episode() : nullptr;
  if (work == nullptr || work->archive) return;
  if (const Status known = CheckKnown(given.kernels); !known)
    return FailJob(given.job, InfrastructureKind::kInternal, known.error().message);
  work->archive = std::move(given.kernels);
  work->ask_again = now;
  Moved(*job);
}

void WorkerCore::Impl::On(StepsPage page) {
  const auto found = std::find_if(jobs.begin(), jobs.end(), [&](const auto& item) {
    const EpisodeWork* work = item.second.episode();
    return work != nullptr && work->job.id == page.id;
  });
  if (found == jobs.end()) return;
  WorkerJob& job = *Find(found->first);
  EpisodeWork& work = *job.episode();
  if (!work.open || page.first != work.told || work.told >= work.log.first()) return;  // late
  if (const Status known = CheckKnown(page.steps); !known)
    return FailJob(job.id, InfrastructureKind::kInternal, known.error().message);
  page.steps.resize(std::min<size_t>(page.steps.size(), work.log.first() - work.told));
  if (page.steps.empty()) return;
  work.ask_again = now;  // for the next page, if there is one
  const bool all = work.told + page.steps.size() == work.log.first();
  if (!all || work.episode.state() != Episode::State::kResuming) {
    Tell(job, work, std::move(page.steps));
    return Moved(job);
  }
  Steps made = work.episode.Resume(page.steps.back());
  Tell(job, work, std::move(page.steps));
  Add(job, work, std::move(made));
}

void WorkerCore::Impl::Replied(Move move) {
  const auto asked = desk.TakeMove(move.id);
  WorkerJob* job = asked ? Find(*asked) : nullptr;
  if (!job) return;
  EpisodeWork& work = *job->episode();
  if (move.weights_held)
    return GiveAway(job->id, {.detail = std::move(move.problem), .weights_held = true});
  if (!move.problem.empty())
    return FailJob(job->id, InfrastructureKind::kInternal, "the policy cannot act: " + move.problem,
                   true);
  if (OldestVersion(move.generation) < OldestAllowed(work.job)) {
    // The child has forgotten the run's weights: they are loaded again before it is asked again.
    weights.Unloaded(work.job.id.run);
    TouchAll();
    work.episode.AskedInVain();
    Close(*job);  // it is told the whole story again
    if (++job->policy_failures >= options.policy_failures)
      FailJob(job->id, InfrastructureKind::kInternal,
              "the policy acts with weights older than asked");
    return;
  }
  job->policy_failures = 0;
  Add(*job, work, work.episode.Moved(std::move(move.generation)));
}

void WorkerCore::Impl::PollPolicy() {
  for (const JobId id : agenda.touched())
    if (const WorkerJob& job = jobs.at(id); job.episode() && job.task) for_policy.insert(id);
  if (SpoolFull() || Draining()) return;
  std::vector<WorkerJob*> ready, suspects;
  for (auto next = for_policy.begin(); next != for_policy.end();) {
    WorkerJob& job = jobs.at(*next++);
    EpisodeWork* work = job.episode();
    const bool suspect = job.policy_failures + 1 >= options.policy_failures;
    const Episode::State state = work->episode.state();
    if (suspect && state == Episode::State::kMoving) return;  // alone with the policy
    const bool its_turn = state == Episode::State::kPolicysTurn &&
                          weights.loaded(work->job.id.run) >= work->job.min_version;
    if (its_turn || state == Episode::State::kResuming)
      (suspect ? suspects : ready).push_back(&job);
    else if (state != Episode::State::kPolicysTurn)
      for_policy.erase(job.id);
  }
  if (!suspects.empty()) {
    if (!desk.idle()) return;
    ready = {suspects.front()};
  }
  for (WorkerJob* job : ready) {
    agenda.Touch(job->id);
    EpisodeWork& work = *job->episode();
    if (!CatchUp(*job, work) || work.episode.state() != Episode::State::kPolicysTurn) continue;
    AskMove question{++last_id, job->id.value(), work.episode.MoveSeed(),
                     work.episode.turns_left()};
    if (const uint32_t turn = work.episode.done().evaluations; turn < work.job.demonstration.size())
      question.demonstration = work.job.demonstration[turn];
    question.oldest_version = OldestAllowed(work.job);
    work.episode.Asked();
    desk.MoveAsked(now, question.id, job->id);
    Ask(question);
  }
}

// ---- weights

void WorkerCore::Impl::Replied(const WeightsLoaded& reply) {
  const auto asked = desk.TakeLoad(reply.id);
  if (!asked) return;
  const LoadWeights& load = *asked;
  if (!reply.problem.empty()) {
    SayWeights("weights_not_loaded", load.run, load.version, reply.problem);
    if (weights.LoadFailed(now, load, reply.problem)) Refuse(load);
    return;
  }
  weights.Loaded(load.run, load.version);
  SayWeights("weights_in_use", load.run, load.version);
  Send(WeightsInUse{load.run, weights.loaded(load.run)});
}

void WorkerCore::Impl::On(const PolicyLost& event) {
  ++policy_life;
  weights.Unloaded();
  TouchAll();
  tasks_of_policy.clear();
  const auto load = desk.TakeLostLoad();
  std::vector<JobId> with_it = desk.TakeLostMoves();
  for (auto& [id, job] : jobs) {
    EpisodeWork* work = job.episode();
    if (!work) continue;
    if (work->open && work->episode.state() == Episode::State::kResuming) with_it.push_back(id);
    work->open = false;  // it is told the whole story again
  }
  const std::string why = "the policy process died: " + event.why;
  if (load && weights.LoadDied(*load, why)) Refuse(*load);
  const bool alone = with_it.size() + (load ? 1 : 0) == 1;
  for (JobId id : with_it) {
    WorkerJob& job = *Find(id);
    Episode& episode = job.episode()->episode;
    if (episode.state() == Episode::State::kMoving) episode.AskedInVain();
    if (++job.policy_failures >= options.policy_failures && alone)
      FailJob(id, InfrastructureKind::kInternal, why);
  }
}

void WorkerCore::Impl::Refuse(const LoadWeights& load) {
  SayWeights("weights_refused", load.run, load.version);
  SendRefused(load.run);
  TouchAll();  // some may be hopeless now
}

void WorkerCore::Impl::SendRefused(RunId run) {
  for (WeightsRefused& refused : weights.Refused()) {
    if (refused.run == run) Send(std::move(refused));
  }
}

void WorkerCore::Impl::On(const WeightsAnnouncement& announcement) {
  bool in_use_already = weights.Announce(announcement);
  if (weights.Refuses(announcement.run, announcement.version)) {
    return SendRefused(announcement.run);  // what was said before may be lost
  }
  if (!in_use_already) return;
  for (const WeightsInUse& in_use : weights.InUse()) {
    if (in_use.run == announcement.run) Send(in_use);
  }
}

void WorkerCore::Impl::On(const WeightsComing&) {
  for (const JobId id : under_way) {
    const EpisodeWork* work = jobs.at(id).episode();
    if (work && weights.WaitsForPull(work->job.id.run, work->job.min_version)) Moved(*Find(id));
  }
}

void WorkerCore::Impl::On(const WeightsPulled& event) {
  if (weights.Pulled(event.run, event.version, event.path)) {
    Send(WeightsInUse{event.run, event.version});
  }
}

void WorkerCore::Impl::On(const WeightsPullFailed& event) {
  SayWeights("weights_pull_failed", event.run, event.version, event.why);
  weights.PullFailed(now, event.run);
}

void WorkerCore::Impl::PollLoad() {
  if (desk.loading()) return;
  std::optional<LoadWeights> load = weights.NextLoad();
  if (!load) return;
  load->id = ++last_id;
  desk.LoadAsked(now, *load);
  Ask(*std::move(load));
}

}  // namespace warpsmith
