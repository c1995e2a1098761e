#include "worker/core/worker_core_parts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

namespace warpsmith {
namespace {

class WorkerParts : public ::testing::Test {
 protected:
  WorkerParts() {
    parts_.registration.BeginRegistering();
    Welcome(1);
    (void)parts_.outbox.Take();
  }

  void Welcome(uint64_t epoch) {
    using std::chrono::seconds;
    parts_.registration.On(
        WelcomeWorker{.epoch = epoch, .heartbeat = seconds(1), .lease = seconds(10)});
  }

  WorkerCoreParts parts_{{.devices = {DeviceFacts{.kind = DeviceKind::kSimulated}}}};
};

TEST_F(WorkerParts, ThePolicyGetsATaskOncePerProcess) {
  const TaskPtr task = parts_.tasks.Hold(7, Task{});
  parts_.tasks.SendToPolicy(*task);
  parts_.tasks.SendToPolicy(*task);
  parts_.episodes.On(PolicyLost{"killed"});
  parts_.tasks.SendToPolicy(*task);
  const WorkerEffects effects = parts_.outbox.Take();
  ASSERT_EQ(effects.size(), 2u);
  EXPECT_EQ(std::get<AskPolicy>(effects[0]).life, 0u);
  EXPECT_EQ(std::get<AskPolicy>(effects[1]).life, 1u);
}

TEST_F(WorkerParts, ARestartedCoordinatorInvalidatesTaskNumbers) {
  const TaskPtr task = parts_.tasks.Hold(7, Task{});
  EXPECT_EQ(parts_.tasks.FindOrRequest(7), task);
  EXPECT_FALSE(parts_.tasks.NextDeadline());
  parts_.registration.On(HeartbeatReply{2});
  Welcome(2);
  EXPECT_EQ(parts_.tasks.FindOrRequest(7), nullptr);
  EXPECT_EQ(parts_.tasks.NextDeadline(), parts_.state.now);
}

TEST_F(WorkerParts, AnAbortShortensADrainAndExitsOnce) {
  parts_.drain.Begin(std::chrono::minutes(1));
  parts_.drain.Abort("no GPU");
  EXPECT_EQ(parts_.state.drain_deadline, parts_.state.now);
  parts_.drain.Poll();
  parts_.drain.Poll();
  const WorkerEffects effects = parts_.outbox.Take();
  EXPECT_EQ(std::ranges::count_if(
                effects, [](const auto& effect) { return std::holds_alternative<Exit>(effect); }),
            1);
  EXPECT_EQ(std::get<Exit>(effects.back()), (Exit{3, "no GPU"}));
}

}  // namespace
}  // namespace warpsmith
