#include "policy/llm/core/kv_reservations.h"

#include <gmock/gmock.h>

#include <array>
#include <chrono>

namespace warpsmith {
namespace {

// Replica 0 has a cache of 10,000 tokens, and eight conversations of 1,000 tokens.
class KvReservationsTest : public testing::Test {
 protected:
  KvReservationsTest() {
    for (uint64_t id = 1; id <= 8; ++id) {
      EXPECT_TRUE(Starts(id));
      Replies(id, 1000);
      EXPECT_TRUE(Starts(id));
    }
    reservations_.Observe(0, {.usage = 0.8, .running = 8});
  }
  bool Starts(uint64_t id) {
    const bool admitted = !reservations_.Admit(now_, id, std::array<size_t, 1>{0}).empty();
    if (admitted) reservations_.Started(id, 0);
    return admitted;
  }
  void Replies(uint64_t id, int64_t tokens) { reservations_.Replied(now_, id, tokens, 0); }

  TimePoint now_{std::chrono::hours(1)};
  KvReservations reservations_{2};
};

TEST_F(KvReservationsTest, AnIdleConversationKeepsItsRoomUntilItEndsOrExpires) {
  Replies(1, 1500);
  Replies(2, 1000);
  EXPECT_EQ(reservations_.Capacity(0), 9);
  EXPECT_FALSE(Starts(9));
  reservations_.Release(2);
  EXPECT_TRUE(Starts(9));
  EXPECT_FALSE(Starts(10));
  now_ += std::chrono::minutes(1);
  EXPECT_TRUE(Starts(10));
  EXPECT_FALSE(reservations_.has_waiting());
}

TEST_F(KvReservationsTest, AConversationThatOverflowsTheCacheWaitsAheadOfNewerOnes) {
  Replies(1, 2500);
  EXPECT_TRUE(Starts(1));
  Replies(2, 2500);
  EXPECT_FALSE(Starts(2));
  Replies(3, 1000);
  EXPECT_TRUE(Starts(3));
  reservations_.Release(3);
  EXPECT_FALSE(Starts(9));
  EXPECT_FALSE(Starts(2));
  reservations_.Release(1);
  EXPECT_TRUE(Starts(2));
  EXPECT_TRUE(Starts(9));
}

TEST_F(KvReservationsTest, OtherClientsCountButCannotStarveAWorker) {
  for (uint64_t id = 5; id <= 8; ++id) reservations_.Release(id);
  reservations_.Observe(0, {.usage = 0.9, .running = 9, .unreserved = 5});
  EXPECT_FALSE(Starts(9));
  for (uint64_t id = 1; id <= 4; ++id) reservations_.Release(id);
  EXPECT_TRUE(Starts(9));
  Replies(9, 50'000);
  EXPECT_TRUE(Starts(9));
}

TEST_F(KvReservationsTest, AReplicaWithoutAReportedUsageHasNoLimit) {
  Replies(1, 1500);
  for (uint64_t id = 9; id < 100; ++id) {
    ASSERT_THAT(reservations_.Admit(now_, id, std::array<size_t, 2>{0, 1}),
                testing::ElementsAre(1));
    reservations_.Started(id, 1);
  }
  EXPECT_EQ(reservations_.Capacity(1), std::nullopt);
}

}  // namespace
}  // namespace warpsmith
