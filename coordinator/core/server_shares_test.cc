#include "coordinator/core/server_shares.h"

#include <gtest/gtest.h>

#include <cmath>
#include <vector>

#include "common/base/random.h"

namespace warpsmith {
namespace {

constexpr double kServerRoom = 1440;

TEST(RoomOfClaim, FollowsTheWeightsOfTenantsAndThenOfTheirRuns) {
  const std::vector<ServerClaim> claims = {
      {.tenant = "a", .tenant_weight = 8, .weight = 3, .demand = INFINITY},
      {.tenant = "a", .tenant_weight = 8, .demand = INFINITY},
      {.tenant = "b", .weight = 100, .demand = INFINITY}};
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 0), 960, 1e-6);
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 1), 320, 1e-6);
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 2), 160, 1e-6);
}

TEST(RoomOfClaim, ALowerClassGetsASmallShareAndWhatIsUnused) {
  std::vector<ServerClaim> claims = {{.rank = 0, .demand = INFINITY}, {.rank = 2}};
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 1), kServerRoom / 32, 1e-6);
  claims[0].demand = 440;
  claims[1].demand = INFINITY;
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 1), 1000, 1e-6);
  EXPECT_NEAR(RoomOfClaim(kServerRoom, claims, 0), kServerRoom * 31 / 32, 1e-6);
}

TEST(RoomOfClaim, RunsThatWantMoreFillTheServersAndNoneStarves) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    std::vector<ServerClaim> claims(1 + random.Below(6));
    for (ServerClaim& claim : claims) {
      const uint64_t tenant = random.Below(3);
      claim = {random.Below(6), std::to_string(tenant), 1.0 + static_cast<double>(tenant),
               1.0 + static_cast<double>(random.Below(8)), INFINITY};
    }
    double total = 0;
    for (size_t i = 0; i < claims.size(); ++i) {
      EXPECT_GT(RoomOfClaim(kServerRoom, claims, i), 0);
      total += RoomOfClaim(kServerRoom, claims, i);
    }
    EXPECT_NEAR(total, kServerRoom, 1e-6);
  }
}

}  // namespace
}  // namespace warpsmith
