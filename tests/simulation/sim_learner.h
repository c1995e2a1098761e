// A learner process with its disk: registers, takes trajectories from the streams in batches by the
// real rules (learner/core), journals and announces each step, writes checkpoints in the
// background, and reports until acknowledged. A crash loses what was not written; a bad disk loses
// the newest checkpoint and the journal after it.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "common/base/random.h"
#include "learner/core/batches.h"
#include "learner/core/steps_fetch.h"
#include "learner/core/unsaved_steps.h"
#include "learner/core/validation_gate.h"
#include "schema/coordinator.h"
#include "tests/simulation/clockwork.h"
#include "tests/simulation/invariants.h"

namespace warpsmith::sim {

// Streams by name; their entries by place.
using Streams = std::map<std::string, std::map<uint64_t, Trajectory>>;

struct LearnerWorld {
  Clockwork& clockwork;
  Random& random;
  Invariants& invariants;
  const Streams& streams;
  const bool& redis_away;
  std::function<void(const std::string& peer, LearnerMessage)> send;
  const Durable& durable;  // the coordinator's
};

class SimLearner {
 public:
  struct Version {
    CheckpointDurable report;
    std::vector<PolicyVersion> ancestors;
    uint64_t weights = 0;  // a hash of the batches that were trained, in order
    bool saved = false;    // A checkpoint has these weights.
    bool acknowledged = false;
  };
  // What survives crashes.
  struct RunDisk {
    std::map<PolicyVersion, Version> versions;
    PolicyVersion newest;     // checkpoint
    PolicyVersion published;  // It is reset when the disk loses data.
    bool said_trained = false;
    bool lost_steps = false;  // A crash has destroyed a checkpoint.
    uint32_t best_round = 0;
  };

  explicit SimLearner(LearnerWorld& world) : world_(world) {}

  void Boot();
  void Crash(bool lose_newest_checkpoints);
  // This process is thought dead, and goes on as soon as another has taken over.
  void Haunt();
  bool up() const { return up_; }
  bool IsAt(const std::string& peer) const { return up_ && peer == peer_; }
  void Hear(const std::string& to, CoordinatorToLearner message);
  bool Serves(const WeightsAnnouncement& announcement) const;
  const std::map<RunId, RunDisk>& disk() const { return disk_; }

 private:
  struct Open {
    TrainRun order;
    TrainedLine line;
    std::unique_ptr<Batches> batches;
    std::optional<uint64_t> end;
    bool training = false;
    std::vector<Trajectory> batch;  // what it trains on, once all steps are here
    std::optional<StepsFetch> fetch;
    CheckpointDurable next;
    uint64_t weights = 0;
    std::deque<CheckpointDurable> repeats;
    UnsavedSteps unsaved;
    std::map<PolicyVersion, CheckpointDurable> reports;  // not acknowledged
    bool writing = false;
    TimePoint say{};
    bool trained = false;
    ValidationGate gate;

    bool drained() const {
      return end && !training && batches->pending() == 0 && batches->HasAllBelow(*end);
    }
    bool AwaitsValidation() const { return gate.Holds(line.current(), drained()); }
  };

  void On(const WelcomeLearner& message);
  void On(const Refused&);
  void On(const RelayedRequest&) {}  // This learner does not announce that it transfers files.
  void On(const Unknown&) {
    registered_ = false;
    register_at_ = {};
  }
  void On(const HeartbeatReply&) {}
  void On(const Unrecognized&) {}
  void On(const TrainRun& message);
  void On(const CloseRun& message);
  void On(const OpenGroups& message);
  void On(const RetryStep& /*message*/) {}  // This learner calls no reward function.
  void On(const ClusterFacts& /*message*/) {}
  void On(const AckCheckpoint& message);
  void On(const ForgetRun& message) { open_.erase(message.run); }
  void On(const StepsPage& message);
  void On(const WeightsValidated& message);
  void On(const TaskPacksPage&) {}  // Simulated runs have no packs.

  void Turn();
  void Say(LearnerMessage message) { world_.send(peer_, std::move(message)); }
  void Register();
  void Work(RunId id, Open& run);
  std::optional<Batch> Cut(Open& run) const;
  void Train(RunId id, Open& run);
  void Record(RunId id, Open& run);
  void Save(RunId id, Open& run);
  // Continues the repeated steps' weights under this incarnation.
  void TakeOver(RunId id, Open& run);
  void SayWhatIsDue(RunId id, Open& run);
  // Runs `then` after a random time, unless the process or the run has ended by then.
  void Later(RunId id, uint64_t longest_ms, std::function<void(Open&)> then);

  LearnerWorld& world_;
  std::map<RunId, RunDisk> disk_;

  bool up_ = false;
  uint64_t life_ = 0;
  std::string peer_;
  bool registered_ = false;
  uint64_t incarnation_ = 0;
  TimePoint register_at_{};
  TimePoint heartbeat_at_{};
  std::map<RunId, Open> open_;
};

}  // namespace warpsmith::sim
