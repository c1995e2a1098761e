// The policy's process, played by testing/fake_child.cc: a question's seed says how it misbehaves.
#include "worker/shell/policy_child.h"

#include <gtest/gtest.h>

#include <chrono>

#include "common/model/episodes/reply_time.h"
#include "common/runtime/bounded_queue.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kSilent = 404, kDies = 13;  // seeds of the fake

class PolicyChildTest : public ::testing::Test {
 protected:
  PolicyChildTest() : folder_(std::move(*TempDirectory::Make("policy-child"))), heard_(100) {
    std::filesystem::create_symlink(ProgramDirectory() / "worker_fake_child",
                                    folder_.path() / "policy");
  }
  void Start(Duration answer, Duration listed_reply_timeout = {}) {
    child_.emplace(PolicyChild::Options{.program = folder_.path() / "policy",
                                        .log_directory = folder_.path(),
                                        .answer = answer,
                                        .listed_reply_timeout = listed_reply_timeout,
                                        .restart_backoff = 1ms},
                   [this](WorkerEvent event) { heard_.Push(std::move(event)); });
  }
  void Ask(uint64_t id, uint64_t seed, uint64_t life = 0) {
    child_->Ask({AskMove{.id = id, .episode = id, .seed = seed}, life});
  }
  // The next answer's number; 0: the policy was lost.
  uint64_t Next() {
    const std::optional<WorkerEvent> event = heard_.Pop();
    const auto* reply = std::get_if<PolicyReplied>(&*event);
    return reply ? std::get<Move>(reply->message).id : 0;
  }

  TempDirectory folder_;
  BoundedQueue<WorkerEvent> heard_;
  std::optional<PolicyChild> child_;
};

// A healthy policy must answer within the timeout that ends a silent one.
using TimedPolicyChildTest = PolicyChildTest;

TEST_F(PolicyChildTest, ADeathIsToldOnceAndWhatWasMeantForTheDeadIsDropped) {
  Start(60s);
  Ask(1, 0);
  EXPECT_EQ(Next(), 1u);
  Ask(2, kDies);
  EXPECT_EQ(Next(), 0u);
  Ask(3, 0, 0);
  Ask(4, 0, 1);
  EXPECT_EQ(Next(), 4u);
}

TEST_F(TimedPolicyChildTest, SilenceIsADeathOnlyWhileAnAnswerIsOwed) {
  Start(300ms);
  Ask(1, kSilent);
  child_->Ask({CloseEpisode{1}, 0});
  std::this_thread::sleep_for(2500ms);  // it is looked at every second
  Ask(2, 0);
  EXPECT_EQ(Next(), 2u) << "nobody waits for an answer to a closed episode";
  Ask(3, kSilent);
  EXPECT_EQ(Next(), 0u);
}

TEST_F(TimedPolicyChildTest, OnlyALanguageModelWithALongReplyTimeoutMayBeSilentForLonger) {
  Start(300ms, kBaseReplyTimeout + 1h);
  child_->Ask({OpenEpisode{.episode = 1, .policy = {.kind = "random"}}, 0});
  Ask(1, kSilent);
  EXPECT_EQ(Next(), 0U);
  child_->Ask({OpenEpisode{.episode = 2, .policy = {.kind = "llm"}}, 1});
  Ask(2, kSilent, 1);
  std::this_thread::sleep_for(2500ms);  // The watchdog checks every second.
  Ask(3, 0, 1);
  EXPECT_EQ(Next(), 3U);
}

}  // namespace
}  // namespace warpsmith
