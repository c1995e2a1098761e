#include "tests/simulation/sim_learner.h"

#include <algorithm>
#include <iterator>

namespace warpsmith::sim {

using std::chrono::milliseconds;

namespace {

constexpr Duration kTurn = milliseconds(100);
constexpr Duration kRepeat = std::chrono::seconds(1);

std::vector<CheckpointDurable> Repeats(const SimLearner::RunDisk& disk) {
  std::vector<CheckpointDurable> journal;
  for (const auto& [version, step] : disk.versions)
    if (!step.acknowledged) journal.push_back(step.report);
  return StepsAfter(disk.newest, std::move(journal));
}

}  // namespace

void SimLearner::Boot() {
  up_ = true;
  peer_ = "learner-" + std::to_string(++life_);
  registered_ = false;
  incarnation_ = 0;
  register_at_ = heartbeat_at_ = {};
  open_.clear();
  Turn();
}

void SimLearner::Crash(bool lose_newest_checkpoints) {
  up_ = false;
  ++life_;
  open_.clear();
  if (!lose_newest_checkpoints) return;
  for (auto& [id, disk] : disk_) {
    // The end of a run has been told by its last checkpoint; what comes after is no training.
    if (disk.said_trained) continue;
    auto before = disk.versions.find(disk.newest);
    do {
      before = disk.versions.find(before->second.report.parent);
    } while (before != disk.versions.end() && !before->second.saved);
    if (before == disk.versions.end()) continue;
    disk.newest = before->first;
    disk.published = {};
    disk.lost_steps = true;
    disk.versions.erase(std::next(before), disk.versions.end());
  }
}

void SimLearner::Haunt() {
  for (const auto& [id, run] : open_) {
    const PolicyVersion version{incarnation_, run.line.current().step + 1};
    const TrainingWatermark watermark = run.batches->watermark();
    const uint64_t place = watermark.below;
    const std::vector<LearnerMessage> words = {
        WeightsAnnouncement{id, version, peer_, 100, 10, "hash"},
        CheckpointDurable{
            id, version, run.line.current(), {{place, Fate::kTrained}}, {place + 1, {}}, {}},
        RunTrained{id, version}, TrajectoriesTaken{id, {place + 1, {}}}, Heartbeat{}};
    for (uint64_t i = 1; i <= 40; ++i)
      world_.clockwork.After(i * milliseconds(300), [this, peer = peer_, word = words[i % 5]] {
        if (world_.durable.IsReplaced(peer)) world_.send(peer, word);
      });
  }
}

void SimLearner::Turn() {
  if (!up_) return;
  const TimePoint now = world_.clockwork.now();
  if (!registered_) {
    if (now >= register_at_) Register();
  } else {
    if (now >= heartbeat_at_) {
      Say(Heartbeat{});
      heartbeat_at_ = now + milliseconds(250);
    }
    for (auto& [id, run] : open_) Work(id, run);
  }
  world_.clockwork.After(kTurn, [this, life = life_] {
    if (life == life_) Turn();
  });
}

void SimLearner::Register() {
  RegisterLearner message;
  message.name = peer_;
  for (const auto& [id, disk] : disk_) {
    const CheckpointDurable& saved = disk.versions.at(disk.newest).report;
    const auto repeats = Repeats(disk);
    const CheckpointDurable& last = repeats.empty() ? saved : repeats.back();
    message.runs.push_back({id, saved.watermark, last.version, last.watermark});
  }
  Say(message);
  register_at_ = world_.clockwork.now() + kRepeat;
}

void SimLearner::Hear(const std::string& to, CoordinatorToLearner message) {
  if (!up_ || to != peer_) return;
  std::visit([&](const auto& what) { On(what); }, message);
}

void SimLearner::On(const WelcomeLearner& message) {
  registered_ = true;
  incarnation_ = message.incarnation;
  for (auto& [id, run] : open_) run.say = {};
}

void SimLearner::On(const Refused&) {
  // Its supervisor starts it again.
  Crash(false);
  world_.clockwork.After(kRepeat, [this] {
    if (!up_) Boot();
  });
}

void SimLearner::On(const TrainRun& message) {
  if (!registered_) return;
  const auto known = open_.find(message.run);
  if (known != open_.end() && known->second.order == message) {
    known->second.say = {};
    return;
  }
  RunDisk& disk = disk_[message.run];
  if (disk.versions.empty()) {
    disk.newest = {incarnation_, 0};
    disk.versions[disk.newest] = {
        .report = {.version = disk.newest}, .saved = true, .acknowledged = true};
  }
  const Version& saved = disk.versions.at(disk.newest);
  Open run;
  run.order = message;
  run.gate = ValidationGate(message.spec);
  run.line = TrainedLine(disk.newest, saved.ancestors);
  run.batches = std::make_unique<Batches>(message.spec.algorithm, saved.report.watermark);
  run.weights = saved.weights;
  std::ranges::move(Repeats(disk), std::back_inserter(run.repeats));
  for (const auto& [version, step] : disk.versions)
    if (!step.acknowledged && run.line.Contains(version)) run.reports[version] = step.report;
  open_[message.run] = std::move(run);
}

void SimLearner::TakeOver(RunId id, Open& run) {
  RunDisk& disk = disk_.at(id);
  const PolicyVersion parent = run.line.current();
  run.line.Advance({incarnation_, parent.step});
  disk.newest = run.line.current();
  // It consumed nothing, so there is nothing to tell of it.
  disk.versions[disk.newest] = {{id, disk.newest, parent, {}, run.batches->watermark(), {}},
                                run.line.ancestors(),
                                run.weights,
                                true,
                                true};
  run.say = {};
  if (!run.line.Contains(disk.published))
    world_.invariants.Broken("a kill removed the published version " + ToString(disk.published) +
                             " from the lineage");
}

void SimLearner::On(const CloseRun& message) {
  const auto run = open_.find(message.run);
  if (run == open_.end()) return;
  run->second.end = message.end_seq;
  run->second.batches->Close(message.end_seq);
}

void SimLearner::On(const OpenGroups& message) {
  const auto run = open_.find(message.run);
  if (run != open_.end()) run->second.batches->SetOpenGroups(message);
}

void SimLearner::On(const AckCheckpoint& message) {
  const auto disk = disk_.find(message.run);
  if (disk == disk_.end()) return;
  const auto step = disk->second.versions.find(message.version);
  if (step != disk->second.versions.end()) step->second.acknowledged = true;
  if (const auto run = open_.find(message.run); run != open_.end())
    run->second.reports.erase(message.version);
}

std::optional<Batch> SimLearner::Cut(Open& run) const {
  if (!run.repeats.empty()) return run.batches->CutAgain(run.repeats.front().consumed);
  auto batch = run.batches->Cut(run.line);
  if (!batch && run.end && run.batches->HasAllBelow(*run.end))
    batch = run.batches->CutRest(run.line);
  return batch;
}

void SimLearner::Work(RunId id, Open& run) {
  const auto stream = world_.streams.find(run.order.stream);
  if (!world_.redis_away && stream != world_.streams.end())
    for (const auto& [seq, trajectory] : stream->second) run.batches->Add(seq, trajectory);

  const bool repeats = !run.repeats.empty();
  const bool inherited = run.line.current().incarnation != incarnation_;
  if (inherited && !repeats && run.unsaved.empty()) return TakeOver(id, run);
  const bool holds = !repeats && (inherited || run.AwaitsValidation() || run.drained());
  const uint64_t step = run.line.current().step, saved = disk_.at(id).newest.step;
  if (!run.writing && !run.unsaved.empty() &&
      (holds || CheckpointIsDue(run.order.spec.algorithm, saved, step)))
    Save(id, run);

  if (!run.training && !holds) {
    if (auto batch = Cut(run)) {
      run.training = true;
      const PolicyVersion parent = run.line.current();
      run.next = {id,
                  {parent.incarnation, step + 1},
                  parent,
                  std::move(batch->consumed),
                  run.batches->watermark(),
                  {.discards = std::move(batch->discards)}};
      run.batch = std::move(batch->trajectories);
      run.fetch.emplace(run.batch, kRepeat);
    }
  }
  if (run.fetch) {
    for (const AskSteps& ask : run.fetch->Due(world_.clockwork.now())) Say(ask);
    if (run.fetch->complete()) Train(id, run);
  }
  if (!inherited) SayWhatIsDue(id, run);
}

void SimLearner::SayWhatIsDue(RunId id, Open& run) {
  const TimePoint now = world_.clockwork.now();
  if (now < run.say) return;
  run.say = now + kRepeat;
  RunDisk& disk = disk_.at(id);
  disk.published = run.line.current();
  Say(WeightsAnnouncement{id, disk.published, peer_, 100, 10, "hash"});
  if (!run.unsaved.empty())
    Say(TrajectoriesTaken{.run = id,
                          .watermark = disk.versions.at(disk.published).report.watermark,
                          .version = disk.published});
  for (const auto& [version, report] : run.reports) {
    if (version > disk.newest)
      world_.invariants.Broken("step " + ToString(version) +
                               " is reported before a checkpoint holds it");
    Say(report);
  }
  if (!run.unsaved.empty()) return;
  if (run.AwaitsValidation()) {
    Say(ValidateWeights{id, run.line.current(), disk.best_round});
  } else if (run.drained()) {
    disk.said_trained = true;
    Say(RunTrained{id, run.line.current()});
  }
}

void SimLearner::On(const StepsPage& message) {
  const auto run = open_.find(message.id.run);
  if (run != open_.end() && run->second.fetch) run->second.fetch->Take(message);
}

void SimLearner::On(const WeightsValidated& message) {
  const auto found = open_.find(message.run);
  if (found == open_.end()) return;
  Open& run = found->second;
  if (!run.AwaitsValidation() || message.version != run.line.current()) return;
  if (message.best) disk_.at(message.run).best_round = message.round;
  run.gate.Pass(message.version);
}

void SimLearner::Train(RunId id, Open& run) {
  run.fetch.reset();
  for (const Trajectory& trajectory : run.batch) world_.invariants.Trained(trajectory);
  Later(id, 800, [this, id](Open& later) { Record(id, later); });
}

void SimLearner::Record(RunId id, Open& run) {
  for (const Trajectory& trajectory : run.batch)
    run.weights = MixSeed({run.weights, trajectory.id.group.value(), trajectory.id.episode});
  Version& step = disk_.at(id).versions[run.next.version];
  if (!run.repeats.empty()) {
    run.repeats.pop_front();
    if (step.weights != run.weights)
      world_.invariants.Broken("the repeated step " + ToString(run.next.version) +
                               " gives other weights than those that were published");
  }
  step = {run.next, run.line.ancestors(), run.weights};
  run.line.Advance(run.next.version);
  run.unsaved.Add(std::move(run.next));
  run.training = false;
  run.say = {};
}

void SimLearner::Save(RunId id, Open& run) {
  run.writing = true;
  Later(id, 1200, [this, id, version = run.line.current()](Open& later) {
    RunDisk& disk = disk_.at(id);
    disk.versions.at(version).saved = true;
    disk.newest = version;
    for (CheckpointDurable& report : later.unsaved.Release(version))
      later.reports[report.version] = std::move(report);
    later.writing = false;
    later.say = {};
  });
}

void SimLearner::Later(RunId id, uint64_t longest_ms, std::function<void(Open&)> then) {
  const Duration time = milliseconds(50 + world_.random.Below(longest_ms));
  world_.clockwork.After(time, [this, id, life = life_, then = std::move(then)] {
    if (life != life_ || !up_) return;
    if (const auto open = open_.find(id); open != open_.end()) then(open->second);
  });
}

bool SimLearner::Serves(const WeightsAnnouncement& announcement) const {
  const auto run = open_.find(announcement.run);
  return up_ && announcement.endpoint == peer_ && run != open_.end() &&
         run->second.line.Contains(announcement.version);
}

}  // namespace warpsmith::sim
