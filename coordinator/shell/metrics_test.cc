#include "coordinator/shell/metrics.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;
using testing::Not;

class CoordinatorMetricsTest : public testing::Test {
 protected:
  void Stores(Record record) {
    StoreRecords batch{++batches, {}};
    batch.records.push_back(std::move(record));
    metrics.See(clock.Now(), Effect(std::move(batch)));
  }
  // An episode on a task of this suite.
  void Adds(uint64_t job, const std::string& suite) {
    Stores(JobAdded{JobId(job), EpisodePlan{.task = TaskId(suite + "/task")}});
  }
  void Becomes(uint64_t job, JobState state) {
    Stores(JobChanged{.job = JobId(job), .state = state});
  }
  std::string Told() {
    clock.Advance(seconds(1));
    metrics.Turned(clock.Now(), core, [&] { return port; });
    return server.Text();
  }

  ManualClock clock;
  MetricsServer server{"coordinator", clock};
  CoordinatorMetrics metrics{server, Snapshot{.epoch = 1}, "store.sqlite", clock.Now()};
  Coordinator core{CoordinatorSettings{}, Snapshot{.epoch = 1}, clock.Now()};
  PortCounters port;
  uint64_t batches = 0;
};

TEST_F(CoordinatorMetricsTest, WhatIsNotSentOrNotTakenIsCounted) {
  port = {{.failed_handshakes = 1, .malformed = 2, .turned_away = 4, .unsent_full = 8}, 16};
  const std::string told = Told();
  EXPECT_THAT(told, HasSubstr("\nwarpsmith_messages_unsent_total{reason=\"full\"} 8\n"));
  EXPECT_THAT(told, HasSubstr("\nwarpsmith_messages_dropped_total 18\n"));
  EXPECT_THAT(told, HasSubstr("\nwarpsmith_connections_refused_total 5\n"));
}

TEST_F(CoordinatorMetricsTest, AStoreThatCannotBeWrittenIsToldWithItsReason) {
  EXPECT_THAT(Told(), HasSubstr("\nwarpsmith_store_up 1\n"));
  metrics.See(clock.Now(), Event(StoreHealth{false, "no space left"}));
  EXPECT_THAT(Told(), HasSubstr("\nwarpsmith_store_up 0\n"));
}

TEST_F(CoordinatorMetricsTest, EachSafeguardHasASeriesThatShowsItsFailure) {
  metrics.See(clock.Now(), Event(SafeguardHealth{.backup_interval = seconds(1),
                                                 .knows_backup = true,
                                                 .backup_age = seconds(9),
                                                 .expected_standbys = 1}));
  const std::string told = Told();
  EXPECT_THAT(told, HasSubstr("safeguard_failing{safeguard=\"uploads\"} 0\n"));
  EXPECT_THAT(told, HasSubstr("safeguard_failing{safeguard=\"backup_age\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("safeguard_failing{safeguard=\"standby\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("\nwarpsmith_backup_age_seconds 9\n"));
}

TEST_F(CoordinatorMetricsTest, AnAutoscalerFindsItsNumberBeforeThereIsAnyWork) {
  EXPECT_THAT(Told(), HasSubstr("\nwarpsmith_demand_jobs{device=\"cuda\"} 0\n"));
}

TEST_F(CoordinatorMetricsTest, AJobThatFailedAndOneThatWasHandedBackWaitAgainForTwoReasons) {
  for (const uint64_t job : {1, 2}) {
    Adds(job, "s");
    Becomes(job, JobState::kLeased);
  }
  Stores(AttemptFailed{JobId(1), {.kind = InfrastructureKind::kWorkerLost}});
  for (const uint64_t job : {1, 2}) Becomes(job, JobState::kQueued);
  const std::string told = Told();
  EXPECT_THAT(told, HasSubstr("transitions_total{to=\"queued\",reason=\"failed\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("transitions_total{to=\"queued\",reason=\"handed_back\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("attempts_failed_total{reason=\"worker_lost\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("warpsmith_jobs{state=\"queued\",suite=\"s\"} 2\n"));
}

TEST_F(CoordinatorMetricsTest, JobsEvaluationsAndGpuTimeAreCountedByTenant) {
  RunAdded run{.run = RunId(1)};
  run.spec.claim.tenant = "vision";
  Stores(run);
  Stores(JobAdded{JobId(1), EpisodePlan{.id = {.run = RunId(1)}}});
  Becomes(1, JobState::kLeased);
  Stores(StepsAccepted{.job = JobId(1), .steps = {Judged{.evaluation = {.outcome = Correct{}}}}});
  Stores(GpuTimeCounted{"vision", 7});
  const std::string told = Told();
  EXPECT_THAT(told, HasSubstr("tenant_jobs{tenant=\"vision\",state=\"queued\"} 0\n"));
  EXPECT_THAT(told, HasSubstr("tenant_jobs{tenant=\"vision\",state=\"leased\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("evaluations_total{tenant=\"vision\",outcome=\"correct\"} 1\n"));
  EXPECT_THAT(told, HasSubstr("tenant_gpu_seconds_total{tenant=\"vision\"} 7\n"));
}

TEST_F(CoordinatorMetricsTest, OfManySuitesThoseThatHaveEndedMakeRoom) {
  for (uint64_t job = 0; job < 100; ++job) Adds(job, "s" + std::to_string(job));
  EXPECT_THAT(Told(), HasSubstr("warpsmith_jobs{state=\"queued\",suite=\"other\"} 37\n"));
  for (uint64_t job = 0; job < 100; ++job) Becomes(job, JobState::kFinished);
  Adds(100, "new");
  EXPECT_THAT(Told(), HasSubstr("warpsmith_jobs{state=\"queued\",suite=\"new\"} 1\n"));
  EXPECT_THAT(Told(), Not(HasSubstr("other")));
}

TEST_F(CoordinatorMetricsTest, WhatRedisHasNotTakenIsToldWithItsAge) {
  for (const uint64_t place : {0, 1, 2}) {
    TrajectoryAccepted accepted;
    accepted.trajectory.id.run = RunId(1);
    accepted.publish_seq = place;
    Stores(accepted);
    EXPECT_THAT(Told(), HasSubstr("_unpublished 0\n")) << "nobody has looked yet";
  }
  metrics.See(clock.Now(), Event(RedisHealth{.ok = false, .published = {{RunId(1), 1}}}));
  EXPECT_THAT(Told(), HasSubstr("_unpublished_oldest_seconds 3\n"));
  EXPECT_THAT(Told(), HasSubstr("_unpublished 2\n"));
}

}  // namespace
}  // namespace warpsmith
