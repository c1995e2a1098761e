// A slice of stories for every change; `tools/simulate` plays more.
#include "tests/simulation/simulation.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace warpsmith::sim {
namespace {

constexpr FaultOptions kNoFaults = {{}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, 0, 0};

class Seeds : public testing::TestWithParam<uint64_t> {};

// Each test plays 25 seeds. Simulation.AThousandSeeds plays the later ones, with the label `full`.
TEST_P(Seeds, EveryInvariantHoldsAndEverythingEnds) {
  for (uint64_t seed = GetParam(); seed < GetParam() + 25; ++seed) {
    SimulationOptions options;
    options.seed = seed;
    const SimulationResult result = Simulate(options);
    for (const std::string& what : result.broken) ADD_FAILURE() << "seed " << seed << ": " << what;
    EXPECT_GT(result.faults, 0u) << "seed " << seed << ": a story without faults shows nothing";
  }
}

INSTANTIATE_TEST_SUITE_P(Simulation, Seeds, testing::Range<uint64_t>(1, 76, 25));

TEST(Simulation, TwoStoriesOfASeedAreTheSameToTheLastDraw) {
  for (uint64_t seed : {3, 17}) {
    SimulationOptions options;
    options.seed = seed;
    const SimulationResult first = Simulate(options), second = Simulate(options);
    EXPECT_EQ(first.unseed, second.unseed);
    EXPECT_EQ(first.events, second.events);
  }
}

TEST(Simulation, WithoutFaultsEverythingEndsSoonAfterItsStart) {
  SimulationOptions options;
  options.seed = 5;
  options.faults = kNoFaults;
  const SimulationResult result = Simulate(options);
  EXPECT_TRUE(result.broken.empty());
  EXPECT_EQ(result.faults, 0u);
  EXPECT_LT(result.simulated_s, 240);  // with an operator who caps and pauses
}

SimulationResult PlayMixedLengths(int staleness) {
  SimulationOptions options;
  options.faults = kNoFaults;
  options.network.loss = options.network.slow = 0;
  options.network.delay_high = options.network.delay_low + std::chrono::nanoseconds(1);
  options.network.queue = 1000;
  options.mixed_lengths = MixedLengths{.staleness = staleness};
  options.chaos = {};
  options.patience = std::chrono::hours(4);
  SimulationResult result = Simulate(options);
  for (const std::string& what : result.broken) ADD_FAILURE() << what;
  int64_t trained = 0;
  for (const auto& [task, episodes] : result.training) trained += episodes.trained;
  const TaskEpisodes slow = result.training[kSlowTask];
  fmt::print("staleness {}: {} of {} slow episodes and {} in all trained in {:.0f} s\n", staleness,
             slow.trained, slow.started, trained, result.simulated_s);
  return result;
}

TEST(Simulation, EveryTaskKeepsItsShareWhenEpisodeLengthsDifferAHundredfold) {
  for (const int staleness : {1, 4}) {
    const SimulationResult result = PlayMixedLengths(staleness);
    EXPECT_GT(result.overtaking_groups, 0U);
    ASSERT_EQ(result.training.size(), 3u);
    double started = 0, trained = 0;
    for (const auto& [task, episodes] : result.training) {
      started += static_cast<double>(episodes.started);
      trained += static_cast<double>(episodes.trained);
    }
    for (const auto& [task, episodes] : result.training) {
      const double share = static_cast<double>(episodes.started) / started;
      EXPECT_NEAR(static_cast<double>(episodes.trained) / trained, share, share / 10) << task;
      EXPECT_EQ(episodes.stale, 0) << task;
    }
  }
}

void CostsNoAttempt(Duration SimulationOptions::*what, Duration takes) {
  for (uint64_t seed : {1, 2, 3, 4, 5, 6}) {
    SimulationOptions options;
    options.seed = seed;
    options.faults = kNoFaults;
    // A grant that is lost costs its attempt, or that comes before the worker is welcome.
    options.network.loss = options.network.slow = 0;
    options.network.delay_high = options.network.delay_low + std::chrono::nanoseconds(1);
    options.*what = takes;
    const SimulationResult result = Simulate(options);
    EXPECT_EQ(result.leases_lost, 0u) << "seed " << seed;
    EXPECT_GT(result.trajectories, 0u) << "seed " << seed;
  }
}

TEST(Simulation, EvaluationsThatOutlastALeaseCostNoAttempt) {
  CostsNoAttempt(&SimulationOptions::evaluation, std::chrono::seconds(6));
}

TEST(Simulation, PullsOfWeightsThatOutlastALeaseCostNoAttempt) {
  CostsNoAttempt(&SimulationOptions::pull, std::chrono::seconds(10));
}

TEST(Simulation, OnlyThePoisonousCandidatesAreGivenUpThoughTheyEndWorkersWithAllThatTheyHold) {
  for (uint64_t seed : {1, 2, 3, 4, 5, 6}) {
    SimulationOptions options;
    options.seed = seed;
    options.faults = kNoFaults;
    options.poison = true;
    const SimulationResult result = Simulate(options);
    for (const std::string& what : result.broken) ADD_FAILURE() << "seed " << seed << ": " << what;
    EXPECT_GT(result.quarantined, 0u) << "seed " << seed;
    EXPECT_EQ(result.innocent, 0u) << "seed " << seed;
  }
}

TEST(Simulation, WhoeverIsDrainedHandsBackItsWorkAndNothingIsLostOrBlamed) {
  uint64_t handed_back = 0;
  for (uint64_t seed : {1, 2, 3, 4, 5, 6}) {
    SimulationOptions options;
    options.seed = seed;
    options.faults = kNoFaults;
    options.faults.drain = std::chrono::seconds(3);
    const SimulationResult result = Simulate(options);
    for (const std::string& what : result.broken) ADD_FAILURE() << "seed " << seed << ": " << what;
    EXPECT_EQ(result.quarantined, 0u) << "seed " << seed;
    handed_back += result.handed_back;
  }
  EXPECT_GT(handed_back, 0u);
}

TEST(Simulation, AWorkerWhoseDeviceHangsLosesItsLeasesAndTheOthersEndEverything) {
  for (uint64_t seed : {1, 2, 3, 4, 5, 6}) {
    SimulationOptions options;
    options.seed = seed;
    options.faults = kNoFaults;
    options.a_device_hangs = true;
    const SimulationResult result = Simulate(options);
    for (const std::string& what : result.broken) ADD_FAILURE() << "seed " << seed << ": " << what;
    EXPECT_GT(result.leases_lost, 0u) << "seed " << seed;
  }
}

}  // namespace
}  // namespace warpsmith::sim
