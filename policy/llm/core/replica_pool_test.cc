#include "policy/llm/core/replica_pool.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <deque>
#include <numbers>
#include <numeric>
#include <utility>

#include "common/base/random.h"

namespace warpsmith {
namespace {

constexpr std::array<size_t, 3> kThreeReplicas = {0, 1, 2};

void StartRequests(ReplicaPool& pool, size_t replica, int count) {
  for (int i = 0; i < count; ++i) pool.Started(replica);
}

void PollWith(ReplicaPool& pool, size_t replica, LoadReading reading) {
  pool.PollStarted({}, replica);
  pool.Polled(replica, reading);
}

TEST(ReplicaPool, ARequestLeavesAFullReplicaForTheLeastLoadedOne) {
  ReplicaPool pool({.replicas = 3, .follows_load = true}, {});
  StartRequests(pool, 0, 63);
  StartRequests(pool, 1, 10);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, {}), 0U);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, 1), 1U);
  PollWith(pool, 0, {64, 0});
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, 0), 2U) << "another worker has taken the last slot";
  EXPECT_EQ(pool.Choose({}, std::array<size_t, 2>{0, 1}, 2), 1U) << "2 lacks the weights";
}

TEST(ReplicaPool, ARequestWaitsForTheFirstOfFullReplicas) {
  ReplicaPool pool({.replicas = 3, .follows_load = true}, {});
  for (const size_t replica : kThreeReplicas) StartRequests(pool, replica, 67);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, {}), std::nullopt);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, 1), 1U) << "its prefix is worth a short queue";
  StartRequests(pool, 1, 6);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, 1), std::nullopt);
  pool.Ended(2, true);
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, 1), 2U);
}

TEST(ReplicaPool, OtherClientsCannotStarveAWorker) {
  ReplicaPool pool({.replicas = 3, .follows_load = true}, {});
  for (const size_t replica : kThreeReplicas) PollWith(pool, replica, {64, replica == 1 ? 90 : 99});
  EXPECT_EQ(pool.Choose({}, kThreeReplicas, {}), 1U);
}

TEST(ReplicaPool, ConcurrencyIsAHardLimit) {
  for (const bool follows_load : {false, true}) {
    ReplicaPool pool({.replicas = 3, .concurrency = 2, .follows_load = follows_load}, {});
    for (const size_t replica : kThreeReplicas) {
      EXPECT_EQ(pool.Choose({}, kThreeReplicas, 0), replica);
      StartRequests(pool, replica, 2);
    }
    EXPECT_EQ(pool.Choose({}, kThreeReplicas, 0), std::nullopt);
    EXPECT_EQ(pool.PollDue(0).has_value(), follows_load);
  }
}

TEST(ReplicaPool, AServerWithoutLoadHasTheInitialSlotsOrItsConcurrency) {
  for (const int concurrency : {16, 200}) {
    ReplicaPool pool({.concurrency = concurrency, .follows_load = true}, {});
    EXPECT_TRUE(pool.ReportsNoLoad(0));
    EXPECT_FALSE(pool.ReportsNoLoad(0));
    EXPECT_EQ(pool.Load(0).slots, std::max(concurrency, kInitialSlots));
    EXPECT_GT(pool.Load(0).room, pool.Load(0).slots);
  }
}

TEST(ReplicaPool, AReplicaThatRequestsCannotUseHasNoRoom) {
  ReplicaPool pool({.replicas = 3, .follows_load = true}, {});
  const TimePoint later = TimePoint{} + std::chrono::hours(1);
  StartRequests(pool, 0, 66);
  EXPECT_EQ(pool.Load(5),
            (ServerLoad{.replicas = 3, .room = 201, .slots = 192, .running = 64, .waiting = 7}));
  EXPECT_EQ(pool.Choose(later, std::array<size_t, 2>{0, 1}, {}), 1U);
  EXPECT_EQ(pool.Load(0).room, 134U);
  EXPECT_EQ(pool.Choose(later, kThreeReplicas, {}), 1U);
  EXPECT_EQ(pool.Load(0).room, 201U);
}

TEST(ReplicaPool, PollsOnlyAfterAChangeAndOneAtATime) {
  ReplicaPool pool({.follows_load = true}, {});
  EXPECT_EQ(pool.PollDue(0), std::nullopt);
  StartRequests(pool, 0, 20);
  EXPECT_EQ(pool.PollDue(0), TimePoint{});
  PollWith(pool, 0, {20, 0});
  EXPECT_EQ(pool.PollDue(0), std::nullopt);
  pool.Ended(0, true);
  const std::optional<TimePoint> after_one_reply = pool.PollDue(0);
  for (int i = 0; i < 5; ++i) pool.Ended(0, true);
  EXPECT_GT(pool.PollDue(0), TimePoint{});
  EXPECT_LT(pool.PollDue(0), after_one_reply);
  pool.PollStarted({}, 0);
  for (int i = 0; i < 13; ++i) pool.Ended(0, true);
  EXPECT_EQ(pool.PollDue(0), std::nullopt);
  pool.PollFailed(0);
  EXPECT_NE(pool.PollDue(0), std::nullopt);
  pool.Ended(0, true);
  EXPECT_EQ(pool.PollDue(0), std::nullopt) << "the worker is idle";
}

// Workers sample long-tailed replies from servers that batch continuously, in steps of one second.
// A coordinator keeps as many episodes waiting for a reply as the last reported room.
class SimulatedFleet {
 public:
  struct Options {
    size_t workers = 1;
    int sequences = 64;
    double kv_tokens = 1e12;
    std::optional<int> concurrency = {};
    int pause_s = 0;   // The servers pause for this long every 150 s.
    double speed = 1;  // The simulated time passes so much faster than the workers' clocks.
    uint64_t seed = 1;
  };
  // These are means over the time in which the servers were not paused.
  struct Figures {
    double running = 0;  // per replica
    double room = 0;     // per replica
    double kv_share = 0;
    double moved = 0;  // This share of later turns changed its replica.
  };

  explicit SimulatedFleet(Options options)
      : options_(options),
        random_(options.seed),
        pools_(options.workers, ReplicaPool({kReplicas, options.concurrency, true}, {})) {}

  Figures Run(int seconds) {
    Figures sums;
    double samples = 0;
    later_turns_ = moved_turns_ = 0;
    for (int i = 0; i < seconds; ++i, ++second_) {
      Route();
      const bool paused = second_ % 150 < options_.pause_s;
      for (size_t replica = 0; replica < kReplicas; ++replica) {
        Server& server = servers_.at(replica);
        if (!paused) {
          Schedule(server);
          sums.running += static_cast<double>(server.running.size());
          sums.kv_share += KvTokens(server) / options_.kv_tokens;
          sums.room += static_cast<double>(last_.room) / kReplicas;
          ++samples;
        }
        Poll(replica);
        if (!paused) Decode(replica);
      }
    }
    return {sums.running / samples, sums.room / samples, sums.kv_share / samples,
            moved_turns_ / later_turns_};
  }
  [[nodiscard]] const ServerLoad& last() const { return last_; }

 private:
  static constexpr size_t kReplicas = 4;
  static constexpr int kTurns = 4;
  static constexpr double kPromptTokens = 2000;
  static constexpr double kTokensPerSecond = 40;

  struct Turn {
    size_t worker = 0;
    size_t first_replica = 0;
    std::optional<size_t> cached = {};
    int number = 1;
    double tokens = 0;
    double last_token = 0;
  };
  struct Server {
    std::vector<Turn> running;
    std::deque<Turn> waiting;
  };

  [[nodiscard]] TimePoint Now() const {
    const std::chrono::duration<double> passed(second_ / options_.speed);
    return TimePoint{} + std::chrono::duration_cast<Duration>(passed);
  }

  void Route() {
    for (; asking_ < last_.room; ++asking_)
      held_.push_back({episodes_++ % pools_.size(), random_.Below(kReplicas)});
    for (const Turn& turn : std::exchange(judged_, {})) {
      held_.push_back(turn);
      ++asking_;
    }
    for (Turn& turn : std::exchange(held_, {})) {
      std::array<size_t, kReplicas> order = {0, 1, 2, 3};
      std::swap(order[0], order.at(turn.first_replica));
      const auto replica = pools_[turn.worker].Choose(Now(), order, turn.cached);
      if (!replica) {
        held_.push_back(turn);
        continue;
      }
      later_turns_ += turn.cached ? 1 : 0;
      moved_turns_ += turn.cached && turn.cached != replica ? 1 : 0;
      const double normal = std::sqrt(-2 * std::log(1 - random_.Uniform())) *
                            std::cos(2 * std::numbers::pi * random_.Uniform());
      turn.cached = replica;
      turn.tokens = kPromptTokens;
      turn.last_token = kPromptTokens + std::min(6000 * std::exp(0.72 * normal), 32'000.0);
      pools_[turn.worker].Started(*replica);
      servers_.at(*replica).waiting.push_back(turn);
    }
  }

  static double KvTokens(const Server& server) {
    double used = 0;
    for (const Turn& turn : server.running) used += turn.tokens;
    return used;
  }

  // A server preempts its newest sequences when the KV cache is full, and prefills four a second.
  void Schedule(Server& server) const {
    double used = KvTokens(server);
    for (; used > options_.kv_tokens; server.running.pop_back()) {
      used -= server.running.back().tokens;
      server.waiting.push_front(server.running.back());
    }
    for (int prefills = 0; prefills < 4 && !server.waiting.empty(); ++prefills) {
      used += server.waiting.front().tokens;
      if (used > options_.kv_tokens || std::ssize(server.running) == options_.sequences) return;
      server.running.push_back(server.waiting.front());
      server.waiting.pop_front();
    }
  }

  void Poll(size_t replica) {
    const Server& server = servers_.at(replica);
    for (ReplicaPool& pool : pools_) {
      if (pool.PollDue(replica).value_or(TimePoint::max()) > Now()) continue;
      pool.PollStarted(Now(), replica);
      pool.Polled(replica, {static_cast<int>(server.running.size()),
                            static_cast<int>(server.waiting.size())});
    }
  }

  void Decode(size_t replica) {
    std::vector<Turn>& running = servers_.at(replica).running;
    for (Turn& turn : std::exchange(running, {})) {
      turn.tokens += kTokensPerSecond;
      if (turn.tokens < turn.last_token) {
        running.push_back(turn);
        continue;
      }
      pools_[turn.worker].Ended(replica, true);
      last_ = pools_[turn.worker].Load(0);
      --asking_;
      if (turn.number++ < kTurns) judged_.push_back(turn);
    }
  }

  const Options options_;
  Random random_;
  std::vector<ReplicaPool> pools_;
  std::array<Server, kReplicas> servers_;
  std::vector<Turn> held_, judged_;
  ServerLoad last_{.room = 64};
  size_t asking_ = 0, episodes_ = 0;
  int second_ = 0;
  double later_turns_ = 0, moved_turns_ = 0;
};

// A mean reply takes about 190 s.
TEST(ReplicaPool, FillsServersOfAnySizeWithAShortQueue) {
  uint64_t seed = 0;
  for (const int sequences : {16, 64, 80, 256})
    for (const size_t workers : {1U, 4U})
      for (const double speed : {1, 400}) {
        SCOPED_TRACE(testing::Message()
                     << sequences << " sequences, " << workers << " workers, speed " << speed);
        SimulatedFleet fleet({.workers = workers,
                              .sequences = sequences,
                              .pause_s = 10,
                              .speed = speed,
                              .seed = ++seed});
        fleet.Run(900);
        const SimulatedFleet::Figures figures = fleet.Run(2000);
        EXPECT_GT(figures.running, 0.98 * sequences);
        EXPECT_LT(figures.room, 1.06 * sequences + 3);
        EXPECT_LT(figures.moved, workers == 1 ? 0.05 : 0.5);
        EXPECT_FALSE(fleet.last().capped);
      }
}

TEST(ReplicaPool, FollowsALimitOfTheKvCache) {
  uint64_t seed = 0;
  for (const double kv_tokens : {3e5, 1.2e6})
    for (const size_t workers : {1U, 4U})
      for (const double speed : {1, 400}) {
        SCOPED_TRACE(testing::Message()
                     << kv_tokens << " tokens, " << workers << " workers, speed " << speed);
        SimulatedFleet fleet({.workers = workers,
                              .sequences = 1024,
                              .kv_tokens = kv_tokens,
                              .speed = speed,
                              .seed = ++seed});
        const SimulatedFleet::Figures start = fleet.Run(900);
        const SimulatedFleet::Figures figures = fleet.Run(3000);
        EXPECT_GT(figures.kv_share, 0.97);
        EXPECT_LT(figures.room, 1.4 * figures.running);
        EXPECT_LT(start.room, 2 * figures.running);
      }
}

TEST(ReplicaPool, RoomCoversTheConcurrencyOfAllWorkers) {
  for (const size_t workers : {1U, 3U, 6U}) {
    SimulatedFleet fleet({.workers = workers, .concurrency = 16});
    fleet.Run(900);
    const SimulatedFleet::Figures figures = fleet.Run(1000);
    const double allowed = std::min(16.0 * static_cast<double>(workers), 64.0);
    EXPECT_THAT(figures.running, testing::DoubleNear(allowed, 0.05 * allowed)) << workers;
    EXPECT_LT(figures.room, allowed + 5) << workers;
    EXPECT_TRUE(fleet.last().capped || workers > 4) << workers;
  }
}

}  // namespace
}  // namespace warpsmith
