#include "policy/llm/core/replica_router.h"

#include <gmock/gmock.h>

#include <cmath>
#include <list>

#include "common/base/random.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Replicas of 16 slots serve a closed loop of requests, whose lengths have a long tail. It performs
// the router's decisions as the model client does.
class RoutedFleet {
 public:
  static constexpr size_t kReplicas = 4;
  static constexpr int kSlots = 16;
  struct Replica {
    double speed = 1;
    bool fails = false;
  };

  explicit RoutedFleet(uint64_t seed) : random_(seed) {}

  // Returns the tokens of the replies in that time.
  double Run(Duration time) {
    double tokens = 0;
    for (const TimePoint end = now_ + time; now_ < end; now_ += kTick) {
      while (requests_.size() < kReplicas * kSlots) AddRequest();
      sicknesses += static_cast<int>(router.Review(now_).size());
      std::erase_if(requests_, [&](Request& request) { return Advance(request, tokens); });
      Probe();
    }
    return tokens;
  }

  std::array<Replica, kReplicas> replicas;
  double poisoned_share = 0;  // These requests fail on every replica.
  int lost = 0, sicknesses = 0;
  ReplicaRouter router{{.replicas = kReplicas, .concurrency = kSlots}, TimePoint() + seconds(1)};

 private:
  static constexpr Duration kTick = milliseconds(500);
  static constexpr double kTokensPerTick = 25, kMeanTokens = 500, kMostTokens = 4000;
  struct Request {
    RoutedRequest route;
    double length = 0, done = 0;
    bool is_poisoned = false;
    std::optional<size_t> replica = {};
    TimePoint began{};
  };

  void AddRequest() {
    std::vector<size_t> order;
    const size_t first = random_.Below(kReplicas);
    order.reserve(kReplicas);
    for (size_t i = 0; i < kReplicas; ++i) order.push_back((first + i) % kReplicas);
    requests_.push_back(
        {.route = {.id = ++last_id_, .preferred = order, .with_weights = order},
         .length = std::min(kMostTokens, -kMeanTokens * std::log1p(-random_.Uniform())),
         .is_poisoned = random_.Chance(poisoned_share)});
  }

  // Returns whether the request has ended.
  bool Advance(Request& request, double& tokens) {
    if (!request.replica) {
      request.replica = router.Start(now_, request.route).replica;
      request.began = now_;
      request.done = 0;
      return false;
    }
    const size_t index = *request.replica;
    const bool fails = replicas.at(index).fails || request.is_poisoned;
    request.done += kTokensPerTick * replicas.at(index).speed;
    std::optional<ReplicaRouter::Reply> reply;
    if (!fails && request.done >= request.length) reply = {0, std::lround(request.length)};
    if (!reply && !fails && !router.ShouldMove(now_, request.route, index, request.began))
      return false;
    router.Ended(now_, request.route, index, request.began, reply);
    request.replica.reset();
    if (reply) tokens += request.length;
    if (fails) request.route.failed.push_back({index, request.began});
    const bool is_lost = request.route.failed.size() == 3;
    lost += is_lost && !request.is_poisoned ? 1 : 0;
    return reply || is_lost;
  }

  void Probe() {
    ReplicaHealth& health = router.health();
    if (const auto index = health.StartProbe(now_))
      probes_.push_back({.length = kMeanTokens, .replica = index, .began = now_});
    std::erase_if(probes_, [&](Request& probe) {
      const size_t index = probe.replica.value();
      probe.done += kTokensPerTick * replicas.at(index).speed;
      std::optional<TimedReply> reply;
      if (probe.done >= probe.length) reply = {now_ - probe.began, std::lround(probe.length)};
      if (!reply && !replicas.at(index).fails && !health.IsProbeOverdue(now_, index)) return false;
      health.ProbeEnded(now_, index, reply);
      return true;
    });
  }

  Random random_;
  TimePoint now_ = TimePoint() + seconds(1);
  uint64_t last_id_ = 0;
  std::list<Request> requests_, probes_;
};

constexpr uint64_t kFleetSeeds = 5;
constexpr Duration kPhase = std::chrono::minutes(10);

TEST(ReplicaRouter, LongRepliesAndRequestsThatFailEverywhereCondemnNoReplica) {
  for (uint64_t seed = 0; seed < kFleetSeeds; ++seed) {
    RoutedFleet fleet(seed);
    fleet.Run(kPhase);
    fleet.poisoned_share = 0.3;
    fleet.Run(kPhase);
    for (RoutedFleet::Replica& replica : fleet.replicas) replica.speed = 0.1;
    fleet.Run(kPhase);
    EXPECT_EQ(fleet.sicknesses, 0) << seed;
  }
}

TEST(ReplicaRouter, ASickReplicaCostsItsShareAndReturnsByItself) {
  for (uint64_t seed = 0; seed < kFleetSeeds; ++seed)
    for (const RoutedFleet::Replica sick :
         {RoutedFleet::Replica{.speed = 0.1}, {.speed = 0.3}, {.speed = 0}, {.fails = true}}) {
      SCOPED_TRACE(testing::Message() << seed << " " << sick.speed << " " << sick.fails);
      RoutedFleet fleet(seed);
      const double healthy = fleet.Run(kPhase);
      fleet.replicas[1] = sick;
      EXPECT_GT(fleet.Run(kPhase), 0.85 * 0.75 * healthy);
      for (size_t replica = 0; replica < RoutedFleet::kReplicas; ++replica)
        EXPECT_EQ(fleet.router.Sickness(replica).empty(), replica != 1);
      fleet.replicas[1] = {};
      EXPECT_GT(fleet.Run(kPhase), 0.85 * healthy);
      EXPECT_FALSE(fleet.router.health().is_sick(1));
      EXPECT_EQ(fleet.sicknesses, 1);
      EXPECT_EQ(fleet.lost, 0);
    }
}

TEST(ReplicaRouter, ARequestWaitsOnlyBrieflyForTheWeightsOfItsPreferredReplica) {
  const TimePoint loaded = TimePoint() + seconds(1);
  ReplicaRouter router({.replicas = 2}, loaded);
  const RoutedRequest request{.preferred = {0, 1}, .with_weights = {1}, .weights_since = loaded};
  const ReplicaRouter::Choice early = router.Start(loaded, request);
  EXPECT_EQ(early.replica, std::nullopt);
  EXPECT_LT(early.ask_again, loaded + seconds(1));
  EXPECT_EQ(router.Start(early.ask_again, request).replica, 1U);
}

TEST(ReplicaRouter, OnlyARequestThatKeepsItsTokensLeavesARemovedReplica) {
  const TimePoint now = TimePoint() + seconds(1);
  ReplicaRouter router({.replicas = 2}, now);
  router.SetListed(now, std::vector<size_t>{1}, 2);
  RoutedRequest request{.preferred = {1}, .with_weights = {1}};
  EXPECT_FALSE(router.ShouldMove(now, request, 0, now));
  request.keeps_tokens = true;
  EXPECT_TRUE(router.ShouldMove(now, request, 0, now));
  EXPECT_FALSE(router.ShouldMove(now, request, 1, now));
}

TEST(ReplicaRouter, AnUnansweredPollIsSicknessOnlyBesideThePeersReplies) {
  TimePoint now = TimePoint() + seconds(1);
  ReplicaHealth health(2);
  health.PollStarted(now, 0);
  for (int reply = 0; reply < 16; ++reply) {
    EXPECT_THAT(health.Review(now += seconds(1)), testing::IsEmpty());
    health.Replied(now, 1, {seconds(1), 100}, {});
  }
  EXPECT_THAT(health.Review(now), testing::SizeIs(1));
  EXPECT_TRUE(health.is_silent(0));
}

TEST(ReplicaRouter, AReplicaThatStaysPausedIsSickBeforeItsRequestsAreOverdue) {
  TimePoint now = TimePoint() + seconds(1);
  ReplicaHealth health(2);
  for (uint64_t request = 0; request < 16; ++request) health.Started(now, 0, request);
  for (int reply = 0; reply < 96; ++reply) {
    EXPECT_THAT(health.Review(now += seconds(1)), testing::IsEmpty());
    health.Replied(now, 1, {seconds(100), 100}, {});
  }
  EXPECT_THAT(health.Review(now), testing::SizeIs(1));
}

TEST(ReplicaRouter, TheRepliesThatLeaveASlowReplicaShowHowSlowItIs) {
  TimePoint now = TimePoint() + seconds(1);
  ReplicaHealth health(2);
  for (int reply = 0; reply < 16; ++reply) {
    health.Replied(now += seconds(1), 0, {seconds(3), 100}, {});
    health.Replied(now, 1, {seconds(1), 100}, {});
  }
  EXPECT_THAT(health.Review(now, true), testing::IsEmpty());
  health.Moved(now, 0, {seconds(100), 1000});
  health.Replied(now, 1, {seconds(1), 100}, {});
  EXPECT_THAT(health.Review(now, true), testing::SizeIs(1));
}

TEST(ReplicaRouter, NamesAReplicaWhosePullerHasLongLoadedNothing) {
  const TimePoint now = TimePoint() + seconds(1);
  ReplicaRouter router({.replicas = 2}, now);
  const auto sickness_after = [&](Duration time, std::vector<size_t> with_weights) {
    EXPECT_TRUE(
        router.Start(now + time, {.preferred = {0, 1}, .with_weights = std::move(with_weights)})
            .replica);
    return std::string(router.Sickness(0));
  };
  EXPECT_EQ(sickness_after(seconds(0), {1}), "");
  EXPECT_THAT(sickness_after(seconds(60), {1}), testing::HasSubstr("its puller"));
  EXPECT_EQ(sickness_after(seconds(61), {0, 1}), "");
}

}  // namespace
}  // namespace warpsmith
