// Test support: a coordinator, a network and a trainer that a test drives by hand.
#pragma once

#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/model/episodes/trajectory.h"
#include "common/net/transport.h"
#include "common/queue/memory_queue.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "learner/core/batch_report.h"
#include "learner/shell/learner.h"
#include "schema/coordinator.h"

namespace warpsmith {

// The learner's end of a network; a test holds the other one.
class FakeNetwork : public Transport {
 public:
  Status Send(Envelope envelope) override {
    if (sends_left == 0) return Fail(ErrorCode::kUnavailable, "the network is cut");
    if (sends_left > 0) --sends_left;
    auto message = Decode<ToCoordinator>(envelope.bytes);
    sent.push_back(std::get<LearnerMessage>(*message));
    return {};
  }
  std::optional<Envelope> Receive(Duration) override {
    if (to_learner.empty()) return std::nullopt;
    Envelope next{"", Encode(FromCoordinator(to_learner.front()))};
    to_learner.pop_front();
    return next;
  }
  void Wake() override {}

  int64_t sends_left = -1;  // how many go out before the network is cut; -1: all
  std::vector<LearnerMessage> sent;
  std::deque<CoordinatorToLearner> to_learner;
};

// Weights that are the list of what they were trained on: "group.episode" a line.
class FakeTrainer {
 public:
  // Runs after each step and before each write. An error destroys the trainer's weights.
  using Fault = std::function<Status()>;
  // Controls a trainer that saves in the background.
  struct Background {
    bool enabled = false;
    bool slow = false;          // A write ends only when the learner waits for it.
    bool disk_is_full = false;  // Only background writes fail.
  };

  static MakeTrainer Maker(bool* disk_is_full, const std::string* refusal = nullptr,
                           const Fault* fault = nullptr, const Background* background = nullptr) {
    return [disk_is_full, refusal, fault, background](const RunSpec&) -> Result<TrainerPort> {
      if (refusal && !refusal->empty()) return Fail(ErrorCode::kInvalidInput, *refusal);
      auto weights = std::make_shared<std::string>("start\n");
      const auto survive = [weights, fault] {
        const Status status = fault && *fault ? (*fault)() : Status();
        if (!status) *weights = "destroyed\n";
        return status;
      };
      const auto write = [weights, disk_is_full, survive](const std::string& path) -> Status {
        RETURN_IF_ERROR(survive());
        if (*disk_is_full) return Fail(ErrorCode::kExhausted, "no space left");
        return WriteFileAtomically(path, *weights);
      };
      TrainerPort port{.step = [weights, survive](const Batch& batch) -> Result<StepOutcome> {
                         for (const Trajectory& t : batch.trajectories)
                           *weights += std::to_string(t.id.group.value()) + "." +
                                       std::to_string(t.id.episode) + "\n";
                         RETURN_IF_ERROR(survive());
                         return StepOutcome{ReportOfBatch(batch.trajectories, 0)};
                       },
                       .load = [weights](const std::string& path) -> Status {
                         ASSIGN_OR_RETURN(*weights, ReadFile(path));
                         return {};
                       },
                       .save = write,
                       .publish = write,
                       .score = [fault](std::span<const Trajectory> batch,
                                        uint64_t) -> Result<std::vector<CustomScores>> {
                         if (fault && *fault) RETURN_IF_ERROR((*fault)());
                         return std::vector<CustomScores>(batch.size(), {.rewards = {7.0}});
                       }};
      if (background == nullptr || !background->enabled) return port;
      auto staged = std::make_shared<std::pair<std::string, std::string>>();
      port.save = [weights, staged, survive](const std::string& path) {
        *staged = {path, *weights};
        return survive();
      };
      port.saved = [staged, background, survive](bool wait) -> Result<bool> {
        RETURN_IF_ERROR(survive());
        if (background->slow && !wait) return false;
        if (background->disk_is_full) return Fail(ErrorCode::kExhausted, "no space left");
        RETURN_IF_ERROR(WriteFileAtomically(staged->first, staged->second));
        return true;
      };
      return port;
    };
  }
};

inline Trajectory EpisodeOf(RunId run, uint64_t group, uint32_t episode, PolicyVersion version) {
  Trajectory trajectory{.id = {run, GroupId(group), episode}, .task = TaskId("starter/gelu")};
  trajectory.steps = {
      Generation{.ids = {1}, .log_probs = {-0.5F}, .mask = {1}, .versions = {{0, version}}},
      Judged{.evaluation = {.outcome = Correct{.speedup = 1}}, .reward = 1}};
  return trajectory;
}

// A coordinator of one run, with groups of two and batches of two groups. It keeps every
// trajectory, and gives each learner process a stream of its own with what that has not consumed.
class LearnerStory {
 public:
  LearnerStory() : folder(*TempDirectory::Make("learner-story")) {
    spec.name = "story";
    spec.algorithm.group = 2;
    spec.algorithm.batch_episodes = 4;
    spec.algorithm.staleness = 100;
    LearnerStarts();
  }

  // A new process on the same directory; whatever the last one had in memory is gone.
  void LearnerStarts() {
    learner.reset();
    network = std::make_unique<FakeNetwork>();
    learner = std::make_unique<Learner>(
        LearnerOptions{.name = "lena",
                       .directory = folder.path(),
                       .weights_endpoint = "ipc:///w",
                       .metrics = metrics},
        *network, clock, weights,
        [this](const std::string&) -> Result<std::unique_ptr<TrajectoryQueue>> {
          return make_queue();
        },
        FakeTrainer::Maker(&disk_is_full, &refusal, &fault, &background),
        [this](std::function<void()> work) {
          if (trains)
            work();
          else
            withheld.push_back(std::move(work));
        },
        [this](std::function<void()> work) {
          if (queue_answers)
            work();
          else
            hanging = std::move(work);
        });
    welcomed = false;
  }

  // The learner works, and the coordinator answers, until nothing is said any more.
  Status Passes(int turns = 30) {
    for (int i = 0; i < turns; ++i) {
      clock.Advance(std::chrono::milliseconds(500));
      if (auto status = learner->Turn({}); !status) return status;
      if (coordinator_is_there) Answer();
    }
    return {};
  }

  void Answer() {
    for (const LearnerMessage& message : std::exchange(network->sent, {})) {
      heard.push_back(message);
      if (auto* registration = std::get_if<RegisterLearner>(&message)) {
        if (!welcomed) Welcome(*registration);
      } else if (std::holds_alternative<WeightsAnnouncement>(message)) {
        // The learner ignores reports until it has opened the run.
        if (!std::exchange(run_is_open, true) && reports_groups && groups > 0) TellOpenGroups();
      } else if (std::holds_alternative<TrajectoriesTaken>(message)) {
        if (!spec.conversations.empty()) TellOpenGroups();
      } else if (auto* checkpoint = std::get_if<CheckpointDurable>(&message)) {
        reports[checkpoint->version] = *checkpoint;
        if (acknowledges) Tell(AckCheckpoint{run, checkpoint->version});
      } else if (auto* ask = std::get_if<AskSteps>(&message)) {
        if (steps_are_there) Tell(StepsPage{ask->id, ask->first, StepsOf(*ask)});
      } else if (auto* trained = std::get_if<RunTrained>(&message)) {
        trained_version = trained->version;
      }
    }
  }

  void Welcome(const RegisterLearner& registration) {
    welcomed = true;
    run_is_open = false;
    registered = registration;
    ++incarnation;
    stream = "run:1:" + std::to_string(incarnation);
    Tell(WelcomeLearner{1, incarnation, std::chrono::seconds(2), "memory"});
    const TrainingWatermark mark =
        registration.runs.empty() ? TrainingWatermark{} : registration.runs[0].watermark;
    const std::set<uint64_t> above(mark.exceptions.begin(), mark.exceptions.end());
    std::vector<QueuedTrajectory> again;
    for (uint64_t seq = mark.below; seq < trajectories.size(); ++seq)
      if (!above.contains(seq)) again.push_back({"", seq, trajectories[seq]});
    Publish(again);
    if (run_is_live) Tell(TrainRun{run, spec, stream});
    if (closed) Tell(CloseRun{run, trajectories.size()});
  }

  void TellOpenGroups(std::vector<OpenGroup> open = {}) {
    Tell(OpenGroups{run, std::move(open), GroupId(groups), trajectories.size(),
                    static_cast<uint32_t>(spec.algorithm.staleness), 1, ++group_reports,
                    last_step});
  }

  void Tell(CoordinatorToLearner message) { network->to_learner.push_back(std::move(message)); }

  // One step a page.
  Steps StepsOf(const AskSteps& ask) const {
    const Trajectory whole = EpisodeOf(run, ask.id.group.value(), ask.id.episode, {});
    return {whole.steps.at(ask.first)};
  }

  // `large`: their steps do not travel through the queue.
  void WorkersFinishGroups(int count, PolicyVersion version = {}, bool large = false) {
    std::vector<QueuedTrajectory> batch;
    for (int i = 0; i < count; ++i, ++groups) {
      for (uint32_t episode = 0; episode < 2; ++episode) {
        Trajectory trajectory = EpisodeOf(run, groups, episode, version);
        if (large) {
          trajectory.left_out = Summarize(trajectory);
          trajectory.steps.clear();
        }
        trajectories.push_back(Encode(trajectory));
        batch.push_back({"", trajectories.size() - 1, trajectories.back()});
      }
    }
    Publish(batch);
    if (reports_groups) TellOpenGroups();
  }
  void Publish(const std::vector<QueuedTrajectory>& batch) {
    (void)MemoryQueue(broker).Publish(stream, batch);
  }
  void RunCloses() {
    closed = true;
    Tell(CloseRun{run, trajectories.size()});
  }

  template <typename Message>
  std::vector<Message> Heard() {
    std::vector<Message> found;
    for (const LearnerMessage& message : heard)
      if (auto* m = std::get_if<Message>(&message)) found.push_back(*m);
    return found;
  }

  std::filesystem::path RunFolder() const { return folder.path() / "run-1"; }
  // What the weights of this version were trained on, "group.episode" a line.
  std::string WeightsOf(const PolicyVersion& version) {
    return ReadFile(RunFolder() / (ToString(version) + ".safetensors")).value_or("none");
  }

  const RunId run{1};
  LearnerMetrics* metrics = nullptr;  // of the next learner
  TempDirectory folder;
  RunSpec spec;
  ManualClock clock;
  WeightsTable weights{clock};
  std::shared_ptr<MemoryBroker> broker = std::make_shared<MemoryBroker>();
  std::function<std::unique_ptr<TrajectoryQueue>()> make_queue = [this] {
    return std::make_unique<MemoryQueue>(broker);
  };
  std::unique_ptr<FakeNetwork> network;
  std::unique_ptr<Learner> learner;
  // Training that was asked for while `trains` was off.
  std::vector<std::function<void()>> withheld;

  bool disk_is_full = false;
  std::string refusal;  // why the trainer takes no run; empty: it takes all
  FakeTrainer::Fault fault;
  FakeTrainer::Background background;
  bool trains = true;
  bool queue_answers = true;
  std::function<void()> hanging;  // what was asked of the queue while it did not
  bool acknowledges = true;
  bool steps_are_there = true;
  bool coordinator_is_there = true;
  bool run_is_live = true;
  bool welcomed = false;
  bool run_is_open = false;
  bool closed = false;
  bool reports_groups = true;
  uint64_t group_reports = 0;
  std::optional<uint64_t> last_step;  // as in OpenGroups
  uint64_t incarnation = 0;
  uint64_t groups = 0;
  std::string stream;
  std::vector<std::string> trajectories;  // encoded, by publish_seq
  std::vector<LearnerMessage> heard;
  RegisterLearner registered;
  std::map<PolicyVersion, CheckpointDurable> reports;
  std::optional<PolicyVersion> trained_version;
};

}  // namespace warpsmith
