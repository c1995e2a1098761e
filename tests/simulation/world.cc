#include "tests/simulation/world.h"

#include <algorithm>
#include <cstdio>

namespace warpsmith::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr const char* kLearnerHost = "learner";
constexpr uint64_t kMostEvents = 3'000'000;  // a story that long goes in circles
constexpr size_t kStepsAPage = 3;

}  // namespace

World::World(SimulationOptions options)
    : options_(options),
      random_(options.seed),
      network_(clockwork_, random_, options.network),
      disk_(clockwork_, random_),
      invariants_(disk_, settings_),
      alarm_(clockwork_, [this] { ToCoordinator(TimePassed{}); }),
      worker_world_{clockwork_,
                    random_,
                    invariants_,
                    [this](const std::string& host, const WorkerId& id, WorkerMessage message) {
                      network_.Carry(host, [this, id, message = std::move(message)] {
                        ToCoordinator(WorkerSaid{id, message});
                      });
                    },
                    [this](const WeightsAnnouncement& what) { return learner_.Serves(what); },
                    options.evaluation,
                    options.pull,
                    options.mixed_lengths},
      learner_world_{clockwork_,
                     random_,
                     invariants_,
                     redis_,
                     redis_away_,
                     [this](const std::string& peer, LearnerMessage message) {
                       network_.Carry(kLearnerHost, [this, peer, message = std::move(message)] {
                         ToCoordinator(LearnerSaid{peer, message});
                       });
                     },
                     disk_.durable},
      learner_(learner_world_) {
  settings_.heartbeat = milliseconds(500);
  settings_.torpid = milliseconds(1500);
  settings_.lease = settings_.dead = seconds(4);
  settings_.job_deadline = seconds(60);
  settings_.group_deadline = seconds(120);
  if (options_.mixed_lengths) settings_.job_deadline += options_.mixed_lengths->slow_reply;
  settings_.device_model_wait = seconds(5);
  settings_.repeat = seconds(1);
  settings_.weights_grace = seconds(2);
  settings_.retry_cap = seconds(4);
  // With poison about, an ordinary death beside it must not look like its doing.
  settings_.max_failures = options_.poison ? 5 : 3;
  settings_.cordon.window = seconds(20);
  settings_.cordon.first_wait = seconds(2);
  settings_.cordon.longest_wait = seconds(10);
}

SimulationResult World::Play() {
  BootCoordinator();
  const bool small = random_.Chance(0.15);  // fewer lanes than there is to do
  const size_t count = small ? 2 : 2 + random_.Below(5);
  for (size_t i = 0; i < count; ++i) {
    const char* model = options_.seed % 3 == 0 && i % 2 == 0 ? "A100" : kUsualModel;
    workers_.push_back(std::make_unique<SimWorker>(worker_world_, "worker" + std::to_string(i),
                                                   options_.mixed_lengths ? 64
                                                   : small                ? 1
                                                                          : 4 + random_.Below(9),
                                                   model));
    if (i == 0 && options_.a_device_hangs) workers_.back()->Hang();
    workers_.back()->Boot();
  }
  if (random_.Chance(options_.faults.imp)) {
    imp_ = std::make_unique<Imp>(worker_world_, std::string(kImpHost));
    imp_->Boot();
  }
  learner_.Boot();
  PlanSubmissions();
  Watch();
  clockwork_.After(milliseconds(100), [this] { Publish(); });
  const FaultOptions& faults = options_.faults;
  Plan(faults.coordinator_crash, &World::CoordinatorFault);
  Plan(faults.coordinator_freeze, &World::FreezeFault);
  Plan(faults.worker_crash, &World::WorkerFault);
  Plan(faults.device_sick, &World::DeviceFault);
  Plan(faults.learner_crash, &World::LearnerFault);
  Plan(faults.partition, &World::PartitionFault);
  Plan(faults.disk_full, &World::DiskFault);
  Plan(faults.redis_away, &World::RedisAwayFault);
  Plan(faults.redis_wipe, &World::RedisWipeFault);
  if (!options_.mixed_lengths) clockwork_.After(seconds(2), [this] { Operate(); });
  if (!options_.mixed_lengths && options_.seed % 4 == 3) ActAsUsers();
  Plan(faults.drain, &World::DrainFault);
  Plan(faults.cordon, &World::CordonFault);
  Plan(faults.fleet_away, &World::FleetFault);
  clockwork_.After(options_.chaos, [this] { Heal(); });

  const TimePoint end = TimePoint{} + options_.chaos + options_.patience;
  while (invariants_.broken().empty() && !Finished() && clockwork_.now() < end &&
         result_.events < kMostEvents) {
    if (!clockwork_.Next()) break;
    ++result_.events;
  }
  if (invariants_.broken().empty()) CheckLiveness();
  if (invariants_.broken().empty()) invariants_.EveryPartHasAResult();
  if (invariants_.broken().empty()) invariants_.EveryEpisodeIsAsOrdered();
  if (invariants_.broken().empty()) invariants_.EveryBestIsConfirmedOrSaysWhyNot();
  if (invariants_.broken().empty()) invariants_.EveryGroupHasOneDeviceModel();
  if (invariants_.broken().empty()) CheckTraining();
  result_.broken = invariants_.broken();
  result_.unseed = random_.Bits64();
  result_.trajectories = disk_.durable.trajectories.size();
  for (const auto& [job, index] : disk_.durable.quarantined) {
    const auto& list = std::get<EvaluationPlan>(disk_.durable.plans.at(job)).body;
    ++result_.quarantined;
    result_.innocent += list.candidates.at(index) != kPoison;
  }
  result_.simulated_s = std::chrono::duration<double>(clockwork_.now() - TimePoint{}).count();
  return result_;
}

void World::Tell(const std::string& what) {
  if (!options_.verbose) return;
  const auto ms = std::chrono::duration_cast<milliseconds>(clockwork_.now() - TimePoint{}).count();
  std::printf("%8.3f %s\n", static_cast<double>(ms) / 1000, what.c_str());
}

// ---- coordinator

void World::BootCoordinator() {
  Snapshot snapshot = disk_.image.BeginEpoch();
  Tell("coordinator starts, epoch " + std::to_string(snapshot.epoch));
  core_ = std::make_unique<Coordinator>(settings_, std::move(snapshot), clockwork_.now());
  disk_.stored = [this](Stored stored) { ToCoordinator(stored); };
  disk_.health = [this](StoreHealth health) { ToCoordinator(std::move(health)); };
  invariants_.Restarted(*core_, clockwork_.now());
  alarm_.Set(core_->NextDeadline());
  SubmitAgain();
}

void World::CrashCoordinator() {
  core_.reset();
  ++life_;
  frozen_ = false;
  unheard_.clear();
  untold_.clear();
  streams_.clear();
  disk_.Crash();
}

void World::ToCoordinator(Event event) {
  if (core_ == nullptr) return;
  if (frozen_) {
    unheard_.push_back(std::move(event));
    return;
  }
  Step(std::move(event));
}

void World::Thaw() {
  frozen_ = false;
  // Messages first, deadlines after them.
  bool late = false;
  for (Event& event : std::exchange(unheard_, {})) {
    if (std::holds_alternative<TimePassed>(event))
      late = true;
    else
      ToCoordinator(std::move(event));
  }
  if (late) ToCoordinator(TimePassed{});
  if (!untold_.empty()) StepNow();
}

// A busy loop hands its core what has come meanwhile at once.
void World::Step(Event event) {
  untold_.push_back(std::move(event));
  if (untold_.size() == 1 && random_.Chance(0.3)) {
    clockwork_.After(milliseconds(random_.Below(20)), [this] {
      if (core_ != nullptr && !frozen_ && !untold_.empty()) StepNow();
    });
  } else if (untold_.size() == 1 || random_.Chance(0.4)) {
    StepNow();
  }
}

void World::StepNow() {
  invariants_.BeforeStep(*core_, clockwork_.now(), untold_);
  Effects effects = core_->Step(clockwork_.now(), untold_);
  untold_.clear();
  invariants_.AfterStep(*core_, clockwork_.now(), effects);
  for (Effect& effect : effects) std::visit([&](auto& what) { Do(what); }, effect);
  if (core_ != nullptr) alarm_.Set(core_->NextDeadline());
}

void World::Do(SendWorker& effect) {
  for (const auto& worker : workers_) {
    if (!effect.worker.value().starts_with(worker->host() + "-")) continue;
    const bool taken = network_.Carry(worker->host(), [worker = worker.get(), effect] {
      worker->Hear(effect.worker, effect.message);
    });
    const auto* grant = std::get_if<AssignJob>(&effect.message);
    if (taken || grant == nullptr) continue;
    clockwork_.After(
        {}, [this, life = life_, unsent = GrantUnsent{effect.worker, grant->job, grant->fence}] {
          if (life == life_) ToCoordinator(unsent);
        });
  }
  if (imp_ != nullptr && effect.worker.value().starts_with(imp_->host()))
    network_.Carry(imp_->host(), [this, effect] { imp_->Hear(effect.worker, effect.message); });
}

void World::Do(SendLearner& effect) {
  if (!learner_.IsAt(effect.peer)) {
    clockwork_.After({}, [this, life = life_, peer = effect.peer] {
      if (life == life_) ToCoordinator(LearnerGone{peer});
    });
    return;
  }
  network_.Carry(kLearnerHost, [this, effect] { learner_.Hear(effect.peer, effect.message); });
}

void World::Do(AnswerClient& effect) {
  network_.Carry("client",
                 [this, effect] { Answered(effect.client.value(), effect.answer.reply); });
}

void World::Do(QueryStore& effect) {
  AnswerClient answer{effect.client, {effect.call.id, disk_.image.Query(effect)}};
  if (!effect.client.value().empty()) return Do(answer);
  if (chaos_ && random_.Chance(0.1)) answer.answer.reply = RequestFailed{"unavailable", "busy"};
  // Now and then so late that the core has asked again.
  const uint64_t longest_ms = random_.Chance(0.1) ? 3000 : 20;
  clockwork_.After(milliseconds(random_.Below(longest_ms)),
                   [this, life = life_, answer = std::move(answer.answer)] {
                     if (life == life_) ToCoordinator(StoreAnswered{answer});
                   });
}

void World::Do(ReadSteps& effect) {
  StepsPage page = disk_.image.Steps(effect.ask, kStepsAPage);
  if (const auto* worker = std::get_if<WorkerId>(&effect.reader)) {
    SendWorker answer{*worker, std::move(page)};
    Do(answer);
  } else {
    SendLearner answer{std::get<std::string>(effect.reader), std::move(page)};
    Do(answer);
  }
}

void World::Do(ReadArchive& effect) {
  SendWorker answer{effect.worker, ArchiveGiven{effect.job, disk_.image.Archive(effect.query)}};
  Do(answer);
}

void World::Do(LogLine& effect) {
  for (const auto& [key, value] : effect.fields)
    result_.leases_lost += value == "the lease expired without progress";
  result_.handed_back += effect.event == "job_handed_back";
  if (effect.event == "group_not_awaited")
    unawaited_groups_.emplace(effect.fields.at(0).second, effect.fields.at(1).second);
  if (!options_.verbose) return;
  std::string line = effect.event;
  for (const auto& [key, value] : effect.fields) line += " " + key + "=" + value;
  Tell(line);
}

// ---- Redis

void World::Do(OpenStream& effect) {
  Stream& stream = streams_[effect.run];
  if (stream.name != effect.stream) redis_.erase(stream.name);
  stream = {effect.stream, effect.base, effect.end};
}

void World::Do(ExtendStream& effect) {
  const auto stream = streams_.find(effect.run);
  if (stream != streams_.end()) stream->second.end = std::max(stream->second.end, effect.end);
}

void World::Do(TrimStream& effect) {
  const auto stream = streams_.find(effect.run);
  if (stream != streams_.end()) stream->second.base = std::max(stream->second.base, effect.below);
}

void World::Do(CloseStream& effect) {
  const auto stream = streams_.find(effect.run);
  if (stream == streams_.end()) return;
  redis_.erase(stream->second.name);
  streams_.erase(stream);
}

void World::Publish() {
  if (!redis_away_ && core_ != nullptr) {
    for (const auto& [run, stream] : streams_) {
      auto& entries = redis_[stream.name];
      entries.erase(entries.begin(), entries.lower_bound(stream.base));
      uint64_t from = stream.base;
      while (from < stream.end && entries.contains(from)) ++from;
      for (auto& stored : disk_.image.Stream(run, from, stream.end - from)) {
        Trajectory& trajectory = stored.trajectory;
        if (*stored.publish_seq % 4 == 0) {  // as if it were large
          trajectory.left_out = Summarize(trajectory);
          trajectory.steps.clear();
        }
        entries.emplace(*stored.publish_seq, std::move(trajectory));
      }
    }
  }
  clockwork_.After(milliseconds(100), [this] { Publish(); });
}

void World::SetRedis(bool away) {
  redis_away_ = away;
  ToCoordinator(RedisHealth{!away, away ? "away" : ""});
}

// ---- the end

bool World::Finished() const {
  if (chaos_) return false;
  for (const Submission& submission : submissions_)
    if (!submission.run || !disk_.durable.ended_runs.contains(*submission.run)) return false;
  // Also the finalists of a run that was cancelled.
  if (disk_.durable.ended_jobs.size() < disk_.durable.jobs.size()) return false;
  return std::all_of(evaluations_.begin(), evaluations_.end(), [&](const auto& evaluation) {
    return evaluation.job && disk_.durable.ended_jobs.contains(*evaluation.job);
  });
}

void World::CheckLiveness() {
  if (Finished()) return;
  if (result_.events >= kMostEvents) invariants_.Broken("the story goes in circles");
  for (const Submission& submission : submissions_) {
    if (!submission.run) {
      invariants_.Broken("submission " + submission.key + " was never answered");
    } else if (!disk_.durable.ended_runs.contains(*submission.run)) {
      std::string problem = "the coordinator is down";
      if (core_ != nullptr)
        for (const RunStatus& status : core_->Cluster(clockwork_.now()).runs)
          if (status.run == *submission.run)
            problem = std::string(ToString(status.state)) + ", queued " +
                      std::to_string(status.jobs_queued) + ", leased " +
                      std::to_string(status.jobs_leased) + ", accepted " +
                      std::to_string(status.trajectories_accepted) + ", consumed " +
                      std::to_string(status.trajectories_consumed) + ": " + status.problem;
      invariants_.Broken("run " + std::to_string(submission.run->value()) +
                         " does not end though everything has healed: " + problem);
    }
  }
  for (const EvaluationSubmission& evaluation : evaluations_)
    if (!evaluation.job) invariants_.Broken(evaluation.key + " was never answered");
  for (const JobId job : disk_.durable.jobs)
    if (!disk_.durable.ended_jobs.contains(job))
      invariants_.Broken("job " + std::to_string(job.value()) +
                         " does not end though everything has healed");
}

SimulationResult Simulate(const SimulationOptions& options) { return World(options).Play(); }

}  // namespace warpsmith::sim
