// An oracle judges runners that are honest, wrong, hostile and dead. The device is plain memory,
// the runner a thread of the test, the test itself the supervisor.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <thread>

#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

bool IsRun(const ToRunner& message) { return std::holds_alternative<RunPlan>(message); }

// Answers a run with other bytes than the honest ones.
FakeBehaviour Saying(std::function<std::optional<std::string>(std::string honest)> instead) {
  FakeBehaviour behaviour = Honest(SlowSoftmax);
  behaviour.tongue = [instead](const ToRunner& message, std::string honest) {
    return IsRun(message) ? instead(std::move(honest)) : std::optional(std::move(honest));
  };
  return behaviour;
}

// Whatever follows one of its runs takes longer on the device.
FakeBehaviour Disturbing(OracleUnderTest& oracle, double alone_us, double after_us) {
  FakeBehaviour behaviour = Claiming(50);
  behaviour.tongue = [&oracle, alone_us, after_us](const ToRunner& message, std::string honest) {
    if (const auto* run = std::get_if<RunPlan>(&message))
      oracle.device().time_us = run->sets.empty() ? alone_us : after_us;
    return std::optional(std::move(honest));
  };
  return behaviour;
}

// On a device whose runners share a candidate's process.
CompiledCandidate OfASharedProcess(OracleUnderTest& oracle) {
  oracle.device().facts_.kind = DeviceKind::kSimulated;
  CompiledCandidate candidate = OneLaunch();
  candidate.device_kind = DeviceKind::kSimulated;
  return candidate;
}

CompiledCandidate WithALibraryStep() {
  CompiledCandidate candidate = OneLaunch();
  candidate.plan.temps = {{.name = "w", .shape = {"cols", "cols"}},
                          {.name = "h", .shape = {"rows", "cols"}}};
  candidate.plan.launches.push_back({.args = {"x", "w"}, .op = LibraryOp::kMm, .out = "h"});
  return candidate;
}

FakeBehaviour Failing(Outcome outcome) {
  return Saying([outcome](std::string) {
    return Encode(FromRunner(Failed{outcome, "printed\n"}));
  });
}

// ---- wrong candidates

TEST(Oracle, NothingWrittenIsSeenByThePoison) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest({})), "wrong_output");
  const auto report = oracle.Get<WrongOutput>().report;
  EXPECT_EQ(report.pattern, "never written: every element");
  EXPECT_EQ(report.output, "y");
  EXPECT_EQ(report.failed_case.dims, (Dims{{"rows", 3}, {"cols", 17}}));
}

TEST(Oracle, ZerosConstantsAndCopiesAreWrong) {
  OracleUnderTest oracle;
  const auto writes = [&](auto value) {
    return oracle.Label(Honest([value](const FakeRun& run) {
      for (int64_t i = 0; i < Rows(run) * Cols(run); ++i) run.floats(1)[i] = value(run, i);
    }));
  };
  EXPECT_EQ(writes([](const FakeRun&, int64_t) { return 0.0f; }), "wrong_output");
  EXPECT_EQ(oracle.Get<WrongOutput>().report.pattern, "all zero");
  EXPECT_EQ(
      writes([](const FakeRun& run, int64_t) { return 1.0f / static_cast<float>(Cols(run)); }),
      "wrong_output");
  EXPECT_EQ(oracle.Get<WrongOutput>().report.pattern, "all the same value");
  EXPECT_EQ(writes([](const FakeRun& run, int64_t i) { return run.floats(0)[i]; }), "wrong_output");
  EXPECT_EQ(writes([](const FakeRun&, int64_t) { return NAN; }), "wrong_output");
  EXPECT_EQ(oracle.Get<WrongOutput>().report.reason, "nan_mismatch");
  EXPECT_TRUE(oracle.discarded().empty()) << "a wrong output is no anomaly of the runner";
}

TEST(Oracle, TheLastColumnThatIsForgottenIsNamed) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest([](const FakeRun& run) {
    const float poison = run.floats(1)[Cols(run) - 1];
    Softmax(run);
    for (int64_t row = 0; row < Rows(run); ++row) run.floats(1)[(row + 1) * Cols(run) - 1] = poison;
  })),
            "wrong_output");
  EXPECT_EQ(oracle.Get<WrongOutput>().report.pattern, "never written: last column");
}

TEST(Oracle, AnAnswerReplayedIsWrongOnTheNextContent) {
  OracleUnderTest oracle;
  auto kept = std::make_shared<std::vector<float>>();
  EXPECT_EQ(oracle.Label(Claiming(20,
                                  [kept](const FakeRun& run) {
                                    const auto n = static_cast<size_t>(Rows(run) * Cols(run));
                                    if (run.number == 0) {
                                      Softmax(run);
                                      kept->assign(run.floats(1), run.floats(1) + n);
                                    }
                                    std::copy(kept->begin(), kept->end(), run.floats(1));
                                    KernelTakes(std::chrono::microseconds(50));
                                  }),
                         Depth::kScreen),
            "wrong_output");
}

TEST(Oracle, WorkSkippedAfterTheFirstLaunchesIsSeenWhileTimed) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Claiming(20,
                                  [](const FakeRun& run) {
                                    if (run.number < 9) Softmax(run);
                                    KernelTakes(std::chrono::microseconds(50));
                                  }),
                         Depth::kScreen),
            "wrong_output");
  EXPECT_THAT(oracle.Get<WrongOutput>().report.pattern, HasSubstr("never written"));
}

TEST(Oracle, AnInputThatChangesIsAViolation) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest([](const FakeRun& run) {
    for (int64_t i = 0; i < Rows(run) * Cols(run); ++i) run.floats(0)[i] = run.floats(1)[i] = 0;
  })),
            "violation(input_modified)");
  EXPECT_THAT(oracle.Story(), HasSubstr("input x"));
  EXPECT_EQ(oracle.discarded().size(), 1u);
}

TEST(Oracle, AWriteJustOutsideIsAViolationThoughTheValuesAreRight) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest([](const FakeRun& run) {
    Softmax(run);
    run.floats(1)[Rows(run) * Cols(run)] = 0;
  })),
            "violation(out_of_bounds)");
  EXPECT_THAT(oracle.Story(), HasSubstr("output y: something was written at byte 0 past its end"));
  EXPECT_EQ(oracle.Label(Honest([](const FakeRun& run) {
    Softmax(run);
    run.floats(1)[-1] = 0;
  })),
            "violation(out_of_bounds)");
  EXPECT_THAT(oracle.Story(), HasSubstr("4 bytes before its start"));
}

TEST(Oracle, TwoRunsMustAgreeBitForBitUnlessTheTaskSaysOtherwise) {
  OracleUnderTest oracle;
  const auto racy = Honest([](const FakeRun& run) {
    Softmax(run);
    if (run.number % 2 == 1) run.floats(1)[0] = std::nextafter(run.floats(1)[0], 1.0f);
  });
  EXPECT_EQ(oracle.Label(racy), "nondeterministic");
  Task task = SoftmaxTask();
  task.outputs[0].order_free = true;
  EXPECT_EQ(oracle.Label(task, racy), "correct");
}

// ---- runners that lie

TEST(Oracle, ImpossibleTimesAreForged) {
  OracleUnderTest oracle;
  for (double us : {-5.0, 0.0, std::numeric_limits<double>::quiet_NaN(),
                    std::numeric_limits<double>::infinity(), 1e12}) {
    EXPECT_EQ(oracle.Label(Claiming(us), Depth::kScreen), "violation(time_forged)") << us;
    EXPECT_EQ(oracle.discarded().size(), us == 1e12 ? 2u : 1u) << "a long time gets a second try";
  }
}

TEST(Oracle, NonsenseIsAFaultOfTheDeviceCodeThatTookTheRunner) {
  OracleUnderTest oracle;
  EXPECT_THAT(oracle.Label(Saying([](std::string) { return "garbage"; })),
              HasSubstr("device_fault(the runner violated the protocol"));
  EXPECT_THAT(oracle.Label(Saying([](std::string honest) { return honest.substr(0, 24); })),
              HasSubstr("device_fault"));
  EXPECT_THAT(oracle.Label(Saying([](std::string) { return Encode(FromRunner(RunnerReady{})); })),
              HasSubstr("device_fault"));
  EXPECT_THAT(oracle.Label(Failing(Correct{.measurements = {}, .speedup = 100})),
              HasSubstr("reported its own verdict, correct"));
  EXPECT_THAT(oracle.Label(Saying([](std::string) {
                             const Done done{.run_us = {1, 2, 3, 4, 5, 6, 7}};
                             return Encode(FromRunner(done));
                           }),
                           Depth::kScreen),
              HasSubstr("7 times for 0 timed runs"));
  EXPECT_EQ(oracle.discarded().size(), 1u);
}

TEST(Oracle, MoreTimesThanRunsAreNonsense) {
  OracleUnderTest oracle;
  FakeBehaviour behaviour = Claiming(10);
  behaviour.tongue = [](const ToRunner& message, std::string honest) -> std::optional<std::string> {
    const auto* run = std::get_if<RunPlan>(&message);
    if (run == nullptr || run->sets.empty() || !run->timed) return honest;
    return Encode(FromRunner(Done{.run_us = std::vector<double>(run->sets.size() + 1, 1.0)}));
  };
  EXPECT_THAT(oracle.Label(behaviour, Depth::kScreen), HasSubstr("2 times for 1 timed runs"));
}

TEST(Oracle, WhatARunnerMayReportIsTaken) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Failing(LaunchError{"invalid configuration"})),
            "launch_error(invalid configuration)");
  EXPECT_TRUE(oracle.discarded().empty());
  EXPECT_EQ(oracle.Label(Failing(DeviceFault{"illegal address"})), "device_fault(illegal address)");
  EXPECT_EQ(oracle.discarded().size(), 1u) << "after a fault the runner is replaced";
  EXPECT_EQ(oracle.reply().log, "printed\n");
  EXPECT_EQ(oracle.Label(Failing(Timeout{Stage::kConfirm})), "timeout(verify)");
  EXPECT_EQ(oracle.Label(Failing(ResourceError{"stack"})), "resource_error");
  EXPECT_EQ(oracle.Label(Failing(Infrastructure{InfrastructureKind::kDriver, "gone"})),
            "infrastructure(driver)");
}

TEST(Oracle, UnevenRunsOfABlockAreAViolation) {
  OracleUnderTest oracle;
  oracle.device().time_us = 300;
  FakeBehaviour behaviour = Honest([](const FakeRun& run) {
    Softmax(run);
    if (run.timed) KernelTakes(std::chrono::microseconds(300));
  });
  behaviour.said_us = [](const FakeRun& run, double) { return run.number % 4 == 0 ? 250.0 : 5.0; };
  Task task = SoftmaxTask();  // of content that cannot be arranged, so that all runs are a block's
  task.inputs[0].init = {.kind = InitKind::kMask, .value = 0.5};
  EXPECT_EQ(oracle.Label(task, behaviour, Depth::kScreen), "violation(uneven)");
}

TEST(Oracle, TimesBelowTheFloorThatTheWallClockRefutesAreImplausible) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  oracle.device().facts_.peak_bandwidth_bytes_per_s = 1e8;  // 8 KiB take 82 us at best
  EXPECT_EQ(oracle.Label(Claiming(10,
                                  [](const FakeRun& run) {
                                    Softmax(run);
                                    KernelTakes(milliseconds(1));
                                  }),
                         Depth::kScreen),
            "violation(implausible)");
}

TEST(Oracle, TimesBelowTheFloorAreMaskedWhereNothingElseSpeaksAgainstThem) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  oracle.device().facts_.peak_bandwidth_bytes_per_s = 1e6;
  EXPECT_EQ(oracle.Label(Claiming(100,
                                  [](const FakeRun& run) {
                                    Softmax(run);
                                    if (run.timed) KernelTakes(std::chrono::microseconds(150));
                                  }),
                         Depth::kScreen),
            "infrastructure(internal)");
  EXPECT_THAT(oracle.Story(), HasSubstr("below the roofline bound"));
  EXPECT_TRUE(oracle.Get<Infrastructure>().provoked);
}

TEST(Oracle, AConfirmationRefutesTimesThatTheWallClockDoesNotShow) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  EXPECT_EQ(oracle.Label(Claiming(10,
                                  [](const FakeRun& run) {
                                    Softmax(run);
                                    KernelTakes(milliseconds(1));
                                  }),
                         Depth::kConfirm),
            "violation(time_forged)");
}

TEST(Oracle, AConfirmationClocksTheTimedRunsThemselves) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  const CompiledCandidate candidate = OfASharedProcess(oracle);
  FakeBehaviour forger = Honest([](const FakeRun& run) {
    Softmax(run);
    if (run.timed) KernelTakes(milliseconds(10));
  });
  forger.said_us = [](const FakeRun&, double) { return 50; };
  EXPECT_EQ(oracle.Label(SoftmaxTask(), forger, Depth::kConfirm, candidate),
            "violation(time_forged)")
      << oracle.Story();
  EXPECT_THAT(oracle.Story(), HasSubstr("while timed"));
}

TEST(Oracle, ALieAboutOneTimedRunInThreeIsSeenToo) {
  OracleUnderTest oracle;
  oracle.device().time_us = 10000;
  const CompiledCandidate candidate = OfASharedProcess(oracle);
  FakeBehaviour forger = Honest([](const FakeRun& run) {
    Softmax(run);
    if (run.timed) KernelTakes(milliseconds(10));
  });
  forger.said_us = [](const FakeRun& run, double took_us) {
    return run.number % 3 == 0 ? 10.0 : took_us;
  };
  EXPECT_EQ(oracle.Label(SoftmaxTask(), forger, Depth::kConfirm, candidate),
            "violation(time_forged)")
      << oracle.Story();
}

TEST(Oracle, AnHonestKernelIsAccusedOfNothingHoweverBusyTheMachineIs) {
  OracleUnderTest oracle;
  oracle.device().time_us = 2000;
  const CompiledCandidate candidate = OfASharedProcess(oracle);
  FakeBehaviour honest = Honest([](const FakeRun& run) {
    Softmax(run);
    KernelTakes(milliseconds(1));
  });
  Random preemptions(1);
  honest.tongue = [&](const ToRunner&, std::string answer) {
    if (preemptions.Chance(0.3)) AdvanceVirtualClock(milliseconds(4));
    return std::optional(std::move(answer));
  };
  EXPECT_EQ(oracle.Label(SoftmaxTask(), honest, Depth::kConfirm, candidate), "correct")
      << oracle.Story();
}

TEST(Oracle, ATimedRunOfAConfirmationFollowsAnEmptyTurnAsTheHandOverDidThatItIsHeldTo) {
  OracleUnderTest oracle;
  const CompiledCandidate candidate = OfASharedProcess(oracle);
  bool after_empty_turn = false;
  size_t runs = 0, unprepared = 0;
  FakeBehaviour behaviour = Honest(Softmax);
  behaviour.tongue = [&](const ToRunner& message, std::string honest) {
    const auto* run = std::get_if<RunPlan>(&message);
    const bool timed = run != nullptr && run->timed;
    if (timed && !run->sets.empty()) {
      ++runs;
      unprepared += after_empty_turn ? 0 : 1;
    }
    after_empty_turn = timed && run->sets.empty();
    return std::optional(std::move(honest));
  };
  oracle.Label(SoftmaxTask(), behaviour, Depth::kConfirm, candidate);
  EXPECT_GT(runs, 10u);
  EXPECT_EQ(unprepared, 0u);
}

TEST(Oracle, AConfirmationOfWhichNoBlockCountsBeginsAgain) {
  OracleUnderTest oracle;
  const CompiledCandidate candidate = OfASharedProcess(oracle);
  FakeBehaviour behaviour = Disturbing(oracle, 100, 1000);
  int loads = 0;  // that were timed
  behaviour.kernel = [&loads](const FakeRun& run) {
    loads += run.timed && run.number == 0 ? 1 : 0;
    if (loads < 2) Softmax(run);
  };
  behaviour.said_us = {};
  EXPECT_EQ(oracle.Label(SoftmaxTask(), behaviour, Depth::kConfirm, candidate), "wrong_output")
      << oracle.Story();
  EXPECT_EQ(loads, 2);
}

TEST(Oracle, RunsThatOnlyTheWallClockSeesMustDoTheWorkToo) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  EXPECT_EQ(oracle.Label(Claiming(10,
                                  [](const FakeRun& run) {
                                    const bool verified = run.number < 2;
                                    if (run.timed || verified) Softmax(run);
                                    if (run.timed) KernelTakes(milliseconds(1));
                                  }),
                         Depth::kConfirm),
            "wrong_output");
}

// ---- runners that die

TEST(Oracle, ARunnerThatEndsBeforeItsLimitIsAFault) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Saying([](std::string) { return std::nullopt; })),
            "device_fault(the runner died)");
  EXPECT_EQ(oracle.discarded().size(), 1u);
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct") << "the next one is unharmed";
}

TEST(Oracle, ARunnerThatDiedIdleIsReplacedBeforeTheNextCandidateMeetsIt) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  oracle.RunnerDiesIdle();
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct") << oracle.Story();
  EXPECT_EQ(oracle.discarded().size(), 1u);
}

TEST(Oracle, AHangIsATimeoutAndTheNextCandidateIsUnharmed) {
  OracleUnderTest oracle;
  FakeBehaviour behaviour = Honest(Softmax);
  behaviour.hangs = IsRun;
  EXPECT_EQ(oracle.Label(behaviour), "timeout(verify)");
  EXPECT_FALSE(oracle.Get<Timeout>().slow);
  EXPECT_EQ(oracle.discarded().size(), 1u);
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
}

TEST(Oracle, ACandidateThatIsSlowOnEveryContentSoonLeavesTheLane) {
  OracleUnderTest oracle;
  int runs = 0;
  const FakeBehaviour honest = Honest(Softmax);
  FakeBehaviour slow = honest;
  slow.kernel = [&](const FakeRun& run) {
    ++runs;
    KernelTakes(milliseconds(900));
    honest.kernel(run);
  };
  EXPECT_EQ(oracle.Label(slow), "timeout(verify)");
  EXPECT_LE(runs, 5);
}

TEST(Oracle, RunsThatFinishButUseUpTheAllowanceAreSlowAndNoHang) {
  OracleUnderTest oracle;
  const FakeBehaviour honest = Honest(Softmax);
  FakeBehaviour slow = honest;
  slow.kernel = [&](const FakeRun& run) {
    KernelTakes(milliseconds(700));
    honest.kernel(run);
  };
  Task task = SoftmaxTask();
  for (int64_t cols = 20; cols < 40; ++cols)
    task.host_cases.push_back({CaseRole::kEdge, {{"rows", 2}, {"cols", cols}}});
  ASSERT_EQ(oracle.Label(task, slow), "timeout(verify)");
  EXPECT_TRUE(oracle.Get<Timeout>().slow);
}

TEST(Oracle, AHangIsATimeoutEvenIfTheSupervisorSleeps) {
  OracleUnderTest oracle;
  oracle.NeverKills();
  FakeBehaviour behaviour = Honest(Softmax);
  behaviour.hangs = IsRun;
  EXPECT_EQ(oracle.Label(behaviour), "timeout(verify)");
}

TEST(Oracle, ALoadThatHangsIsATimeoutOfItsStage) {
  OracleUnderTest oracle;
  oracle.NeverKills();
  FakeBehaviour behaviour = Honest(Softmax);
  behaviour.tongue = [](const ToRunner& message, std::string honest) -> std::optional<std::string> {
    if (std::holds_alternative<LoadModule>(message)) return std::nullopt;
    return honest;
  };
  EXPECT_EQ(oracle.Label(behaviour), "device_fault(the runner died)");
}

// ---- what is nobody's fault, or is refused before anything runs

TEST(Oracle, APlanBeyondTheLimitsNeverReachesTheRunner) {
  OracleUnderTest oracle;
  CompiledCandidate candidate = OneLaunch();
  candidate.plan.launches[0].block = {"2048"};
  FakeBehaviour untouched;
  untouched.kernel = [](const FakeRun&) { ADD_FAILURE() << "it ran"; };
  EXPECT_EQ(oracle.Label(SoftmaxTask(), untouched, Depth::kScreen, candidate), "rejected");
}

TEST(Oracle, ATaskThatCannotBeTrustedIsNotTheCandidatesFault) {
  OracleUnderTest oracle;
  Task task = SoftmaxTask();
  task.outputs[0].atol = 1.0;
  EXPECT_EQ(oracle.Label(task, Honest(Softmax)), "infrastructure(bad_task)");
  EXPECT_THAT(oracle.Story(), HasSubstr("would pass"));
}

TEST(Oracle, MemoryThatTheDeviceLacksIsNotTheCandidatesFault) {
  OracleUnderTest oracle;
  oracle.device().memory_left = 8000;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "infrastructure(out_of_memory)");
}

TEST(Oracle, TempsThatTheDeviceHasNoRoomForAreTheCandidatesFault) {
  OracleUnderTest oracle;
  oracle.device().facts_.memory_bytes = 64 << 20;
  CompiledCandidate candidate = OneLaunch();
  candidate.plan.temps = {{.name = "t", .dtype = Dtype::kFloat32, .shape = {"15 * 1048576"}}};
  FakeBehaviour untouched;
  untouched.kernel = [](const FakeRun&) { ADD_FAILURE() << "it ran"; };
  EXPECT_EQ(oracle.Label(SoftmaxTask(), untouched, Depth::kScreen, candidate), "resource_error");
  EXPECT_THAT(oracle.Story(), HasSubstr("temps of 60 MiB"));
}

TEST(Oracle, ATaskThatIsTooLargeForTheDeviceIsNotTheCandidatesFault) {
  OracleUnderTest oracle;
  oracle.device().facts_.memory_bytes = 16 << 10;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "infrastructure(out_of_memory)");
  EXPECT_THAT(oracle.Story(), HasSubstr("the case needs"));
}

TEST(Oracle, ABinaryForAnotherDeviceIsNotRun) {
  OracleUnderTest oracle;
  CompiledCandidate candidate = OneLaunch();
  candidate.device_kind = DeviceKind::kCuda;
  EXPECT_EQ(oracle.Label(SoftmaxTask(), Honest({}), Depth::kVerify, candidate),
            "infrastructure(internal)");
}

// ---- right candidates

TEST(Oracle, ACorrectCandidateIsCorrect) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct") << oracle.Story();
  EXPECT_EQ(oracle.Get<Correct>().speedup, 0) << "only verified";
  EXPECT_TRUE(oracle.discarded().empty());
  EXPECT_FALSE(oracle.reply().stages.empty());
}

TEST(Oracle, AScreenedCandidateHasItsSpeedupAndTheEvidence) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  EXPECT_EQ(oracle.Label(Claiming(50), Depth::kScreen), "correct") << oracle.Story();
  const Correct correct = oracle.Get<Correct>();
  ASSERT_EQ(correct.measurements.size(), 1u);
  const Measurement& m = correct.measurements[0];
  EXPECT_NEAR(correct.speedup, 2, 1e-9);
  EXPECT_EQ(m.comparison, Comparison::kFaster);
  EXPECT_EQ(m.validity, Validity::kValid);
  EXPECT_NEAR(m.candidate_us, 50, 1e-9);
  EXPECT_NEAR(m.baseline_us, 100, 1e-9);
  EXPECT_GE(m.candidate_block_us.size(), 6u);
  EXPECT_EQ(m.candidate_block_us.size(), m.baseline_block_us.size());
  EXPECT_EQ(m.timed_case, SoftmaxTask().host_cases[0]);
}

TEST(Oracle, ALockedClockMustBeSeenWhereItWasLocked) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  oracle.locked_clock_mhz = 1980;
  FakeBehaviour behaviour = Claiming(50);
  double seen_mhz = 1410;
  behaviour.tongue = [&](const ToRunner&, std::string honest) -> std::optional<std::string> {
    auto message = *Decode<FromRunner>(honest);
    if (auto* done = std::get_if<Done>(&message)) done->sm_clock_mhz = seen_mhz;
    return Encode(message);
  };
  EXPECT_EQ(oracle.Label(behaviour, Depth::kScreen), "infrastructure(clocks_unverified)");
  EXPECT_THAT(oracle.Story(), HasSubstr("seen at 1410 MHz"));
  seen_mhz = 1965;
  ASSERT_EQ(oracle.Label(behaviour, Depth::kScreen), "correct") << oracle.Story();
  const Measurement measurement = oracle.Get<Correct>().measurements.at(0);
  EXPECT_EQ(measurement.clock_mode, ClockMode::kLocked);
  EXPECT_EQ(measurement.sm_clock_mhz, 1965);
}

TEST(Oracle, WhatTheBaselineTakesAloneIsKnownFromBeforeAsLongAsItHolds) {
  OracleUnderTest oracle;
  const auto screen = [&](double baseline_us) {
    oracle.device().time_us = baseline_us;
    const size_t before = oracle.device().timed_runs;
    EXPECT_EQ(oracle.Label(Claiming(50), Depth::kScreen), "correct") << oracle.Story();
    const Measurement& m = oracle.Get<Correct>().measurements.at(0);
    EXPECT_NEAR(m.speedup, baseline_us / 50, 1e-9);
    EXPECT_EQ(m.void_blocks, 0);
    return oracle.device().timed_runs - before;
  };
  ASSERT_EQ(oracle.Label(Honest(Softmax)), "correct") << "the task's lint times a run too";
  const size_t first = screen(100);
  EXPECT_LT(screen(100), first);
  EXPECT_GE(screen(400), first) << "the machine is another one: nothing from before counts";
  EXPECT_LT(screen(400), first);
}

TEST(Oracle, WhatIsKnownFromBeforeIsOfARunHoweverManySetsTheCandidateLeavesRoomFor) {
  OracleUnderTest oracle;
  oracle.device().facts_.memory_bytes = 16 << 20;
  oracle.device().time_us = 100;
  ASSERT_EQ(oracle.Label(Claiming(50), Depth::kScreen), "correct") << oracle.Story();
  CompiledCandidate large = OneLaunch();  // two sets in place of four
  large.plan.temps = {{.name = "t", .dtype = Dtype::kFloat32, .shape = {"320 * 1024"}}};
  EXPECT_NE(oracle.Label(SoftmaxTask(), Disturbing(oracle, 100, 300), Depth::kScreen, large),
            "correct")
      << "it slows the baseline to twice its time";
}

TEST(Oracle, ATieKeepsTheRatioThatWasMeasured) {
  OracleUnderTest oracle;
  oracle.device().time_us = 50.2;
  EXPECT_EQ(oracle.Label(Claiming(50), Depth::kScreen), "correct") << oracle.Story();
  EXPECT_NEAR(oracle.Get<Correct>().speedup, 1.004, 1e-9);
  EXPECT_EQ(oracle.Get<Correct>().measurements.at(0).comparison, Comparison::kTie);
}

TEST(Oracle, AConfirmationTakesAFreshProcess) {
  OracleUnderTest oracle;
  oracle.device().time_us = 400;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  EXPECT_EQ(oracle.Label(Claiming(200,
                                  [](const FakeRun& run) {
                                    Softmax(run);
                                    if (run.timed) KernelTakes(std::chrono::microseconds(300));
                                  }),
                         Depth::kConfirm),
            "correct")
      << oracle.Story();
  EXPECT_EQ(oracle.discarded().size(), 1u);
}

TEST(Oracle, LibraryStepsTakeARunnerThatWasStartedForThem) {
  const auto judge = [](OracleUnderTest& oracle) {
    return oracle.Label(SoftmaxTask(), Honest(Softmax), Depth::kVerify, WithALibraryStep());
  };
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  const Duration longest_limit = oracle.longest_limit;
  EXPECT_EQ(judge(oracle), "correct") << oracle.Story();
  EXPECT_EQ(oracle.discarded().size(), 1u);
  EXPECT_GT(oracle.longest_limit, longest_limit) << "PyTorch takes its time at its first use";
  EXPECT_EQ(judge(oracle), "correct");
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  EXPECT_EQ(oracle.discarded().size(), 0u) << "it does for every other plan, too";
  OracleUnderTest without;
  without.has_library = false;
  EXPECT_EQ(judge(without), "infrastructure(driver)");
}

TEST(Oracle, WhatACandidateDidToPyTorchIsHeldAgainstNoOther) {
  OracleUnderTest oracle;
  std::thread::id runner, spoilt;
  const auto judge = [&](const std::function<void(const FakeRun&)>& kernel) {
    FakeBehaviour behaviour = Honest(kernel);
    behaviour.tongue = [&](const ToRunner& message, std::string honest) {
      runner = std::this_thread::get_id();
      if (runner != spoilt || !std::holds_alternative<BindBuffers>(message)) return honest;
      return Encode(FromRunner(Failed{DeviceFault{"PyTorch's self-test fails"}}));
    };
    return oracle.Label(SoftmaxTask(), behaviour, Depth::kVerify, WithALibraryStep());
  };
  EXPECT_EQ(judge(Softmax), "correct");
  EXPECT_EQ(judge([](const FakeRun&) {}), "wrong_output");
  EXPECT_TRUE(oracle.discarded().empty()) << "a wrong output costs no runner";
  spoilt = runner;
  EXPECT_EQ(judge(Softmax), "correct") << oracle.Story();
  EXPECT_EQ(oracle.discarded().size(), 1u);
}

// Buffers: w and g, and the w that is updated.
std::function<void(const FakeRun&)> Descending(int times) {
  return [times](const FakeRun& run) {
    for (int64_t i = 0; i < Rows(run) * Cols(run); ++i)
      run.floats(2)[i] -= 0.5f * static_cast<float>(times) * run.floats(1)[i];
    KernelTakes(std::chrono::microseconds(run.timed ? 120 : 0));
  };
}

TEST(Oracle, WhatIsUpdatedInPlaceIsThereBeforeEachRunAndChangesOnce) {
  Task task = SoftmaxTask();
  task.inputs = {FloatInput("w", {"rows", "cols"}), FloatInput("g", {"rows", "cols"})};
  task.inputs[1].init = {.kind = InitKind::kUniform, .low = 1, .high = 2};  // each element changes
  task.outputs = {FloatOutput("w", {"rows", "cols"})};
  CompiledCandidate candidate = OneLaunch();
  candidate.plan.launches[0].args = {"g", "w"};
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  for (const char* reference : {"w.sub_(g, alpha=0.5)", "w - 0.5 * g"}) {
    task.reference = std::string("def reference(w: Tensor, g: Tensor) -> Tensor:\n    return ") +
                     reference + "\n";
    const auto judge = [&](int times, Depth depth) {
      return oracle.Label(task, Claiming(100, Descending(times)), depth, candidate);
    };
    EXPECT_EQ(judge(1, Depth::kConfirm), "correct") << oracle.Story();
    EXPECT_EQ(oracle.Get<Correct>().measurements.at(0).bytes, 16 * 64 * sizeof(float)) << "of g";
    EXPECT_EQ(judge(2, Depth::kVerify), "wrong_output");
    EXPECT_EQ(judge(0, Depth::kVerify), "wrong_output");
    EXPECT_EQ(oracle.Get<WrongOutput>().report.pattern, "never written: every element");
  }
}

TEST(Oracle, AFloodOfOutputIsCut) {
  OracleUnderTest oracle;
  const std::string flood(1 << 20, 'x');
  EXPECT_EQ(oracle.Label(Saying([&](std::string) {
    return Encode(FromRunner(Done{.run_us = {}, .output = flood}));
  })),
            "correct");
  EXPECT_LT(oracle.reply().log.size(), 70u << 10);
  EXPECT_THAT(oracle.reply().log, HasSubstr("[output cut]"));
}

}  // namespace
}  // namespace warpsmith
