#include "coordinator/core/learner.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace warpsmith {

void LearnerSession::Restore(const std::vector<LearnerRegistered>& learners, uint64_t lost) {
  incarnation_ = last_incarnation_ = lost;
  for (const LearnerRegistered& learner : learners) {
    incarnations_[learner.peer] = learner.incarnation;
    last_incarnation_ = std::max(last_incarnation_, learner.incarnation);
    if (!learner.took_over || learner.incarnation <= incarnation_) continue;
    incarnation_ = learner.incarnation;
    peer_ = learner.peer;
  }
}

LearnerSession::Standing LearnerSession::StandingOf(const std::string& peer) const {
  const auto found = incarnations_.find(peer);
  if (found == incarnations_.end()) return Standing::kUnknown;
  if (found->second > incarnation_) return Standing::kPending;
  return found->second == incarnation_ ? Standing::kCurrent : Standing::kReplaced;
}

LearnerRegistered LearnerSession::Admit(const std::string& peer, uint64_t above) {
  CHECK(StandingOf(peer) == Standing::kUnknown, "a process gets one incarnation");
  last_incarnation_ = std::max(last_incarnation_, above);
  incarnations_[peer] = ++last_incarnation_;
  waiting_.clear();
  return {last_incarnation_, peer, false};
}

bool LearnerSession::IsHeardBeside(const std::string& peer, TimePoint now, Duration long_enough) {
  std::erase_if(waiting_, [&](const auto& other) { return now - other.second >= 2 * dead_; });
  return heard_ - waiting_.emplace(peer, now).first->second >= long_enough;
}

std::vector<std::string> LearnerSession::TakeWaiting() {
  std::vector<std::string> peers;
  for (const auto& [peer, since] : std::exchange(waiting_, {})) peers.push_back(peer);
  return peers;
}

void LearnerSession::Remember(const std::string& peer, RegisterLearner registration) {
  pending_[peer] = std::move(registration);
}

RegisterLearner LearnerSession::TakeOver(const std::string& peer, TimePoint now) {
  CHECK(StandingOf(peer) == Standing::kPending, "only a newer process takes over");
  RegisterLearner registration = std::move(pending_.at(peer));
  peer_ = peer;
  incarnation_ = incarnations_.at(peer);
  talks_.clear();
  // Older ones that have not spoken never will count.
  std::erase_if(pending_,
                [&](const auto& entry) { return incarnations_.at(entry.first) <= incarnation_; });
  Readmit(now, registration);
  return registration;
}

void LearnerSession::Readmit(TimePoint now, const RegisterLearner& registration) {
  registered_ = true;
  Heard(now);
  directory_ = registration.directory;
  // It may have missed what it was told; what it said stays true.
  for (auto& [run, talk] : talks_) {
    talk.confirmed = false;
    talk.told.reset();
  }
}

LearnerSession::RunTalk& LearnerSession::Confirm(RunId run) {
  RunTalk& talk = talks_[run];
  talk.confirmed = true;
  talk.lost = false;  // its registration was an old one
  return talk;
}

const LearnerSession::RunTalk* LearnerSession::FindTalk(RunId run) const {
  const auto found = talks_.find(run);
  return found == talks_.end() ? nullptr : &found->second;
}

}  // namespace warpsmith
