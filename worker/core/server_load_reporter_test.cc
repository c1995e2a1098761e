#include <gmock/gmock.h>

#include "worker/core/testing_story.h"

namespace warpsmith {
namespace {

using ServerLoadReports = WorkerStory;

TEST_F(ServerLoadReports, GoOutWhenTheyChangeAndAfterEachRegistration) {
  const auto move_with = [&](const ServerLoad& load) {
    Happens(PolicyReplied{Move{.servers = load}});
  };
  const ServerLoad small{.model = "a", .room = 67};
  const ServerLoad large{.model = "a", .room = 266};
  const ServerLoad other{.model = "b", .room = 67};
  move_with(small);
  EXPECT_THAT(Sent<ServerLoad>(), testing::IsEmpty());
  Welcome();
  for (const ServerLoad& load : {small, other, small, large}) move_with(load);
  EXPECT_THAT(Sent<ServerLoad>(), testing::ElementsAre(small, other, large));
  sent_.clear();
  Hear(HeartbeatReply{2});
  Welcome({}, 2);
  EXPECT_THAT(Sent<ServerLoad>(), testing::ElementsAre(large, other));
}

TEST_F(ServerLoadReports, AWorkerOffersAndHonorsItsSamplingCredits) {
  constexpr uint32_t kCredits = 2048;
  WorkerCoreOptions options = Options();
  options.sampling_credits = kCredits;
  WorkerCore core(options);
  const WorkerEffects started = core.Step(now_, Started{});
  EXPECT_EQ(std::get<RegisterWorker>(std::get<SendMessage>(started.at(0)).message).sampling_credits,
            kCredits);
  std::vector<WorkerEvent> events = {
      Heard{WelcomeWorker{.epoch = 1, .heartbeat = 1s, .lease = 10s}}};
  for (uint32_t i = 1; i <= kCredits + options.capacity; ++i)
    events.emplace_back(Heard{AssignJob{.job = JobId(i),
                                        .fence = {1, 1},
                                        .lease = 10s,
                                        .total_deadline = 1000s,
                                        .body = Rollout(i, 1),
                                        .task = 1}});
  core.Step(now_, std::span(events));
  EXPECT_EQ(core.jobs(), kCredits + options.capacity);
}

}  // namespace
}  // namespace warpsmith
