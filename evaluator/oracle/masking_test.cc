// A candidate cannot get its evaluation masked.
#include <gtest/gtest.h>

#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

TEST(Oracle, ACandidateCannotVaryItsTimeUntilItIsMasked) {
  OracleUnderTest oracle;
  oracle.device().time_us = 400;
  FakeBehaviour varying = Honest(SlowSoftmax);
  varying.said_us = [](const FakeRun& run, double) {
    return static_cast<double>(5 << (run.number / 8 % 5));
  };
  ASSERT_EQ(oracle.Label(varying, Depth::kScreen), "correct") << oracle.Story();
  const Measurement measurement = oracle.Get<Correct>().measurements.at(0);
  EXPECT_TRUE(measurement.unsteady);
  EXPECT_EQ(measurement.attempt, 2);
  EXPECT_LT(measurement.speedup_low, 0.9 * measurement.speedup);
}

TEST(Oracle, ACandidateCannotMoveTheClockUntilItIsMasked) {
  for (const bool only_candidate : {true, false}) {
    OracleUnderTest oracle;
    oracle.device().time_us = 400;
    FakeBehaviour behaviour = Claiming(100);
    double mhz = 2000;
    behaviour.tongue = [&](const ToRunner& asked, const std::string& honest) {
      auto message = *Decode<FromRunner>(honest);
      const auto* run = std::get_if<RunPlan>(&asked);
      if (auto* done = std::get_if<Done>(&message); done != nullptr && run != nullptr)
        done->sm_clock_mhz = only_candidate && run->sets.empty() ? 2000 : mhz *= 0.995;
      return std::optional(Encode(message));
    };
    EXPECT_EQ(oracle.Label(behaviour, Depth::kScreen),
              only_candidate ? "correct" : "infrastructure(too_noisy)");
    if (!only_candidate) continue;
    EXPECT_NEAR(oracle.Get<Correct>().speedup, 4, 1e-9);
    EXPECT_TRUE(oracle.Get<Correct>().measurements.at(0).unsteady);
  }
}

TEST(Oracle, AFailureOfTheRunnerWithTheCandidatesModuleIsProvoked) {
  for (const auto kind : {InfrastructureKind::kDriver, InfrastructureKind::kDeviceSick}) {
    OracleUnderTest oracle;
    FakeBehaviour behaviour = Honest(Softmax);
    behaviour.tongue = [kind](const ToRunner&, const std::string&) {
      return std::optional(Encode(FromRunner(Failed{Infrastructure{kind, ""}, ""})));
    };
    oracle.Label(behaviour);
    EXPECT_EQ(oracle.Get<Infrastructure>().provoked, kind == InfrastructureKind::kDriver);
  }
}

}  // namespace
}  // namespace warpsmith
