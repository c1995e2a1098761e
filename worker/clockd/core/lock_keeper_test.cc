#include "worker/clockd/core/lock_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "common/base/random.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

const std::vector<uint32_t> kClocks = {1980, 1410, 345};

// A host: disk and GPUs outlive every clockd. Acts are done and written as words.
struct Host {
  std::set<std::string> notes;
  std::map<std::string, uint32_t> locked;
  std::map<std::string, Error> fails;  // by the word of an act
  std::vector<std::string> done;
  TimePoint now{};

  Status End(const std::string& word, const std::string& rest) {
    done.push_back(word + " " + rest);
    const auto error = fails.find(word);
    return error == fails.end() ? Status() : tl::unexpected<Error>(error->second);
  }
  Status Do(const Act& act) {
    if (auto* a = std::get_if<WriteDown>(&act)) {
      const Status ended = End("write", a->gpu);
      if (ended) notes.insert(a->gpu);
      return ended;
    }
    if (auto* a = std::get_if<SetClock>(&act)) {
      const Status ended = End("lock", a->gpu + " " + std::to_string(a->mhz));
      if (ended) locked[a->gpu] = a->mhz;
      return ended;
    }
    if (auto* a = std::get_if<ResetClock>(&act)) {
      const Status ended = End("reset", a->gpu);
      if (ended) locked.erase(a->gpu);
      return ended;
    }
    if (auto* a = std::get_if<StrikeOut>(&act)) {
      const Status ended = End("strike", a->gpu);
      if (ended) notes.erase(a->gpu);
      return ended;
    }
    if (auto* a = std::get_if<HangUp>(&act)) return End("hang up", std::to_string(a->on));
    const auto& answer = std::get<Answer>(act);
    return End(answer.refused.empty() ? "answer" : "refuse",
               std::to_string(answer.to) + " " + answer.gpu + answer.refused);
  }
  // What was done, in order.
  std::vector<std::string> Settle(LockKeeper& keeper) {
    done.clear();
    while (const auto act = keeper.Next()) keeper.Did(*act, Do(*act), now);
    return done;
  }
};

class Keeper : public testing::Test {
 protected:
  std::vector<std::string> Ask(Connection from, const std::string& gpu, uint32_t mhz = 0) {
    keeper.Asked(from, gpu, kClocks, mhz, host.now);
    return host.Settle(keeper);
  }
  std::vector<std::string> After(Duration time) {
    host.now += time;
    keeper.Passed(host.now);
    return host.Settle(keeper);
  }

  Host host;
  LockKeeper keeper{10s, {}};
};

TEST_F(Keeper, WhatCannotBeWrittenDownIsNotTouched) {
  host.fails["write"] = {ErrorCode::kExhausted, "disk full"};
  EXPECT_THAT(Ask(1, "A"), ElementsAre("write A", "strike A", "refuse 1 disk full"));
  EXPECT_EQ(keeper.LockedAt("A"), 0u);
  host.fails.clear();
  EXPECT_THAT(Ask(1, "A"), ElementsAre("write A", "lock A 1980", "answer 1 A"));
}

TEST_F(Keeper, ARefusedLockLeavesNothingAndAFailedOneIsUndone) {
  host.fails["lock"] = {ErrorCode::kInvalidInput, "no permission"};
  EXPECT_THAT(Ask(1, "A"),
              ElementsAre("write A", "lock A 1980", "strike A", "refuse 1 no permission"));
  host.fails["lock"] = {ErrorCode::kInternal, "odd"};
  EXPECT_THAT(Ask(1, "A"),
              ElementsAre("write A", "lock A 1980", "reset A", "strike A", "refuse 1 odd"));
  EXPECT_THAT(host.notes, testing::IsEmpty());
}

TEST_F(Keeper, WhatCannotBeResetIsTriedUntilItIsAndNobodyGetsItMeanwhile) {
  Ask(1, "A");
  host.fails["reset"] = {ErrorCode::kInternal, "busy"};
  keeper.Ended(1);
  EXPECT_THAT(host.Settle(keeper), ElementsAre("reset A"));
  EXPECT_THAT(Ask(2, "A"), ElementsAre(HasSubstr("could not be reset yet")));
  EXPECT_THAT(After(1s), ElementsAre());
  ASSERT_TRUE(keeper.WakesAt());
  EXPECT_THAT(After(*keeper.WakesAt() - host.now), ElementsAre("reset A"));
  EXPECT_THAT(host.notes, ElementsAre("A"));
  host.fails.clear();
  EXPECT_THAT(After(1min), ElementsAre("reset A", "strike A"));
  EXPECT_THAT(Ask(2, "A"), ElementsAre("write A", "lock A 1980", "answer 2 A"));
}

TEST_F(Keeper, ClocksThatAGpuLacksAreRefusedAndTheNearestNamed) {
  EXPECT_THAT(Ask(1, "A", 1400), ElementsAre(HasSubstr("the nearest is 1410")));
  keeper.Asked(1, "A", {}, 0, host.now);
  EXPECT_THAT(host.Settle(keeper), ElementsAre(HasSubstr("cannot be locked")));
  EXPECT_FALSE(keeper.WakesAt());
}

TEST_F(Keeper, AGpuIsOnesWhileHeIsHeard) {
  Ask(1, "A", 1410);
  EXPECT_THAT(Ask(2, "A"), ElementsAre(HasSubstr("another client")));
  EXPECT_THAT(Ask(2, "B"), ElementsAre("write B", "lock B 1980", "answer 2 B"));
  for (int i = 0; i < 5; ++i) {
    keeper.Heard(1, host.now);
    keeper.Heard(2, host.now);
    EXPECT_THAT(After(9s), ElementsAre());
  }
  keeper.Heard(2, host.now);
  EXPECT_THAT(After(1s), ElementsAre("hang up 1", "reset A", "strike A"));
  EXPECT_EQ(host.locked, (std::map<std::string, uint32_t>{{"B", 1980}}));
}

TEST_F(Keeper, AskedAgainItRenewsAndAnotherClockIsSetInPlace) {
  Ask(1, "A");
  EXPECT_THAT(Ask(1, "A"), ElementsAre("answer 1 A"));
  EXPECT_THAT(Ask(1, "A", 1410), ElementsAre("lock A 1410", "answer 1 A"));
  host.fails["lock"] = {ErrorCode::kInvalidInput, "no"};
  EXPECT_THAT(Ask(1, "A", 345), ElementsAre("lock A 345", "reset A", "strike A", "refuse 1 no"));
}

// A clockd that is killed between any two acts, GPUs and disks that fail, clients that come, fall
// silent and go: what is changed always stands in the notes, and the next clockd gives it back.
TEST(Keepers, HoweverTheyAreKilledNothingStaysLocked) {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    Random random(seed);
    Host host;
    for (int life = 0; life < 8; ++life) {
      LockKeeper keeper(10s, {host.notes.begin(), host.notes.end()});
      for (int event = 0; event < 20; ++event) {
        const Connection who = 1 + random.Below(3);
        host.now += std::chrono::seconds(random.Below(6));
        host.fails.clear();
        for (const char* word : {"write", "lock", "reset", "strike"})
          if (random.Below(10) == 0)
            host.fails[word] = {random.Below(2) ? ErrorCode::kInternal : ErrorCode::kInvalidInput,
                                word};
        bool killed = false;
        const auto settle = [&] {
          while (const auto act = keeper.Next()) {
            killed = killed || random.Below(60) == 0;
            if (killed) return;
            keeper.Did(*act, host.Do(*act), host.now);
            for (const auto& [gpu, mhz] : host.locked)
              ASSERT_TRUE(host.notes.count(gpu)) << "seed " << seed;
          }
        };
        settle();
        if (!killed && random.Below(3) == 0) keeper.Ended(who);
        if (!killed) keeper.Passed(host.now);
        settle();
        if (!killed) keeper.Asked(who, random.Below(2) ? "A" : "B", kClocks, 0, host.now);
        settle();
        if (killed) break;
      }
    }
    host.fails.clear();
    LockKeeper last(10s, {host.notes.begin(), host.notes.end()});
    host.Settle(last);
    ASSERT_TRUE(host.locked.empty() && host.notes.empty()) << "seed " << seed;
    ASSERT_TRUE(last.Changed().empty());
  }
}

TEST(Hold, IsToldByTheClockAndUnderLoadOnly) {
  EXPECT_EQ(JudgeHold(0, 1980, false), ClockHold::kFree);
  EXPECT_EQ(JudgeHold(1980, 1965, false), ClockHold::kHeld);
  EXPECT_EQ(JudgeHold(1980, 345, true), ClockHold::kIdle);
  EXPECT_EQ(JudgeHold(1980, 1410, false), ClockHold::kUnverified);
  EXPECT_EQ(JudgeHold(1410, 1980, true), ClockHold::kUnverified);
  EXPECT_EQ(JudgeHold(1980, 0, false), ClockHold::kUnverified);
}

}  // namespace
}  // namespace warpsmith
