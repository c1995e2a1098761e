#include "learner/core/relay_chain.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>

#include "common/base/random.h"

namespace warpsmith {
namespace {

// Simulates a chain in ticks of one report per puller. A sound link carries kRate bytes per tick.
class RelayChainTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kRate = 1000, kTicks = 400, kSize = kRate * kTicks;
  struct SimulatedPuller {
    uint64_t received = 0, upload = kRate, download = kRate;
    int dies_at = std::numeric_limits<int>::max();
    bool corrupt = false;  // Its successor rejects it, as it also rejects an unreachable relay.
    std::string rejected;
  };

  // Returns the tick at which all pullers with a sound link and life had the weights.
  int Run() {
    RelayChain chain(kSize);
    for (int tick = 1; tick < 100'000; ++tick) {
      bool done = true;
      for (size_t index = 0; index < pullers_.size(); ++index) {
        SimulatedPuller& puller = pullers_[index];
        if (tick >= puller.dies_at || puller.received == kSize) continue;
        const auto report = [&] {
          const std::string name = std::to_string(index);
          return chain.SourceFor(TimePoint{} + tick * std::chrono::milliseconds(500), name,
                                 {{name, ""}, puller.received, 0, puller.rejected});
        };
        Download(tick, puller, report().endpoint);
        if (puller.received == kSize) (void)report();
        done = done && (puller.received == kSize || puller.download < kRate);
      }
      if (done) return tick;
    }
    return std::numeric_limits<int>::max();
  }

  void Download(int tick, SimulatedPuller& puller, const std::string& from) {
    uint64_t bytes = std::min(puller.download, kSize - puller.received);
    if (from.empty()) {
      learner_sent_ += bytes;
    } else {
      const SimulatedPuller& source = pullers_.at(std::stoul(from));
      bytes = std::min(
          {bytes, source.upload, source.received - std::min(source.received, puller.received)});
      if (source.corrupt) puller.rejected = from;
      if (source.corrupt || tick >= source.dies_at) bytes = 0;
    }
    puller.received += bytes;
  }

  std::vector<SimulatedPuller> pullers_{8};
  uint64_t learner_sent_ = 0;
};

TEST_F(RelayChainTest, TheLearnerSendsOneCopyAndTheTimeDoesNotGrowWithThePullers) {
  pullers_.resize(64);
  EXPECT_EQ(Run(), kTicks);
  EXPECT_EQ(learner_sent_, kSize);
}

TEST_F(RelayChainTest, OneFaultyRelayAnywhereCostsLittleTimeAndAtMostASecondCopy) {
  const SimulatedPuller faults[] = {
      {.dies_at = 100}, {.corrupt = true}, {.upload = 0}, {.upload = kRate / 100}};
  for (size_t index = 0; index < 8; ++index) {
    for (const SimulatedPuller& fault : faults) {
      pullers_.assign(8, {});
      pullers_[index] = fault;
      learner_sent_ = 0;
      EXPECT_LT(Run(), kTicks * 5 / 4) << index << " " << &fault - faults;
      EXPECT_LE(learner_sent_, 2 * kSize) << index << " " << &fault - faults;
    }
  }
}

TEST_F(RelayChainTest, APullerWithASlowDownloadIsBypassed) {
  pullers_[3].download = kRate / 100;
  EXPECT_LT(Run(), kTicks * 5 / 4);
  EXPECT_EQ(learner_sent_, kSize);
}

TEST_F(RelayChainTest, PullersThatCannotReachEachOtherFallBackToTheLearner) {
  pullers_.assign(64, {.corrupt = true});
  EXPECT_LT(Run(), kTicks * 5 / 4);
}

TEST_F(RelayChainTest, EverySoundPullerFinishesUnderAnyMixOfFaults) {
  Random random(1);
  for (int round = 0; round < 50; ++round) {
    for (SimulatedPuller& puller : pullers_) {
      puller = {.upload = random.Below(3) == 0 ? random.Below(kRate) : kRate,
                .corrupt = random.Below(5) == 0};
      if (random.Below(4) == 0) puller.dies_at = static_cast<int>(random.Below(kTicks));
    }
    ASSERT_LT(Run(), 8 * kTicks) << "round " << round;
  }
}

TEST(RelayChain, APullerThatStartsAgainMovesToTheEnd) {
  RelayChain chain(100);
  const RelayReport first{.address = {"a", "key"}}, second{.address = {"b", ""}};
  EXPECT_EQ(chain.SourceFor({}, "1", first).endpoint, "");
  EXPECT_EQ(chain.SourceFor({}, "2", second), first.address);
  EXPECT_EQ(chain.SourceFor({}, "3", first), second.address);
  EXPECT_EQ(chain.SourceFor({}, "2", second).endpoint, "");
}

}  // namespace
}  // namespace warpsmith
