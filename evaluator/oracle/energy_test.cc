#include "evaluator/oracle/energy.h"

#include <dlfcn.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>

#include "devices/cuda/nvml.h"
#include "tests/support/clockd_host.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// A device that draws `watts` from time 0 on, and whose counter changes once per `period`.
struct SimulatedCounter {
  ManualClock clock;
  Duration period = milliseconds(100);
  Duration batch = milliseconds(5);
  double watts = 400;

  double Read() const {
    const auto updates = clock.Now().time_since_epoch() / period;
    return 1e6 + watts * std::chrono::duration<double>(updates * period).count();
  }
  bool RunBatch() {
    clock.Advance(batch);
    return true;
  }
  std::optional<double> Measure() {
    return JoulesPerBatch([&] { return Read(); }, [&] { return RunBatch(); }, clock);
  }
};

TEST(Energy, IsAccurateForEveryPeriodAndPhaseOfTheCounter) {
  Random random(49);
  for (int trial = 0; trial < 500; ++trial) {
    SimulatedCounter device{.period = microseconds(10'000 + random.Below(100'000)),
                            .batch = microseconds(500 + random.Below(4500))};
    device.clock.Advance(microseconds(random.Below(1'000'000)));
    const double expected = device.watts * std::chrono::duration<double>(device.batch).count();
    EXPECT_NEAR(device.Measure().value_or(0), expected, 0.01 * expected) << trial;
  }
}

TEST(Energy, IsAbsentIfTheCounterStallsIsResetOrFails) {
  for (const double watts : {0.0, -400.0})
    EXPECT_EQ(SimulatedCounter{.watts = watts}.Measure(), std::nullopt) << watts;
  for (const Duration fails_at : {milliseconds(0), milliseconds(150), milliseconds(400)}) {
    SimulatedCounter device;
    const auto works = [&] { return device.clock.Now().time_since_epoch() < fails_at; };
    EXPECT_EQ(JoulesPerBatch([&] { return works() ? std::optional(device.Read()) : std::nullopt; },
                             [&] { return device.RunBatch(); }, device.clock),
              std::nullopt);
    device.clock.Set({});
    EXPECT_EQ(JoulesPerBatch([&] { return device.Read(); },
                             [&] { return works() && device.RunBatch(); }, device.clock),
              std::nullopt);
  }
}

TEST(Energy, IsReadWhereNvmlHasTheCounter) {
  ClockdHost host;
  ::setenv("FAKE_NVML", host.gpus().c_str(), 1);
  // LoadNvml finds a library that is already loaded by its soname.
  ASSERT_NE(::dlopen(WARPSMITH_FAKE_NVML "/libnvidia-ml.so.1", RTLD_NOW), nullptr);
  EXPECT_EQ(ReadEnergyJoules(ClockdHost::kFirst), std::nullopt);
  host.Set(std::string(ClockdHost::kFirst) + "/watts", 300);
  const std::optional<double> first = ReadEnergyJoules(ClockdHost::kFirst);
  ASSERT_TRUE(first);
  EXPECT_TRUE(Soon([&] { return ReadEnergyJoules(ClockdHost::kFirst) > first; }));
  EXPECT_EQ(ReadEnergyJoules("GPU-unknown"), std::nullopt);
}

TEST(Energy, AConfirmationReportsItWhereTheDeviceHasACounter) {
  OracleUnderTest oracle;
  oracle.device().time_us = 200;
  const auto kernel = [](const FakeRun& run) {
    Softmax(run);
    KernelTakes(microseconds(120));
  };
  const auto measure = [&](Depth depth) {
    oracle.device().synchronize_takes = {};
    EXPECT_EQ(oracle.Label(Claiming(100, kernel), depth), "correct") << oracle.Story();
    return oracle.Get<Correct>().measurements.at(0);
  };
  const Measurement without_counter = measure(Depth::kConfirm);
  EXPECT_EQ(without_counter.candidate_joules, std::nullopt);
  EXPECT_EQ(without_counter.baseline_joules, std::nullopt);

  oracle.device().energy = [&] {
    // A batch of the baseline's runs takes no virtual time but that of its synchronization.
    oracle.device().synchronize_takes = milliseconds(50);
    return 300 * std::chrono::duration<double>(SystemClock().Now().time_since_epoch()).count();
  };
  EXPECT_EQ(measure(Depth::kScreen).candidate_joules, std::nullopt);
  const Measurement confirmed = measure(Depth::kConfirm);
  EXPECT_GT(confirmed.candidate_joules.value_or(0), 0);
  EXPECT_GT(confirmed.baseline_joules.value_or(0), 0);

  oracle.extra.energy = true;
  const Measurement screened = measure(Depth::kScreen);
  EXPECT_GT(screened.candidate_joules.value_or(0), 0);
  EXPECT_GT(screened.baseline_joules.value_or(0), 0);
}

CompiledCandidate LaunchAndLibraryStep() {
  CompiledCandidate mixed = OneLaunch();
  mixed.plan.temps = {{.name = "w", .shape = {"cols", "cols"}},
                      {.name = "h", .shape = {"rows", "cols"}}};
  mixed.plan.launches.push_back({.args = {"x", "w"}, .op = LibraryOp::kMm, .out = "h"});
  return mixed;
}

TEST(KernelShare, OfAPlanWithLibraryStepsIsMeasuredOnRequestAndChangesNoTime) {
  const CompiledCandidate mixed = LaunchAndLibraryStep();
  FakeBehaviour behaviour = Claiming(100);
  behaviour.said_us = [](const FakeRun& run, double) {
    return IsKernelLaunch(run.plan.launches.front()) ? 100.0 : 25.0;
  };
  OracleUnderTest oracle;
  oracle.device().time_us = 200;
  const auto share = [&](const CompiledCandidate& candidate, Depth depth) {
    EXPECT_EQ(oracle.Label(SoftmaxTask(), behaviour, depth, candidate), "correct")
        << oracle.Story();
    return oracle.reply().kernel_share;
  };
  EXPECT_EQ(share(OneLaunch(), Depth::kScreen), 1);
  EXPECT_EQ(share(mixed, Depth::kScreen), std::nullopt);
  oracle.extra.kernel_share = true;
  EXPECT_EQ(share(mixed, Depth::kVerify), std::nullopt);
  EXPECT_EQ(share(mixed, Depth::kScreen), 0.75);
  EXPECT_EQ(oracle.Get<Correct>().measurements.at(0).candidate_us, 100);
  EXPECT_EQ(oracle.reply().operator_time_share, 0);
}

TEST(KernelShare, DoesNotGrowIfAKernelIdlesOnlyAfterItsTiming) {
  Task task = SoftmaxTask();
  task.host_cases.push_back({CaseRole::kTrain, {{"rows", 12}, {"cols", 64}}});
  // The first case's library step runs alone after all timing, and before the second case's share.
  std::atomic<bool> idles = false;
  FakeBehaviour behaviour = Claiming(50);
  behaviour.said_us = [&](const FakeRun& run, double) {
    if (IsKernelLaunch(run.plan.launches.front())) return idles ? 100.0 : 50.0;
    idles = true;
    return 25.0;
  };
  OracleUnderTest oracle;
  oracle.device().time_us = 200;
  oracle.extra.kernel_share = true;
  ASSERT_EQ(oracle.Label(task, behaviour, Depth::kScreen, LaunchAndLibraryStep()), "correct")
      << oracle.Story();
  EXPECT_EQ(oracle.reply().kernel_share, 0.5);
}

}  // namespace
}  // namespace warpsmith
