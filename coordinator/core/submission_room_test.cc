#include "coordinator/core/submission_room.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using testing::HasSubstr;

constexpr size_t kMegabyte = 1 << 20;
const ClientId kAlice("alice/client-1"), kAliceAgain("alice/client-2"), kBob("bob/client-3"),
    kHere("client-4");

TEST(SubmissionRoom, OneClientGetsHalfOfItUnderWhateverAddress) {
  SubmissionRoom room(10 * kMegabyte);
  room.Hold(JobId(1), kAlice, 4 * kMegabyte);
  EXPECT_TRUE(room.Check(kAliceAgain, kMegabyte / 2));
  const Status refused = room.Check(kAliceAgain, kMegabyte);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::kExhausted);
  EXPECT_THAT(refused.error().message, HasSubstr("4.0 MB of alice's submissions"));
  EXPECT_THAT(refused.error().message, HasSubstr("submit it again when some have ended"));
  EXPECT_TRUE(room.Check(kBob, 2 * kMegabyte));
}

TEST(SubmissionRoom, AllTogetherGetAllOfIt) {
  SubmissionRoom room(10 * kMegabyte);
  room.Hold(RunId(1), kHere, 7 * kMegabyte);  // without keys all are of this machine
  room.Hold(JobId(1), kAlice, 2 * kMegabyte);
  EXPECT_THAT(room.Check(kHere, kMegabyte).error().message, HasSubstr("9.0 MB of submissions"));
}

TEST(SubmissionRoom, WhatHasEndedTakesNothing) {
  SubmissionRoom room(10 * kMegabyte);
  room.Hold(RunId(1), kAlice, 4 * kMegabyte);
  room.Hold(JobId(1), kAlice, 100);
  room.Release(JobId(2));  // nobody's
  room.Release(RunId(1));
  room.Release(RunId(1));
  EXPECT_TRUE(room.Check(kAlice, 4 * kMegabyte));
  room.Release(JobId(1));
  EXPECT_EQ(room.bytes(), 0u);
}

TEST(SubmissionRoom, ManySmallOnesAreMuch) {
  SubmissionRoom room(kMegabyte);
  uint64_t count = 0;
  while (room.Check(kHere, 0)) room.Hold(JobId(++count), kHere, 0);
  EXPECT_EQ(count, 1024u);
}

TEST(SubmissionRoom, TenantsBehindOneKeyLeaveRoomForANewcomer) {
  SubmissionRoom room(1024 * kMegabyte);
  uint64_t jobs = 0;
  for (const char* tenant : {"a", "b", "c", "d", "e"}) {
    const Claim claim{.tenant = tenant};
    ASSERT_TRUE(room.Check(kAlice, 8 * kMegabyte, claim)) << tenant;
    while (room.Check(kAlice, kMegabyte, claim)) room.Hold(JobId(++jobs), kAlice, kMegabyte, claim);
  }
  EXPECT_THAT(room.Check(kAlice, kMegabyte, {.tenant = "a"}).error().message,
              HasSubstr("of tenant a's submissions"));
  EXPECT_LT(room.bytes(), 1024 * kMegabyte);
}

TEST(SubmissionRoom, OneTenantCannotTakeAllSetsOfDeviceNeeds) {
  SubmissionRoom room(10 * kMegabyte);
  Claim claim{.tenant = "vision", .needs = {.memory_gb = 1}};
  for (; room.Check(kAlice, 0, claim); ++claim.needs.memory_gb)
    room.Hold(JobId(claim.needs.memory_gb), kAlice, 0, claim);
  EXPECT_THAT(room.Check(kAlice, 0, claim).error().message,
              HasSubstr("32 different sets of device needs are in use"));
  claim.tenant = "speech";
  EXPECT_TRUE(room.Check(kAlice, 0, claim));
}

}  // namespace
}  // namespace warpsmith
