#include "coordinator/core/bottleneck.h"

#include <gmock/gmock.h>

#include "common/model/runs/policy_kind.h"

namespace warpsmith {
namespace {

RunMoment HeldBy(AdmissionLimit limit) {
  return {.limit = limit, .has_servers = true, .running_episodes = 100, .devices = 2};
}

RunSpec SpecWithStaleness(int staleness, bool adapts) {
  RunSpec spec;
  spec.policy = kTrainedLlm;
  spec.algorithm.batch_episodes = 64;
  spec.algorithm.staleness = staleness;
  spec.algorithm.adapts_staleness = adapts;
  return spec;
}

TEST(BottleneckCause, FollowsTheAdmissionLimit) {
  EXPECT_EQ(CauseAt(HeldBy(AdmissionLimit::kServersFull)), Bottleneck::kModelServers);
  EXPECT_EQ(CauseAt(HeldBy(AdmissionLimit::kBatchesWaiting)), Bottleneck::kTrainer);
  EXPECT_EQ(CauseAt(HeldBy(AdmissionLimit::kEvaluatorsBehind)), Bottleneck::kEvaluators);
  EXPECT_EQ(CauseAt(HeldBy(AdmissionLimit::kStaleness)), Bottleneck::kStaleness);
  EXPECT_EQ(CauseAt(HeldBy(AdmissionLimit::kNone)), Bottleneck::kScheduling);
}

TEST(BottleneckCause, IsASettingOnlyWhileThatSettingHoldsTheRunBack) {
  const auto with_all_settings = [](AdmissionLimit limit) {
    RunMoment moment = HeldBy(limit);
    moment.staleness_at_maximum = moment.concurrency_capped = moment.capacity_set = true;
    return CauseAt(moment);
  };
  EXPECT_EQ(with_all_settings(AdmissionLimit::kServersFull), Bottleneck::kModelConcurrency);
  EXPECT_EQ(with_all_settings(AdmissionLimit::kStaleness), Bottleneck::kBatchSize);
  EXPECT_EQ(with_all_settings(AdmissionLimit::kNone), Bottleneck::kWorkerCapacity);
  EXPECT_EQ(with_all_settings(AdmissionLimit::kBatchesWaiting), Bottleneck::kTrainer);
}

TEST(BottleneckCause, IsValidationOnlyOnceTheWaitingLearnerStopsAdmission) {
  const auto while_validating = [](AdmissionLimit limit) {
    RunMoment moment = HeldBy(limit);
    moment.validating = true;
    return CauseAt(moment);
  };
  EXPECT_EQ(while_validating(AdmissionLimit::kStaleness), Bottleneck::kValidation);
  EXPECT_EQ(while_validating(AdmissionLimit::kBatchesWaiting), Bottleneck::kValidation);
  EXPECT_EQ(while_validating(AdmissionLimit::kServersFull), Bottleneck::kModelServers);
}

TEST(BottleneckCause, IsNotTheTrainerIfBatchesWaitBehindASlowGroup) {
  RunMoment moment = HeldBy(AdmissionLimit::kBatchesWaiting);
  moment.awaits_slow_group = true;
  EXPECT_EQ(CauseAt(moment), Bottleneck::kStaleness);
}

TEST(BottleneckCause, IsNoSettingWhileMostEpisodesQueueAtTheEvaluators) {
  for (const AdmissionLimit limit : {AdmissionLimit::kStaleness, AdmissionLimit::kNone}) {
    RunMoment moment = HeldBy(limit);
    moment.capacity_set = true;
    moment.evaluating_episodes = 40;
    EXPECT_NE(CauseAt(moment), Bottleneck::kEvaluators);
    moment.evaluating_episodes = 60;
    EXPECT_EQ(CauseAt(moment), Bottleneck::kEvaluators);
    moment.devices = 60;
    EXPECT_NE(CauseAt(moment), Bottleneck::kEvaluators);
  }
}

TEST(BottleneckCause, IsTheWorkersIfTheyHoldManyEpisodesOfARunWithoutServers) {
  RunMoment moment = HeldBy(AdmissionLimit::kStaleness);
  moment.has_servers = false;
  EXPECT_EQ(CauseAt(moment), Bottleneck::kEvaluators);
  moment.running_episodes = 2;
  EXPECT_EQ(CauseAt(moment), Bottleneck::kStaleness);
}

TEST(BottleneckCause, IsNoSettingDuringAPauseOrAfterTheLastAdmission) {
  RunMoment moment = HeldBy(AdmissionLimit::kStaleness);
  moment.budget_admitted = true;
  EXPECT_EQ(CauseAt(moment), Bottleneck::kUnknown);
  moment.blocked = true;
  EXPECT_EQ(CauseAt(moment), Bottleneck::kScheduling);
}

TEST(FindBottleneck, PrefersTheBusiestSaturatedRoleToAnySetting) {
  const std::map<Bottleneck, double> lost{{Bottleneck::kStaleness, 100}};
  EXPECT_EQ(FindBottleneck({.servers_busy = 0.95, .trainer_busy = 0.9}, lost),
            Bottleneck::kModelServers);
  EXPECT_EQ(FindBottleneck({.servers_busy = 0.9, .trainer_busy = 0.95}, lost),
            Bottleneck::kTrainer);
  EXPECT_EQ(FindBottleneck({.evaluators_busy = 0.9}, lost), Bottleneck::kEvaluators);
}

TEST(FindBottleneck, OtherwiseNamesTheCauseThatLostMostTime) {
  const RunThroughput idle{.servers_busy = 0.6, .trainer_busy = 0.7};
  EXPECT_EQ(FindBottleneck(idle, {{Bottleneck::kStaleness, 1}, {Bottleneck::kValidation, 2}}),
            Bottleneck::kValidation);
  EXPECT_EQ(FindBottleneck(idle, {{Bottleneck::kStaleness, 0}}), Bottleneck::kUnknown);
  EXPECT_EQ(FindBottleneck(idle, {}), Bottleneck::kUnknown);
}

TEST(BottleneckAdvice, NamesTheSettingOfEachCause) {
  const std::map<Bottleneck, std::string> settings{
      {Bottleneck::kModelServers, "`url`"},
      {Bottleneck::kTrainer, "`ranks`"},
      {Bottleneck::kEvaluators, "add workers"},
      {Bottleneck::kStaleness, "raise `algorithm.staleness` from 1, or remove it"},
      {Bottleneck::kBatchSize, "raise `algorithm.batch_episodes` from 64"},
      {Bottleneck::kWorkerCapacity, "remove `capacity`"},
      {Bottleneck::kModelConcurrency, "remove `concurrency`"},
      {Bottleneck::kValidation, "raise `validation.every_steps`"},
      {Bottleneck::kScheduling, "`warpsmith explain 7`"}};
  for (const auto& [cause, setting] : settings)
    EXPECT_THAT(AdviceFor({.bottleneck = cause}, RunId(7), SpecWithStaleness(1, false)),
                testing::HasSubstr(setting));
  EXPECT_EQ(AdviceFor({}, RunId(7), SpecWithStaleness(1, false)), "");
}

TEST(BottleneckAdvice, DoesNotAskToRemoveAStalenessThatIsNotSet) {
  EXPECT_THAT(
      AdviceFor({.bottleneck = Bottleneck::kStaleness}, RunId(7), SpecWithStaleness(16, true)),
      testing::StartsWith("set `algorithm.staleness`"));
}

TEST(BottleneckAdvice, AsksForMoreGpusOnlyIfTheEvaluatorsDevicesAreBusy) {
  const auto advice = [](double busy) {
    return AdviceFor({.evaluators_busy = busy, .bottleneck = Bottleneck::kEvaluators}, RunId(7),
                     SpecWithStaleness(1, false));
  };
  EXPECT_THAT(advice(0.95), testing::HasSubstr("GPUs"));
  EXPECT_THAT(advice(0.3), testing::HasSubstr("CPU cores"));
}

}  // namespace
}  // namespace warpsmith
