#include "coordinator/core/admission.h"

#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

RunSpec AdaptiveSpec(int32_t batch_episodes) {
  RunSpec spec = GrammarSpec();  // It has groups of 4.
  spec.policy = "trained_llm";
  spec.policy_settings = {{"model", "coder"}};
  spec.budget_evaluations = 1'000'000;
  spec.algorithm.batch_episodes = batch_episodes;
  spec.algorithm.staleness = 16;
  spec.algorithm.adapts_staleness = true;
  return spec;
}

TEST(StalenessLimit, FollowsTheEpisodesInFlightPerBatch) {
  const ClusterRoom room{.requests = 256};
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(64), std::nullopt, 0), 1);
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(64), room, 0), 16);
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(8), room, 0), 16);
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(256), room, 0), 4);
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(256), room, 64), 5);
  EXPECT_EQ(StalenessLimit(AdaptiveSpec(4096), room, 0), 1);
}

TEST(StalenessLimit, IsAtMostAQuarterOfAShortRunsSteps) {
  RunSpec spec = AdaptiveSpec(64);
  spec.budget_evaluations = int64_t{12} * 64 * spec.algorithm.turns;
  EXPECT_EQ(StalenessLimit(spec, ClusterRoom{.requests = 256}, 0), 3);
  spec.budget_evaluations = 1;
  EXPECT_EQ(StalenessLimit(spec, ClusterRoom{.requests = 256}, 0), 1);
}

TEST(StalenessLimit, AnExplicitOneNeverChanges) {
  RunSpec spec = AdaptiveSpec(64);
  spec.algorithm.adapts_staleness = false;
  for (const int32_t staleness : {0, 2, 100}) {
    spec.algorithm.staleness = staleness;
    EXPECT_EQ(StalenessLimit(spec, ClusterRoom{.requests = 256}, 0), staleness);
  }
}

// The worker has 8 ordinary credits, and the run has batches of 8.
class AdmissionTest : public CoordinatorTest {
 protected:
  static constexpr PolicyVersion kFirst{1, 0};

  void Begin(uint32_t sampling_credits, const RunSpec& spec = AdaptiveSpec(8)) {
    LearnerJoins("lena");
    Says(kAnna, RegisterWorker{.devices = {{.kind = DeviceKind::kHost}},
                               .policies = {"trained_llm"},
                               .credits = 8,
                               .sampling_credits = sampling_credits});
    run_ = Submit(spec);
    LearnerSays("lena", Weights(run_, kFirst));
    Says(kAnna, WeightsInUse{run_, kFirst});
  }
  size_t Started() {
    for (AssignJob& job : Heard<AssignJob>(kAnna)) jobs_.push_back(std::move(job));
    return jobs_.size();
  }
  void ServersHold(uint32_t room) { Says(kAnna, ServerLoad{.model = "coder", .room = room}); }
  void Replies(size_t job) {
    StepsDone steps = Turns(jobs_.at(job), 1, kFirst);
    steps.steps.resize(1);
    Says(kAnna, std::move(steps));
  }
  [[nodiscard]] AdmissionLimit Limit() const { return core->runs().at(run_).limit(); }

  RunId run_;
  std::vector<AssignJob> jobs_;
};

TEST_F(AdmissionTest, EpisodesFillTheServersBeyondTheWorkersOrdinaryCredits) {
  Begin(1024);
  EXPECT_EQ(Started(), 8U);
  ServersHold(32);
  EXPECT_EQ(Started(), 32U);
  EXPECT_EQ(Limit(), AdmissionLimit::kServersFull);
  ServersHold(48);
  EXPECT_EQ(Started(), 48U);
}

TEST_F(AdmissionTest, ARunThatNamesNoModelFillsTheServersOfTheOnlyOne) {
  RunSpec spec = AdaptiveSpec(8);
  spec.policy_settings.erase("model");
  Begin(1024, spec);
  Says(kAnna, ServerLoad{.room = 32});
  EXPECT_EQ(Started(), 32U);
}

TEST_F(AdmissionTest, AnExplicitCapacityStaysAHardLimit) {
  Begin(0);
  ServersHold(32);
  EXPECT_EQ(Started(), 8U);
  EXPECT_EQ(Limit(), AdmissionLimit::kNone);
}

TEST_F(AdmissionTest, EpisodesAtTheEvaluatorsLeaveRoomInTheServersUntilTheyQueueUp) {
  Begin(1024);
  ServersHold(32);
  ASSERT_EQ(Started(), 32U);
  for (size_t job = 0; job < 8; ++job) Replies(job);
  EXPECT_EQ(Started(), 40U);
  for (size_t job = 8; job < 16; ++job) Replies(job);
  EXPECT_EQ(Started(), 40U);
  EXPECT_EQ(Limit(), AdmissionLimit::kEvaluatorsBehind);
}

TEST_F(AdmissionTest, AnIdleDeviceGetsNewGroupsBesideALongQueue) {
  Begin(1024);
  ServersHold(32);
  ASSERT_EQ(Started(), 32U);
  for (size_t job = 0; job < 32; ++job) Replies(job);
  ASSERT_EQ(Limit(), AdmissionLimit::kEvaluatorsBehind);
  Says(kBert, RegisterWorker{.name = kBert.value(),
                             .devices = {{.kind = DeviceKind::kHost}},
                             .policies = {"trained_llm"},
                             .credits = 8,
                             .sampling_credits = 1024});
  Says(kBert, WeightsInUse{run_, kFirst});
  ServersHold(32);
  Pass(std::chrono::seconds(1));
  EXPECT_GE(Heard<AssignJob>(kBert).size(), 8U);
}

TEST(Admission, IdleDevicesAtMostTripleTheEpisodesThatMayWaitForAVerdict) {
  ClusterRoom room{.requests = 256, .evaluations = 160, .devices = 16};
  const auto admits = [&](int64_t evaluating, int64_t busy_devices) {
    const EpisodeCounts counts{.evaluating = evaluating, .busy_devices = busy_devices};
    return LimitOfCluster(room, counts, 8) == AdmissionLimit::kNone;
  };
  for (const auto& [busy_devices, most] : {std::pair(16, 160), {15, 200}, {1, 480}}) {
    EXPECT_TRUE(admits(most, busy_devices));
    EXPECT_FALSE(admits(most + 1, busy_devices));
  }
  room.lagging = 1;
  EXPECT_TRUE(admits(200, 16));
}

TEST_F(AdmissionTest, EpisodesThatWaitForABuildDoNotKeepTheServersFromOtherWork) {
  Begin(1024);
  ServersHold(32);
  ASSERT_EQ(Started(), 32U);
  const auto reports = [&](size_t job, bool awaits) {
    Says(kAnna,
         Progress{.job = jobs_[job].job, .fence = jobs_[job].fence, .awaits_preparation = awaits});
  };
  for (size_t job = 0; job < 8; ++job) reports(job, true);
  for (size_t job = 0; job < 20; ++job) Replies(job);
  for (size_t job = 8; job < 20; ++job) reports(job, true);
  EXPECT_EQ(Started(), 52U);
  for (size_t job = 0; job < 20; ++job) reports(job, false);
  for (size_t job = 20; job < 28; ++job) Replies(job);
  EXPECT_EQ(Limit(), AdmissionLimit::kEvaluatorsBehind);
}

TEST_F(AdmissionTest, SamplingStopsWhileTwoBatchesWaitForTheTrainer) {
  Begin(1024);
  ServersHold(32);
  for (size_t job = 0; job < Started(); ++job) Finishes(kAnna, jobs_[job], kFirst);
  EXPECT_EQ(Started(), 56U) << "three finished batches, and the episodes that were in flight";
  EXPECT_EQ(Limit(), AdmissionLimit::kBatchesWaiting);
  LearnerSays("lena", TrajectoriesTaken{run_, {.below = 40}});
  EXPECT_EQ(Started(), 88U);
}

TEST_F(AdmissionTest, RunsThatShareAModelDivideItsServers) {
  Begin(1024);
  for (const char* key : {"b", "c", "d"}) {
    const RunId other = Submit(AdaptiveSpec(8), key);
    LearnerSays("lena", Weights(other, kFirst));
    Says(kAnna, WeightsInUse{other, kFirst});
  }
  ServersHold(8);
  Pass(seconds(2));
  ServersHold(32);
  EXPECT_EQ(Started(), 32U);
}

TEST_F(AdmissionTest, TheStatusNamesASickReplicaUntilItReturns) {
  Begin(1024);
  const auto problem_with = [&](std::vector<SickReplica> sick) {
    Says(kAnna, ServerLoad{.model = "coder", .room = 8, .sick = std::move(sick)});
    Pass(seconds(2));
    return std::get<RunStatus>(Ask(GetRun{run_})).problem;
  };
  EXPECT_THAT(problem_with({{"2", "it hangs"}}),
              testing::HasSubstr("replica 2 of its model, because it hangs"));
  EXPECT_EQ(problem_with({}), "");
}

TEST_F(AdmissionTest, AHigherPriorityGetsTheServers) {
  Begin(1024);
  RunSpec urgent = AdaptiveSpec(64);
  urgent.claim.priority = Priority::kHigh;
  const RunId other = Submit(urgent, "urgent");
  LearnerSays("lena", Weights(other, kFirst));
  Says(kAnna, WeightsInUse{other, kFirst});
  ServersHold(8);
  Pass(seconds(2));
  ServersHold(128);
  Pass(seconds(2));
  EXPECT_GE(core->runs().at(other).awaiting_reply(), 120);
}

TEST_F(AdmissionTest, AHigherPriorityGetsTheServersForFullWeightsOnceTheyAreFree) {
  RunSpec spec = AdaptiveSpec(8);
  spec.policy_settings["tuning"] = "full";
  Begin(1024, spec);
  ServersHold(8);
  Pass(seconds(2));
  ASSERT_EQ(Started(), 8U);
  spec.claim.priority = Priority::kHigh;
  const RunId urgent = Submit(spec, "urgent");
  Pass(seconds(2));
  LearnerSays("lena", Weights(urgent, kFirst));
  Says(kAnna, WeightsInUse{urgent, kFirst});
  Pass(seconds(2));
  ASSERT_EQ(Started(), 8U);
  for (const AssignJob& job : jobs_) {
    Says(kAnna, Progress{job.job, job.fence});
    ASSERT_EQ(Heard<RecallJob>(kAnna).size(), 1U);
    Says(kAnna, JobFailed{.job = job.job, .fence = job.fence, .recalled = true});
  }
  Pass(seconds(2));
  ASSERT_GT(Started(), 8U);
  for (const AssignJob& job : std::span(jobs_).subspan(8))
    EXPECT_EQ(std::get<EpisodeJob>(job.body).id.run, urgent);
  EXPECT_THAT(StatusOf(run_).problem, testing::HasSubstr("waits for its turn: run 2"));
}

}  // namespace
}  // namespace warpsmith
