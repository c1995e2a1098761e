// Stories of who gets the next job.
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

class DispatchTest : public CoordinatorTest {
 protected:
  void SubmitList(int number, DeviceFilter needs = {}) {
    EvaluationJob body{
        .task = SmallSuite().tasks[0], .candidates = {"a"}, .claim = {.needs = needs}};
    Ask(SubmitEvaluation{std::to_string(number), std::move(body), "auto", {}});
  }
  void RegistersWith(const WorkerId& worker, size_t devices) {
    RegisterWorker offer{.name = worker.value(), .credits = 32};
    offer.devices.assign(devices, DeviceFacts{.kind = DeviceKind::kHost});
    for (size_t i = 0; i < devices; ++i) offer.devices[i].uuid = offer.name + std::to_string(i);
    Do(WorkerSaid{worker, offer});
  }
  void AThousandRegister() {
    for (int i = 0; i < 1000; ++i) RegistersWith(WorkerId("idle-" + std::to_string(i)), 1);
  }
  // That a hundred lists cost, one a step.
  uint64_t LooksFor(const DeviceFilter& needs) {
    const uint64_t before = core->looks();
    for (int i = 100; i < 200; ++i) SubmitList(i, needs);
    return core->looks() - before;
  }
};

TEST_F(DispatchTest, WhatComesOneByOneIsSharedByAllWorkers) {
  Registers(kAnna, 32);
  Registers(kBert, 32);
  for (int i = 0; i < 10; ++i) SubmitList(i);
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 5u);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 5u);
}

TEST_F(DispatchTest, AWorkerWithMoreDevicesGetsMore) {
  RegistersWith(kAnna, 1);
  RegistersWith(kBert, 4);
  for (int i = 0; i < 10; ++i) SubmitList(i);
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 2u);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 8u);
}

TEST_F(DispatchTest, WhoHasBeenGivenLessCatchesUp) {
  Registers(kAnna, 32);
  for (int i = 0; i < 6; ++i) SubmitList(i);
  Registers(kBert, 32);
  for (int i = 6; i < 10; ++i) SubmitList(i);
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 6u);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 4u);
}

TEST_F(DispatchTest, AJobIsOneLookHoweverManyWorkersHaveRoom) {
  AThousandRegister();
  EXPECT_EQ(LooksFor({}), 100u);
}

TEST_F(DispatchTest, AListThatNobodyCanTakeCostsALookASortNotAWorker) {
  AThousandRegister();
  SubmitList(0, {.devices = 2});
  EXPECT_LE(LooksFor({}), 400u);
  EXPECT_EQ(core->jobs().counts().leased, 100);
  RegistersWith(kAnna, 2);
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 1u);
}

TEST_F(DispatchTest, IdleWorkersOfAnotherSortDoNotStandInTheWayOfABusyOne) {
  AThousandRegister();
  RegistersWith(kAnna, 2);
  EXPECT_LE(LooksFor({.devices = 2}), 300u);
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 32u);
}

TEST_F(DispatchTest, SilentWorkersAreLookedAtOnceUntilTheyAreHeardAgain) {
  AThousandRegister();
  SubmitList(0);
  now += settings.torpid;
  EXPECT_LE(LooksFor({}), 1000u);
  Says(WorkerId("idle-7"), Heartbeat{});
  EXPECT_EQ(Heard<AssignJob>(WorkerId("idle-7")).size(), 32u);
}

TEST_F(DispatchTest, ACordonedWorkerDoesNotSpeakForOthersWithTheSameDevices) {
  RegistersWith(kAnna, 1);
  RegistersWith(kBert, 1);
  Ask(CordonWorker{.worker = "anna"});
  SubmitList(0);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 1u);
}

TEST_F(DispatchTest, AGrantThatCouldNotBeSentCostsNothingAndItsWorkerWaitsUntilItIsHeard) {
  Registers(kAnna);
  SubmitList(1);
  const AssignJob first = Assigned(kAnna);
  Do(GrantUnsent{kAnna, first.job, first.fence});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_EQ(core->WaitsOf(now, *core->jobs().Find(first.job)).at(0).reason, WaitReason::kSilent);
  Says(kAnna, Heartbeat{});
  const AssignJob second = Assigned(kAnna);
  Registers(kBert);
  Do(GrantUnsent{kAnna, first.job, first.fence});
  EXPECT_TRUE(Heard<AssignJob>(kBert).empty()) << "of an attempt that is over";
  Do(GrantUnsent{kAnna, second.job, second.fence});
  EXPECT_EQ(Assigned(kBert).job, first.job);
  EXPECT_EQ(core->jobs().Find(first.job)->failures, 0u);
}

TEST_F(DispatchTest, AWorkerThatWantsAThousandJobsGetsThemAllThroughAShortQueue) {
  constexpr size_t kQueue = 300;
  for (int i = 0; i < 1000; ++i) SubmitList(i);
  Registers(kAnna, 1000);
  EXPECT_EQ(core->jobs().counts().leased, 1000);
  std::set<JobId> held;
  for (int turn = 0; turn < 4; ++turn) {
    const auto grants = Heard<AssignJob>(kAnna);
    for (size_t i = 0; i < grants.size(); ++i) {
      if (i < kQueue)
        held.insert(grants[i].job);
      else
        Do(GrantUnsent{kAnna, grants[i].job, grants[i].fence});
    }
    Says(kAnna, Heartbeat{});
  }
  EXPECT_EQ(held.size(), 1000u);
  EXPECT_EQ(core->workers().all().at(kAnna).failures, 0);
}

}  // namespace
}  // namespace warpsmith
