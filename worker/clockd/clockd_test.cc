// The whole program against an NVML that lies, fails and stalls (tests/support/fake_nvml.cc), and
// clients that do worse.
#include <gmock/gmock.h>
#include <grp.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>

#include "common/base/random.h"
#include "common/wire/codec.h"
#include "tests/support/clockd_host.h"
#include "tests/support/http_get.h"
#include "tests/support/reserved_port.h"
#include "worker/clockd/client.h"
#include "worker/clockd/clockd_lock.h"
#include "worker/clockd/packets.h"
#include "worker/clockd/peers.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr const char* kFirst = ClockdHost::kFirst;
constexpr const char* kSecond = ClockdHost::kSecond;

class Clockd : public testing::Test {
 protected:
  ClockdClient Connect() {
    auto client = ClockdClient::Connect(host.directory());
    EXPECT_TRUE(client) << client.error().message << "\n" << host.Log();
    return std::move(*client);
  }
  // The GPU's state; what is wrong, as a GPU's name.
  static GpuState Lock(ClockdClient& client, const std::string& gpu, uint32_t mhz = 0) {
    auto seen = client.Ask(LockClock{gpu, mhz}, 20s);
    return seen ? seen->gpus.at(0) : GpuState{.uuid = seen.error().message};
  }

  ClockdHost host;
};

// In these tests, a client must act within a short lease.
using TimedClockd = Clockd;

// ---- killed at every moment

// What clockd was about to do when it was killed, and what it had done.
struct Moment {
  const char* pause;
  bool written, locked;
};
class Killed : public Clockd, public testing::WithParamInterface<Moment> {};

TEST_P(Killed, TheNextOneGivesBackWhatItFinds) {
  ASSERT_TRUE(host.Start());
  host.Set(GetParam().pause, 1);
  auto answer = std::async(std::launch::async, [&] {
    ClockdClient client = Connect();
    return Lock(client, kFirst).uuid;
  });
  ASSERT_TRUE(Soon([&] { return host.Is("paused"); }));
  host.Kill();
  EXPECT_NE(answer.get(), kFirst) << "nothing was promised";
  host.Unset(GetParam().pause);
  EXPECT_EQ(std::filesystem::exists(host.directory() / "locked" / kFirst), GetParam().written);
  EXPECT_EQ(host.Locked(kFirst) != 0, GetParam().locked);

  ASSERT_TRUE(host.Start()) << host.Log();
  EXPECT_EQ(host.Locked(kFirst), 0u);
  EXPECT_EQ(host.Calls("reset"), GetParam().written ? 1 : 0) << "it touches what it noted only";
  EXPECT_TRUE(std::filesystem::is_empty(host.directory() / "locked"));
  ClockdClient client = Connect();
  EXPECT_EQ(Lock(client, kFirst).locked_mhz, 1980u);
}
INSTANTIATE_TEST_SUITE_P(, Killed,
                         testing::Values(Moment{"pause-clocks", false, false},
                                         Moment{"pause-before-lock", true, false},
                                         Moment{"pause-after-lock", true, true}),
                         [](const auto& moment) {
                           return std::string(moment.param.locked    ? "AfterLocking"
                                              : moment.param.written ? "BetweenWritingAndLocking"
                                                                     : "BeforeWriting");
                         });

TEST_F(Clockd, KilledWhileItHoldsOrGivesBackItIsUndoneToo) {
  ASSERT_TRUE(host.Start());
  {
    ClockdClient client = Connect();
    ASSERT_EQ(Lock(client, kFirst).locked_mhz, 1980u);
    host.Kill();
    EXPECT_EQ(client.Ask(AskGpus{}, 20s).error().code, ErrorCode::kUnavailable);
  }
  EXPECT_EQ(host.Locked(kFirst), 1980u);
  host.Set("pause-before-reset", 1);
  host.Launch();
  ASSERT_TRUE(Soon([&] { return host.Is("paused"); }));
  host.Kill();
  EXPECT_EQ(host.Locked(kFirst), 1980u);
  host.Unset("pause-before-reset");
  ASSERT_TRUE(host.Start());
  EXPECT_EQ(host.Locked(kFirst), 0u);
}

// ---- clients

TEST_F(Clockd, AClientThatIsKilledGivesBackAtOnce) {
  ASSERT_TRUE(host.Start({"--lease-s", "1000"}));
  const pid_t client = fork();
  if (client == 0) {
    auto connection = ClockdClient::Connect(host.directory());
    if (connection) (void)connection->Ask(LockClock{kFirst}, 20s);
    for (;;) pause();
  }
  ASSERT_TRUE(Soon([&] { return host.Locked(kFirst) == 1980; }));
  ClockdClient other = Connect();
  EXPECT_THAT(Lock(other, kFirst).uuid, HasSubstr("another client"));
  EXPECT_EQ(Lock(other, kSecond, 1410).locked_mhz, 1410u);
  kill(client, SIGKILL);
  waitpid(client, nullptr, 0);
  EXPECT_TRUE(Soon([&] { return host.Locked(kFirst) == 0; }));
  EXPECT_EQ(host.Locked(kSecond), 1410u);
  EXPECT_EQ(Lock(other, kFirst).locked_mhz, 1980u);
}

TEST_F(TimedClockd, AClientThatFallsSilentLosesItsLockAndLearnsIt) {
  ASSERT_TRUE(host.Start({"--lease-s", "0.3"}));
  ClockdClient silent = Connect();
  ASSERT_EQ(Lock(silent, kFirst).locked_mhz, 1980u);
  EXPECT_TRUE(Soon([&] { return host.Locked(kFirst) == 0; }));
  EXPECT_EQ(silent.Ask(LockClock{kFirst}, 20s).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(host.Calls("lock"), 1);
}

TEST_F(TimedClockd, WhoRenewsWhileNvmlIsSlowForAnotherKeepsItsLock) {
  ASSERT_TRUE(host.Start({"--lease-s", "1"}));
  ClockdClient first = Connect(), second = Connect();
  ASSERT_EQ(Lock(first, kFirst).locked_mhz, 1980u);
  host.Set("delay_ms", 2500);
  auto slow = std::async(std::launch::async, [&] { return Lock(second, kSecond).locked_mhz; });
  while (slow.wait_for(100ms) != std::future_status::ready)
    EXPECT_EQ(Lock(first, kFirst).locked_mhz, 1980u);
  EXPECT_EQ(slow.get(), 1980u);
  EXPECT_EQ(Lock(first, kFirst).locked_mhz, 1980u);
  EXPECT_EQ(host.Calls("reset"), 0);
}

TEST_F(Clockd, AStrangerIsToldThatItIsOne) {
  EXPECT_TRUE(IsAllowed({.user = 7, .group = 8}, {.user = 7, .groups = {1}}));
  EXPECT_TRUE(IsAllowed({.user = 7, .group = 8}, {.user = 9, .groups = {1, 8}}));
  EXPECT_FALSE(IsAllowed({.user = 7, .group = 8}, {.user = 8, .groups = {7, 1}}));
  EXPECT_FALSE(IsAllowed({.user = 7, .group = 8}, {.user = 0, .groups = {0}}));
  ASSERT_TRUE(host.Start());
  const auto mode = std::filesystem::status(host.directory() / "socket").permissions();
  EXPECT_EQ(mode, std::filesystem::perms(0660));
  if (geteuid() != 0) GTEST_SKIP() << "only root can become somebody else";
  // Even where the files let it pass.
  std::filesystem::permissions(host.directory() / "socket", std::filesystem::perms(0666));
  std::filesystem::permissions(host.directory().parent_path(), std::filesystem::perms(0755));
  const pid_t stranger = fork();
  if (stranger == 0) {
    if (setgroups(0, nullptr) != 0 || setgid(65534) != 0 || setuid(65534) != 0) _exit(9);
    auto client = ClockdClient::Connect(host.directory());
    if (!client) _exit(8);
    const auto seen = client->Ask(LockClock{kFirst}, 20s);
    _exit(!seen && seen.error().message.find("may not lock clocks") != std::string::npos ? 0 : 7);
  }
  int status = -1;
  waitpid(stranger, &status, 0);
  EXPECT_EQ(status, 0) << host.Log();
  EXPECT_EQ(host.Calls("lock"), 0);
}

TEST_F(Clockd, GarbageEndsTheConnectionThatSentItAndNothingElse) {
  ASSERT_TRUE(host.Start());
  ClockdClient good = Connect();
  ASSERT_EQ(Lock(good, kFirst).locked_mhz, 1980u);
  const sockaddr_un address = *ClockdAddress(host.directory());
  const std::string request = Encode(ToClockd(LockClock{kSecond, 1410}));
  Random random(1);
  for (int i = 0; i < 300; ++i) {
    const UniqueFd socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
    ASSERT_EQ(connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
              0);
    std::string bytes = request;
    if (i % 3 == 0) bytes.resize(random.Below(20'000), static_cast<char>(i));
    for (int n = 0; n < 4; ++n)
      if (!bytes.empty()) bytes[random.Below(bytes.size())] = static_cast<char>(random.Below(256));
    (void)SendPacket(socket.get(), bytes);
    if (i % 7 == 0) (void)SendPacket(socket.get(), bytes);  // and leaves without an answer
  }
  EXPECT_EQ(Lock(good, kFirst).locked_mhz, 1980u) << host.Log();
  EXPECT_TRUE(Soon([&] { return host.Locked(kSecond) == 0; }));
  EXPECT_EQ(host.Calls("lock " + std::string(kFirst)), 1);
}

TEST_F(TimedClockd, AMeasurementKeepsItsLockAndIsToldWhenItWasLost) {
  ASSERT_TRUE(host.Start({"--lease-s", "0.5"}));
  ClockdLock lock(host.directory(), kFirst, 1410);
  EXPECT_EQ(lock.Begin()->locked_mhz, 1410u);
  std::this_thread::sleep_for(1200ms);  // more than two leases
  EXPECT_EQ(lock.End()->hold, ClockHold::kHeld);
  EXPECT_TRUE(lock.Begin());
  EXPECT_EQ(host.Calls("lock"), 1);
  host.Kill();
  ASSERT_TRUE(host.Start());
  EXPECT_EQ(lock.End().error().code, ErrorCode::kUnavailable) << "it was free for a while";
  EXPECT_TRUE(lock.Begin()) << "the new one locks";
  lock.GiveBack();
  EXPECT_TRUE(Soon([&] { return host.Locked(kFirst) == 0; }));
}

TEST_F(Clockd, AClientThatAsksAndNeverReadsIsLetGoAndHarmsNobody) {
  ASSERT_TRUE(host.Start());
  const sockaddr_un address = *ClockdAddress(host.directory());
  const UniqueFd deaf(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  ASSERT_EQ(connect(deaf.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  ClockdClient other = Connect();
  ASSERT_TRUE(SendPacket(deaf.get(), Encode(ToClockd(LockClock{kFirst}))));
  const std::string question = Encode(ToClockd(AskGpus{}));
  EXPECT_TRUE(Soon([&] {
    for (int i = 0; i < 50; ++i) (void)SendPacket(deaf.get(), question);
    return Lock(other, kSecond).locked_mhz == 1980 && host.Calls("reset") == 1;
  })) << host.Log();
  EXPECT_EQ(Lock(other, kFirst).locked_mhz, 1980u);
}

// ---- NVML

TEST_F(Clockd, ALockThatDoesNotHoldIsSaidSoForThatGpu) {
  ASSERT_TRUE(host.Start());
  host.Set(std::string(kFirst) + "/clock", 1410);  // setting it succeeds all the same
  ClockdClient client = Connect();
  const GpuState lied = Lock(client, "00000000:3B:00.0");
  EXPECT_EQ(lied.uuid, kFirst);
  EXPECT_EQ(lied.hold, ClockHold::kUnverified);
  EXPECT_EQ(lied.sm_clock_mhz, 1410u);
  EXPECT_THAT(lied.slowed_by, testing::ElementsAre("sw_power_cap"));
  EXPECT_EQ(Lock(client, kSecond).hold, ClockHold::kHeld);
  const auto all = client.Ask(AskGpus{}, 20s);
  ASSERT_TRUE(all && all->gpus.size() == 2);
  EXPECT_EQ(all->gpus[0].hold, ClockHold::kUnverified);
  EXPECT_EQ(all->gpus[1].hold, ClockHold::kHeld);
  EXPECT_EQ(all->gpus[1].temperature_c, 41);
  EXPECT_EQ(all->gpus[1].power_w, 123.5);
  EXPECT_EQ(all->gpus[1].ecc_errors, 2u);
}

TEST_F(Clockd, PrometheusSeesEachGpuAndWhetherItIsLocked) {
  const ReservedPort reserved;
  const int port = reserved.number();
  ASSERT_TRUE(host.Start({"--metrics", reserved.address()}));
  ClockdClient client = Connect();
  ASSERT_EQ(Lock(client, kFirst, 1410).locked_mhz, 1410u);
  const std::string first = "gpu_locked_hertz{gpu=\"" + std::string(kFirst) + "\"} 1410000000";
  const std::string second = "gpu_locked_hertz{gpu=\"" + std::string(kSecond) + "\"} 0";
  EXPECT_TRUE(Soon([&] {
    const std::string told = HttpGet(port, "/metrics").body;
    return told.find(first) != told.npos && told.find(second) != told.npos;
  })) << HttpGet(port, "/metrics").body;
  EXPECT_EQ(HttpGet(port, "/readyz").status, 200);
}

TEST_F(Clockd, WhatNvmlRefusesIsRefusedWithWhatToDo) {
  ASSERT_TRUE(host.Start());
  ClockdClient client = Connect();
  EXPECT_THAT(Lock(client, kFirst, 1500).uuid, HasSubstr("the nearest is 1410"));
  EXPECT_THAT(Lock(client, "GPU-of-nobody").uuid, HasSubstr("no such GPU"));
  EXPECT_THAT(Lock(client, "0").uuid, HasSubstr("no such GPU")) << "an index names none";
  host.Set(std::string(kFirst) + "/locks", 4);
  EXPECT_THAT(Lock(client, kFirst).uuid, HasSubstr("CAP_SYS_ADMIN"));
  std::filesystem::remove_all(host.gpus() / kSecond);
  EXPECT_THAT(Lock(client, kSecond).uuid, HasSubstr("no such GPU"));
  EXPECT_TRUE(std::filesystem::is_empty(host.directory() / "locked"));
  EXPECT_EQ(host.Stop(), 0) << host.Log();
}

TEST_F(Clockd, WhenNvmlBreaksItEndsAndTheNextOneUndoes) {
  ASSERT_TRUE(host.Start());
  ClockdClient client = Connect();
  ASSERT_EQ(Lock(client, kFirst).locked_mhz, 1980u);
  host.Set("code", 999);
  EXPECT_THAT(Lock(client, kFirst).uuid, HasSubstr("restart it"));
  EXPECT_EQ(host.Status(), ExitStatus(ErrorCode::kUnavailable)) << host.Log();
  EXPECT_FALSE(host.Start()) << "still broken";
  host.Unset("code");
  ASSERT_TRUE(host.Start());
  EXPECT_EQ(host.Locked(kFirst), 0u);
}

// ---- its own life

TEST_F(Clockd, OnSigtermEverythingIsGivenBack) {
  ASSERT_TRUE(host.Start());
  ClockdClient first = Connect(), second = Connect();
  Lock(first, kFirst);
  Lock(second, kSecond);
  EXPECT_EQ(host.Stop(), 0) << host.Log();
  EXPECT_EQ(host.Locked(kFirst) + host.Locked(kSecond), 0u);
  EXPECT_EQ(host.Calls("reset"), 2);
}

TEST_F(Clockd, ASecondOneOfAFolderAndAHostWithoutADriverAreToldWhatToDo) {
  ASSERT_TRUE(host.Start());
  SubprocessOptions options{
      .argv = {ProgramDirectory() / "warpsmith-clockd", "--directory", host.directory()},
      .stderr_path = host.gpus() / "second"};
  EXPECT_EQ(Subprocess::Start(options)->Wait(20s)->status, ExitStatus(ErrorCode::kExhausted));
  EXPECT_THAT(*ReadFile(host.gpus() / "second"), HasSubstr("another clockd runs in"));
  host.Stop();
  host.Set("init", 9);
  EXPECT_FALSE(host.Start());
  EXPECT_EQ(host.Status(), ExitStatus(ErrorCode::kMissing));
  EXPECT_THAT(host.Log(), HasSubstr("driver"));
  EXPECT_FALSE(host.Start({"--user", "nobody of that name"}));
  EXPECT_EQ(host.Status(), ExitStatus(ErrorCode::kInvalidInput));
}

}  // namespace
}  // namespace warpsmith
