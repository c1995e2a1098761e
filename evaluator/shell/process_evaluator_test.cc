// The supervisor against children that misbehave in every way (testing/fake_child.cc).
#include "evaluator/shell/process_evaluator.h"

#include <gtest/gtest.h>
#include <signal.h>

#include <cstdlib>
#include <functional>
#include <future>
#include <set>
#include <thread>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/sha256.h"
#include "evaluator/shell/compiler_pool.h"
#include "tests/support/clockd_host.h"
#include "tests/support/proc.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

bool Ended(int pid) { return LookAt(pid).ended(); }

int AliveInGroup(int group) {
  int alive = 0;
  for (const ProcessState& process : AllProcesses()) {
    if (process.group == group && !process.ended()) ++alive;
  }
  return alive;
}

class Supervisor : public ::testing::Test {
 protected:
  void SetUp() override {
    folder_ = std::move(*TempDirectory::Make("supervisor-test"));
    for (const char* part : {"compiler", "oracle", "runner"}) {
      fs::create_symlink(ProgramDirectory() / "worker_fake_child", folder_.path() / part);
    }
    options_.device = "host";
    options_.compilers = 1;
    options_.programs = {folder_.path() / "compiler", folder_.path() / "oracle",
                         folder_.path() / "runner"};
    options_.log_directory = folder_.path() / "log";
    options_.limits.compile = 1h;
    options_.limits.restart_backoff = 1ms;
    options_.limits.oracle_silence = 1h;
  }

  void TearDown() override {
    evaluator_.reset();
    unsetenv("FAKE_SICK_DEVICE");
  }

  void UseTask(const std::string& id) {
    task_ = std::make_shared<const Task>(Task{.id = TaskId(id)});
  }

  void Start() {
    auto started = ProcessEvaluator::Start(options_);
    ASSERT_TRUE(started) << started.error().message;
    evaluator_ = *std::move(started);
  }

  std::future<Evaluation> Submit(std::string text, Depth depth = Depth::kScreen,
                                 bool profile = false) {
    auto promise = std::make_shared<std::promise<Evaluation>>();
    evaluator_->Submit(
        {.task = task_, .candidate = std::move(text), .depth = depth, .profile = profile},
        [promise](Evaluation e) { promise->set_value(std::move(e)); });
    return promise->get_future();
  }
  Evaluation JudgeWithProfile(std::string text) {
    return Submit(std::move(text), Depth::kScreen, true).get();
  }
  Evaluation Judge(std::string text, Depth depth = Depth::kScreen) {
    auto future = Submit(std::move(text), depth);
    EXPECT_EQ(future.wait_for(60s), std::future_status::ready);
    return future.get();
  }
  std::string Label(std::string text) { return OutcomeLabel(Judge(std::move(text)).outcome); }
  // Waits for the compiler, the oracle, the active runner and the spare, and returns their pids.
  std::vector<int> AllChildren() {
    std::vector<int> pids;
    EXPECT_TRUE(Soon([&] { return (pids = evaluator_->ChildPids()).size() == 4; }));
    return pids;
  }

  TempDirectory folder_;
  ProcessEvaluatorOptions options_;
  SharedTask task_ = std::make_shared<const Task>();
  std::unique_ptr<ProcessEvaluator> evaluator_;
};

// In these tests, a healthy child must act within a short time limit.
using TimedSupervisor = Supervisor;

// The compiler stops this process for longer than its time limit, and fails only the first time.
TEST_F(TimedSupervisor, ACompilationThatTimesOutDuringASuspensionIsRepeatedAndNotCached) {
  const fs::path compiler = folder_.path() / "suspending";
  ASSERT_TRUE(WriteFileAtomically(compiler, R"sh(#!/bin/sh
    folder=$(dirname "$0")
    if mkdir "$folder/once" 2>/dev/null; then
      kill -STOP $PPID; sleep 3; kill -CONT $PPID; exec sleep 1000
    fi
    exec "$folder/compiler" "$@")sh",
                                  Sync::kNo));
  fs::permissions(compiler, fs::perms::owner_all);
  options_.programs.compiler = compiler;
  options_.limits.compile = 2s;
  Start();
  EXPECT_EQ(Label("good"), "correct");
}

TEST_F(Supervisor, SaysWhatIsMissing) {
  options_.device = "tpu";
  EXPECT_EQ(ProcessEvaluator::Start(options_).error().code, ErrorCode::kInvalidInput);
  options_.device = "host";
  options_.programs.oracle = "/nowhere/oracle";
  EXPECT_EQ(ProcessEvaluator::Start(options_).error().code, ErrorCode::kMissing);
}

TEST_F(Supervisor, PassesOnWhyThereIsNoDevice) {
  setenv("FAKE_NO_DEVICE", "1", 1);
  auto started = ProcessEvaluator::Start(options_);
  unsetenv("FAKE_NO_DEVICE");
  ASSERT_FALSE(started);
  EXPECT_EQ(started.error().code, ErrorCode::kMissing);
  EXPECT_NE(started.error().message.find("no such device here"), std::string::npos);
}

TEST_F(Supervisor, PassesOnThatNoRunnerStarts) {
  options_.programs.runner = "/bin/false";
  auto started = ProcessEvaluator::Start(options_);
  ASSERT_FALSE(started);
  EXPECT_EQ(started.error().code, ErrorCode::kMissing);
  EXPECT_NE(started.error().message.find("runner died"), std::string::npos);
}

TEST_F(Supervisor, JudgesACandidateAndKeepsTheRecord) {
  Start();
  ASSERT_EQ(evaluator_->Devices().size(), 1u);
  Evaluation record = Judge("good");
  EXPECT_EQ(OutcomeLabel(record.outcome), "correct");
  EXPECT_EQ(record.candidate_hash.size(), 64u);
  EXPECT_EQ(record.kernels.size(), 1u);
  EXPECT_EQ(record.device.architecture, "x86_64");
  ASSERT_FALSE(record.stages.empty());
  EXPECT_EQ(record.stages[0].stage, Stage::kCompile);
}

TEST_F(Supervisor, AProfileIsReadByARunnerOfItsOwnAndTheNextCandidateHasAnOrdinaryOne) {
  Start();
  const Evaluation profiled = JudgeWithProfile("good");
  EXPECT_EQ(OutcomeLabel(profiled.outcome), "correct");
  ASSERT_TRUE(profiled.profile);
  EXPECT_EQ(profiled.profile->unavailable, "a profiler's answer");
  const std::vector<int> before = evaluator_->ChildPids();
  EXPECT_FALSE(Judge("good").profile) << "nobody asked";
  EXPECT_EQ(evaluator_->ChildPids().front(), before.front()) << "nothing had to be started again";
}

TEST_F(Supervisor, WhereNoProfilerComesUpTheVerdictStays) {
  setenv("FAKE_NO_PROFILER", "1", 1);
  Start();
  const Evaluation profiled = JudgeWithProfile("good");
  unsetenv("FAKE_NO_PROFILER");
  EXPECT_EQ(OutcomeLabel(profiled.outcome), "correct");
  ASSERT_TRUE(profiled.profile);
  EXPECT_EQ(profiled.profile->unavailable, "a runner's answer");
  EXPECT_EQ(Label("good again"), "correct");
}

TEST_F(Supervisor, RefusesTextBeforeAnyCompilerSeesIt) {
  Start();
  EXPECT_EQ(OutcomeName(Judge(std::string("a\0b", 3)).outcome), std::string("rejected"));
  EXPECT_EQ(OutcomeName(Judge(std::string(300'000, 'x')).outcome), std::string("rejected"));
}

TEST_F(TimedSupervisor, ABombIsKilledAndTheNextCandidateIsFine) {
  options_.limits.compile = 1500ms;
  Start();
  EXPECT_EQ(Label("hang"), "timeout(compile)");
  EXPECT_EQ(Label("good"), "correct");
}

TEST_F(TimedSupervisor, ACompilersLimitCountsItsCpuTimeAndNotItsWaitForACore) {
  options_.limits.compile = 1500ms;
  Start();
  EXPECT_EQ(Label("starved for a while"), "correct");
  EXPECT_EQ(Label("spin in children"), "timeout(compile)");
}

TEST_F(TimedSupervisor, AStarvedCompilerIsTheMachinesFailureAndIsNotCached) {
  options_.limits.compile = 500ms;
  Start();
  const Outcome starved = Judge("starved once").outcome;
  ASSERT_EQ(OutcomeLabel(starved), "infrastructure(too_noisy)");
  EXPECT_FALSE(std::get<Infrastructure>(starved).provoked);
  EXPECT_EQ(Label("starved once"), "correct");
}

TEST_F(Supervisor, AKilledToolIsRunAgainAndItsFailureIsNotCached) {
  Start();
  EXPECT_EQ(Label("tool killed once"), "correct");
  for (int call = 0; call < 2; ++call) {
    const Evaluation killed = Judge("tool killed");
    EXPECT_EQ(OutcomeName(killed.outcome), std::string("resource_error"));
    const auto compile = std::ranges::find(killed.stages, Stage::kCompile, &StageTime::stage);
    ASSERT_NE(compile, killed.stages.end());
    EXPECT_GT(compile->ms, 0) << "a cached result takes no time";
  }
}

TEST_F(TimedSupervisor, ACompilationThatIsSlowOnlyOnTheHostIsALimit) {
  options_.limits.compile = 1500ms;
  Start();
  EXPECT_EQ(Describe(Judge("hang on the host").outcome),
            "rejected: unsupported on the host device: code that NVRTC compiles within the time "
            "limit and g++ does not");
  EXPECT_EQ(Label("hang on the host\n#include <cutlass/cutlass.h>\n"), "timeout(compile)");
}

TEST_F(TimedSupervisor, AKilledCompilerTakesItsOwnChildrenAlong) {
  options_.limits.compile = 1500ms;
  Start();
  Judge("good");
  std::vector<int> before = evaluator_->ChildPids();
  EXPECT_EQ(Label("hang with a child"), "timeout(compile)");
  evaluator_.reset();
  for (int pid : before) EXPECT_TRUE(Ended(pid)) << pid;
  EXPECT_TRUE(Soon([&] { return AliveInGroup(before.front()) == 0; }));
}

TEST_F(Supervisor, ACrashThatFollowsTheCandidateIsItsOwnFault) {
  Start();
  EXPECT_EQ(Label("good"), "correct");
  EXPECT_EQ(OutcomeName(Judge("crash").outcome), std::string("resource_error"));
  EXPECT_EQ(Label("good again"), "correct");
}

TEST_F(Supervisor, ACrashThatDoesNotFollowTheCandidateIsForgotten) {
  Start();
  EXPECT_EQ(Label("crash once"), "correct");
}

TEST_F(Supervisor, ACompilerThatCannotWorkAtAllIsNobodysFault) {
  options_.programs.compiler = "/bin/false";
  Start();
  EXPECT_TRUE(IsInfrastructure(Judge("good").outcome));
}

TEST_F(Supervisor, LiesOfATakenOverCompilerNeverBecomeAResult) {
  Start();
  EXPECT_EQ(Label("good"), "correct");
  for (const char* lie : {"lie: another request", "lie: another device", "lie: other kernels",
                          "lie: correct", "lie: starved", "lie: no binary", "lie: rubbish"}) {
    EXPECT_EQ(Label(lie), "violation(disturbs)") << lie;
  }
  EXPECT_EQ(Label("good again"), "correct");
}

TEST_F(Supervisor, CutsLongLogs) {
  Start();
  Evaluation record = Judge("error");
  EXPECT_EQ(OutcomeName(record.outcome), std::string("compile_error"));
  EXPECT_LT(record.log.size(), 70'000u);
}

TEST_F(Supervisor, CompilesOnceWhatItHasSeen) {
  Start();
  std::string first = Judge("good").log;
  EXPECT_EQ(Judge("good").log, first);
  EXPECT_EQ(Judge("good").stages[0].ms, 0);
  EXPECT_NE(Judge("good", Depth::kConfirm).log.substr(0, 12), first.substr(0, 12))
      << "a confirmation compiles anew, in a fresh child";
}

TEST_F(Supervisor, ABinaryThatIsNoneIsNotKeptAndTheNextOneIs) {
  Start();
  Judge("good");
  EXPECT_EQ(Label("lie once: no binary"), "correct");
  EXPECT_EQ(Judge("lie once: no binary").stages[0].ms, 0) << "a hit";
}

TEST_F(Supervisor, CompilesOnceWhatAnEarlierProcessHasSeen) {
  options_.cache_directory = folder_.path() / "cache";
  Start();
  const Evaluation first = Judge("good");
  EXPECT_GT(first.stages[0].ms, 0);
  EXPECT_GT(Judge("error").stages[0].ms, 0);
  evaluator_.reset();
  Start();
  const Evaluation again = Judge("good");
  EXPECT_EQ(again.stages[0].ms, 0);
  EXPECT_EQ(again.log, first.log);
  const Evaluation error = Judge("error");
  EXPECT_EQ(error.stages[0].ms, 0);
  EXPECT_STREQ(OutcomeName(error.outcome), "compile_error");
}

TEST_F(Supervisor, AConfirmationCompilesAnewAndReplacesWhatTheCacheHeld) {
  options_.cache_directory = folder_.path() / "cache";
  Start();
  const std::string first = Judge("good").log;
  evaluator_.reset();
  Start();
  const Evaluation confirmed = Judge("good", Depth::kConfirm);
  EXPECT_GT(confirmed.stages[0].ms, 0);
  EXPECT_NE(confirmed.log, first);
  evaluator_.reset();
  Start();
  EXPECT_EQ(Judge("good").log, confirmed.log) << "what a fresh compiler said has replaced it";
}

TEST_F(Supervisor, DamagedFilesOfTheCacheAreCompiledAnewAndThenFound) {
  options_.cache_directory = folder_.path() / "cache";
  const auto damage = [&](const std::function<void(const fs::path&)>& change) {
    for (const auto& file : fs::directory_iterator(options_.cache_directory)) change(file.path());
  };
  Start();
  Judge("good");
  Judge("better");
  const std::vector<std::pair<std::string, std::function<void(const fs::path&)>>> damages = {
      {"empty", [](const fs::path& file) { fs::resize_file(file, 0); }},
      {"cut", [](const fs::path& file) { fs::resize_file(file, fs::file_size(file) / 2); }},
      {"gone", [](const fs::path& file) { fs::remove(file); }}};
  for (const auto& [how, change] : damages) {
    evaluator_.reset();
    damage(change);
    Start();
    EXPECT_GT(Judge("good").stages[0].ms, 0) << how;
    evaluator_.reset();
    Start();
    EXPECT_EQ(Judge("good").stages[0].ms, 0) << how;
  }
}

TEST_F(Supervisor, AnotherCompilerFindsNothingOfTheOldOnes) {
  options_.cache_directory = folder_.path() / "cache";
  Start();
  Judge("good");
  evaluator_.reset();
  // The same program, but for a byte behind its end.
  const std::string program = *ReadFile(options_.programs.compiler);
  fs::remove(options_.programs.compiler);
  ASSERT_TRUE(WriteFileAtomically(options_.programs.compiler, program + "x"));
  fs::permissions(options_.programs.compiler, fs::perms::owner_all);
  Start();
  EXPECT_GT(Judge("good").stages[0].ms, 0);
}

TEST_F(Supervisor, WhatNobodyWasAtFaultForIsNotKept) {
  options_.cache_directory = folder_.path() / "cache";
  options_.programs.compiler = "/bin/false";
  Start();
  EXPECT_TRUE(IsInfrastructure(Judge("good").outcome));
  EXPECT_FALSE(fs::exists(options_.cache_directory));
}

TEST_F(Supervisor, HashesTheBytesButCompilesEachLineEndingOnce) {
  Start();
  const std::string windows = "good\r\n// \\\r\n";
  const Evaluation record = Judge(windows);
  EXPECT_EQ(record.candidate_hash, Sha256Hex(windows));
  const Evaluation clean = Judge("good\n// \\\n");
  EXPECT_NE(clean.candidate_hash, record.candidate_hash);
  EXPECT_EQ(clean.stages[0].ms, 0);
  EXPECT_GT(Judge("good\n// \\ \n").stages[0].ms, 0) << "another text, compiled for itself";
  EXPECT_EQ(Judge(windows).stages[0].ms, 0);
}

TEST_F(Supervisor, TextArchitectureAndToolkitTellCompilationsApart) {
  auto pool = std::move(
      *CompilerPool::Start({.program = options_.programs.compiler, .limits = options_.limits}));
  auto hit = [&](const std::string& text, const std::string& architecture,
                 const std::string& toolkit) {
    std::promise<CompileDone> done;
    pool->Submit({.text = text, .architecture = architecture, .toolkit = toolkit},
                 [&](CompileDone result) { done.set_value(std::move(result)); });
    return done.get_future().get().ms == 0;
  };
  EXPECT_FALSE(hit("a", "x86_64", "12"));
  EXPECT_TRUE(hit("a", "x86_64", "12"));
  EXPECT_FALSE(hit("b", "x86_64", "12"));
  EXPECT_FALSE(hit("a", "aarch64", "12"));
  EXPECT_FALSE(hit("a", "x86_64", "13"));
  EXPECT_FALSE(hit("a", "x86_641", "2")) << "parts do not run together";
}

TEST_F(Supervisor, ReplacesACompilerAfterItsUses) {
  options_.limits.compiler_uses = 2;
  Start();
  auto pid = [&](const std::string& text) {
    std::string log = Judge(text).log;
    return log.substr(0, log.find(' '));
  };
  std::string a = pid("1"), b = pid("2"), c = pid("3");
  EXPECT_EQ(a, b);
  EXPECT_NE(b, c);
}

TEST_F(Supervisor, KillsARunnerThatIsLateAndAttachesTheSpare) {
  Start();
  EXPECT_NE(Judge("good").log.find("runner=1"), std::string::npos);
  EXPECT_EQ(Label("runner is late"), "timeout(verify)");
  Evaluation next = Judge("good");
  EXPECT_EQ(OutcomeLabel(next.outcome), "correct");
  EXPECT_NE(next.log.find("runner=2"), std::string::npos);
}

TEST_F(TimedSupervisor, TimeBetweenStagesIsNotTheRunners) {
  Start();
  EXPECT_EQ(Label("oracle is slow between stages"), "correct");
  EXPECT_NE(Judge("good").log.find("runner=1"), std::string::npos);
}

TEST_F(Supervisor, ADiscardedRunnerIsGone) {
  Start();
  Judge("good");
  std::vector<int> before = AllChildren();
  EXPECT_EQ(Label("runner faults"), "device_fault(700)");
  EXPECT_EQ(Label("good 2"), "correct");
  std::vector<int> after = AllChildren();
  ASSERT_EQ(before.size(), 4u);  // compiler, oracle, active, spare
  ASSERT_EQ(after.size(), 4u);
  EXPECT_EQ(after[1], before[1]) << "the oracle lives on";
  EXPECT_EQ(after[2], before[3]) << "the spare took over";
  EXPECT_TRUE(Ended(before[2]));
}

TEST_F(Supervisor, WhoWaitsBehindAFaultIsJudgedBeforeAnotherSpareStarts) {
  Start();
  for (const char* text : {"good", "runner faults"}) Judge(text);  // compiled, from now on
  const int oracle = AllChildren().at(1);
  kill(oracle, SIGSTOP);
  Submit("good");
  Submit("runner faults");
  std::promise<size_t> children;
  evaluator_->Submit({.task = task_, .candidate = "good"}, [&](const Evaluation&) {
    children.set_value(evaluator_->ChildPids().size());
  });
  Judge("error");  // Orders leave the only compiler in sequence, so the others are queued by now.
  kill(oracle, SIGCONT);
  EXPECT_EQ(children.get_future().get(), 3u) << "compiler, oracle, and who was the spare";
  AllChildren();
}

TEST_F(Supervisor, WithoutAFreshRunnerTheSpareIsUsedUpThenTheDeviceIsSick) {
  Start();
  Judge("good");
  AllChildren();
  fs::remove(options_.programs.runner);
  fs::create_symlink("/bin/false", options_.programs.runner);
  EXPECT_EQ(Label("runner faults"), "device_fault(700)");
  EXPECT_EQ(Label("good with the spare"), "correct");
  EXPECT_EQ(Label("runner faults"), "infrastructure(internal)");
  EXPECT_EQ(Label("good again"), "infrastructure(device_sick)");
}

TEST_F(Supervisor, ChildrenHoldNoDescriptorOfTheSupervisors) {
  Start();
  Judge("good");
  std::vector<int> pids = AllChildren();
  ASSERT_EQ(pids.size(), 4u);
  for (int pid : {pids[0], pids[2], pids[3]}) {
    // The dynamic loader of a new child has a library open for a moment.
    EXPECT_TRUE(Soon([&] {
      std::set<std::string> open;
      for (const auto& entry : fs::directory_iterator("/proc/" + std::to_string(pid) + "/fd")) {
        open.insert(entry.path().filename());
      }
      return open == std::set<std::string>{"0", "1", "2", "3"};
    })) << LookAt(pid).name;
  }
}

TEST_F(Supervisor, AnOracleThatDiesIsInfrastructureAndIsStartedAgain) {
  Start();
  EXPECT_TRUE(IsInfrastructure(Judge("oracle dies").outcome));
  EXPECT_EQ(Label("good"), "correct");
}

TEST_F(TimedSupervisor, ASilentOracleIsEnded) {
  options_.limits.oracle_silence = 1500ms;
  Start();
  EXPECT_TRUE(IsInfrastructure(Judge("oracle is silent").outcome));
  EXPECT_EQ(Label("good"), "correct");
}

TEST_F(Supervisor, QuarantinesATaskThatKillsItsOracleAndKeepsTheDevice) {
  Start();
  for (int death = 1; death <= 4; ++death) {
    for (const char* id : {"s/first", "s/second"}) {
      UseTask(id);
      EXPECT_EQ(Label("oracle dies"),
                death < 3 ? "infrastructure(internal)" : "infrastructure(bad_task)");
    }
  }
  UseTask("s/other");
  EXPECT_EQ(Label("good"), "correct");
  const int oracle = evaluator_->ChildPids().at(1);
  UseTask("s/first");
  EXPECT_NE(Describe(Judge("oracle dies").outcome).find("task s/first crashed"), std::string::npos);
  EXPECT_EQ(evaluator_->ChildPids().at(1), oracle) << "a quarantined task reaches no oracle";
}

TEST_F(Supervisor, ACompletedEvaluationClearsATasksDeaths) {
  Start();
  for (int round = 0; round < 3; ++round) {
    for (int death = 0; death < 2; ++death)
      EXPECT_EQ(Label("oracle dies"), "infrastructure(internal)");
    EXPECT_EQ(Label("good"), "correct");
  }
}

TEST_F(Supervisor, ReplacesTheOracleAfterADeviceSideAssertion) {
  Start();
  Judge("good");
  const int oracle = evaluator_->ChildPids().at(1);
  EXPECT_EQ(Label("reference asserts"), "infrastructure(bad_task)");
  EXPECT_EQ(Label("good"), "infrastructure(bad_task)");
  UseTask("s/other");
  EXPECT_EQ(Label("good"), "correct");
  EXPECT_TRUE(Ended(oracle));
}

TEST_F(Supervisor, ADeviceWhoseOracleDiesAgainAndAgainIsQuarantined) {
  setenv("FAKE_SICK_DEVICE", "1", 1);
  options_.limits.quarantine = 1h;
  Start();
  for (int death = 0; death < 3; ++death) {
    EXPECT_EQ(Label("oracle dies"), "infrastructure(internal)");
  }
  EXPECT_EQ(Label("good"), "infrastructure(device_sick)");
}

TEST_F(Supervisor, QuarantineEnds) {
  setenv("FAKE_SICK_DEVICE", "1", 1);
  options_.limits.quarantine = 50ms;
  Start();
  for (int death = 0; death < 3; ++death) Judge("oracle dies");
  EXPECT_TRUE(Soon([&] { return Label("good") == "correct"; }));
}

TEST_F(Supervisor, ADeviceWhoseRunnerWillNotDieIsQuarantinedUntilItHas) {
  options_.limits.death = 200ms;
  options_.limits.quarantine = 1ms;
  Start();
  Judge("good");
  Unkillable held(evaluator_->ChildPids().at(2));  // compiler, oracle, active, spare
  if (!held.holds()) GTEST_SKIP() << "this machine lets nobody trace";
  EXPECT_EQ(Label("runner is late"), "infrastructure(device_sick)");
  std::this_thread::sleep_for(50ms);
  EXPECT_EQ(Label("good"), "infrastructure(device_sick)") << "still held, whatever the time";
  held.LetGo();
  EXPECT_TRUE(Soon([&] { return Label("good") == "correct"; }));
}

TEST_F(Supervisor, AChildThatWillNotDieDoesNotHoldUpTheEnd) {
  options_.limits.death = 200ms;
  Start();
  Judge("good");
  std::vector<int> pids = AllChildren();
  Unkillable oracle(pids.at(1));
  if (!oracle.holds()) GTEST_SKIP() << "this machine lets nobody trace";
  evaluator_.reset();
  for (int pid : {pids[0], pids[2], pids[3]}) EXPECT_TRUE(GoneSoon(pid)) << pid;
  oracle.LetGo();
  EXPECT_EQ(waitpid(pids[1], nullptr, 0), pids[1]);
}

TEST_F(Supervisor, ALostDeviceIsSaidSo) {
  Start();
  EXPECT_EQ(Label("device is lost"), "infrastructure(device_lost)");
  EXPECT_EQ(Label("good"), "infrastructure(device_sick)");
}

TEST_F(TimedSupervisor, LocksTheClockWhileClockdLivesAndSaysInWhichModeItJudged) {
  ClockdHost host;
  ASSERT_TRUE(host.Start());
  options_.clock_lock = host.Locks();
  setenv("FAKE_UUID", ClockdHost::kSecond, 1);
  Start();
  unsetenv("FAKE_UUID");
  const auto mode = [](const Evaluation& e) {
    return ToString(e.device.clock_mode) + e.log.substr(e.log.find(" mhz="));
  };
  const Evaluation locked = Judge("good");
  EXPECT_EQ(mode(locked), "locked mhz=1980");
  ASSERT_TRUE(locked.gpu);
  EXPECT_EQ(locked.gpu->uuid, ClockdHost::kSecond);
  EXPECT_EQ(locked.gpu->hold, ClockHold::kHeld);
  EXPECT_EQ(mode(Judge("again")), "locked mhz=1980");
  EXPECT_EQ(host.Calls("lock"), 1) << "it is not set anew for each of many";
  EXPECT_EQ(mode(Judge("only verified", Depth::kVerify)), "observed mhz=0");
  EXPECT_TRUE(Soon([&] { return host.Locked(ClockdHost::kSecond) == 0; })) << "nobody measures";

  const Evaluation escaped = Judge("clock does not hold");
  EXPECT_EQ(mode(escaped), "observed mhz=0");
  EXPECT_EQ(OutcomeLabel(escaped.outcome), "correct") << "judged again";
  ASSERT_TRUE(escaped.gpu);
  EXPECT_EQ(escaped.gpu->hold, ClockHold::kUnverified);
  EXPECT_TRUE(Soon([&] { return host.Locked(ClockdHost::kSecond) == 0; }));
  host.Kill();
  EXPECT_EQ(mode(Judge("without clockd")), "observed mhz=0");
}

TEST_F(Supervisor, LeavesNoProcessBehindAndAnswersEverybody) {
  Start();
  Judge("good");
  std::vector<int> pids = AllChildren();
  ASSERT_EQ(pids.size(), 4u);
  std::vector<std::future<Evaluation>> waiting;
  waiting.push_back(Submit("oracle is silent"));
  waiting.push_back(Submit("hang"));
  for (int i = 0; i < 20; ++i) waiting.push_back(Submit("good " + std::to_string(i)));
  evaluator_.reset();  // The test would time out if this waited for the children's limits.
  for (auto& future : waiting) {
    ASSERT_EQ(future.wait_for(0s), std::future_status::ready);
    EXPECT_TRUE(IsInfrastructure(future.get().outcome));
  }
  for (int pid : pids) EXPECT_TRUE(Ended(pid)) << pid;
  for (const ProcessState& process : AllProcesses()) {
    EXPECT_NE(process.parent, getpid()) << process.name << " is not reaped";
  }
}

TEST_F(Supervisor, ScratchFoldersGoWithTheirCompilers) {
  options_.scratch_directory = folder_.path() / "scratch";
  Start();
  Judge("good");
  EXPECT_FALSE(fs::is_empty(options_.scratch_directory));
  evaluator_.reset();
  EXPECT_TRUE(fs::is_empty(options_.scratch_directory));
}

TEST(UnreservedDevices, SkipsReservedGpusUnlessThereIsNoOther) {
  EXPECT_EQ(UnreservedDevices(4, {0, 2, 9}), (std::vector{1, 3}));
  EXPECT_EQ(UnreservedDevices(1, {0}), std::vector{0});
}

}  // namespace
}  // namespace warpsmith
