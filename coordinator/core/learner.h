// The one learner that counts: the newest process that registered and then spoke. It has a durable
// incarnation number, and every older process is refused from then on. While it lives no other
// takes over: it lives until it is silent for long, or what is sent to it finds nobody connected.
//
// Registering is not enough, because a registration can arrive long after its process has died (a
// coordinator that was frozen reads what lay in its sockets, in any order): a process that says
// something after it was welcomed is alive, and what it registered with is true.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "coordinator/core/record.h"
#include "schema/learner.h"

namespace warpsmith {

// Pure; not shared among threads.
class LearnerSession {
 public:
  explicit LearnerSession(Duration dead) : dead_(dead) {}
  // What the store knows of earlier processes. None of them is registered now. Those below
  // `lost` are of before a restore, and count as replaced: they know more than the store.
  void Restore(const std::vector<LearnerRegistered>& learners, uint64_t lost = 0);

  enum class Standing {
    kUnknown,   // never registered
    kPending,   // has a number, and has not spoken since
    kCurrent,   // took over
    kReplaced,  // a newer one took over
  };
  Standing StandingOf(const std::string& peer) const;
  bool registered(const std::string& peer) const { return registered_ && peer == peer_; }

  // A new process; its number is to be made durable before it hears of it, and is above every one
  // that its checkpoints name: they may be newer than a store that came from a backup.
  LearnerRegistered Admit(const std::string& peer, uint64_t above = 0);
  // Another process asks to register while the current one lives. Whether that one has spoken long
  // enough after this one first asked: it is no dead one's last word.
  bool IsHeardBeside(const std::string& peer, TimePoint now, Duration long_enough);
  uint64_t IncarnationOf(const std::string& peer) const { return incarnations_.at(peer); }
  // What a pending process registered with.
  void Remember(const std::string& peer, RegisterLearner registration);
  bool Remembers(const std::string& peer) const { return pending_.contains(peer); }
  // A pending process has spoken: it is the current one. Gives what it registered with.
  RegisterLearner TakeOver(const std::string& peer, TimePoint now);
  // The current process registers again.
  void Readmit(TimePoint now, const RegisterLearner& registration);
  // Those that asked meanwhile: they may ask again.
  std::vector<std::string> TakeWaiting();
  void Heard(TimePoint now) {
    heard_ = now;
    gone_ = false;
  }
  void Gone() { gone_ = true; }

  bool alive(TimePoint now) const { return registered_ && !gone_ && now - heard_ < dead_; }
  const std::string& peer() const { return peer_; }
  uint64_t incarnation() const { return incarnation_; }
  uint64_t last_incarnation() const { return last_incarnation_; }  // ever given
  // Where it keeps checkpoints; empty: not said.
  const std::string& directory() const { return directory_; }

  // What is known of the current process and one run.
  struct RunTalk {
    bool confirmed = false;         // it said something about the run: TrainRun has arrived
    std::optional<TimePoint> told;  // when TrainRun or CloseRun was last sent
    std::optional<WeightsAnnouncement> weights;
    std::optional<TimePoint> trained;  // when RunTrained first came
    std::string waits;                 // why the process does not go on with it; empty: it does
    bool on_queue = false;             // `waits` is about Redis.
    uint64_t step = 0;                 // A run on conversations has trained this step.
    uint32_t paused_for = 0;           // The run was last paused for this RunWaits::failure.
    bool awaits_resume = false;        // `waits` describes that failure.
    // It was trained, and the process registered without a checkpoint of it: it is not to begin at
    // the start unless somebody says so.
    bool lost = false;
    std::set<GroupId> without_worker;  // The process was told not to wait for these groups.
  };
  RunTalk& Talk(RunId run) { return talks_[run]; }
  // It has said something that only who trains the run can say.
  RunTalk& Confirm(RunId run);
  const RunTalk* FindTalk(RunId run) const;
  void Forget(RunId run) { talks_.erase(run); }

 private:
  Duration dead_;
  std::map<std::string, uint64_t> incarnations_;  // by peer
  uint64_t last_incarnation_ = 0;
  std::map<std::string, RegisterLearner> pending_;
  std::string peer_;
  uint64_t incarnation_ = 0;
  bool registered_ = false;
  bool gone_ = false;                         // and not heard since
  std::map<std::string, TimePoint> waiting_;  // others: when each first asked
  std::string directory_;
  TimePoint heard_{};
  std::map<RunId, RunTalk> talks_;
};

}  // namespace warpsmith
