#include "learner/core/batches.h"

#include <gmock/gmock.h>

#include <set>

#include "common/base/random.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/rewards/episode_reward.h"
#include "tests/support/steps.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

Algorithm Small(int group, int batch, int staleness) {
  Algorithm algorithm;
  algorithm.group = group;
  algorithm.batch_episodes = batch;
  algorithm.staleness = staleness;
  return algorithm;
}

Trajectory Episode(uint64_t group, PolicyVersion version = {1, 0}) {
  Trajectory trajectory;
  trajectory.id.group = GroupId(group);
  AddTurn(trajectory, {.ids = {0}, .log_probs = {-0.5F}, .mask = {1}, .versions = {{0, version}}},
          Correct{});
  return trajectory;
}

Trajectory LostEpisode(uint64_t group) {
  Trajectory trajectory = Episode(group);
  JudgedOf(trajectory).evaluation.outcome = Infrastructure{};
  return trajectory;
}

std::vector<uint64_t> Numbers(const Batch& batch, Fate fate) {
  std::vector<uint64_t> numbers;
  for (const auto& consumed : batch.consumed)
    if (consumed.fate == fate) numbers.push_back(consumed.publish_seq);
  return numbers;
}

const TrainedLine kStart({1, 0}, {});

// Cuts after a coordinator has reported that all groups but the `open` ones have ended.
std::optional<Batch> CutWith(Batches& batches, const TrainedLine& line,
                             std::vector<OpenGroup> open = {}, uint32_t staleness = 4) {
  static uint64_t number = 0;
  batches.SetOpenGroups({.open = std::move(open),
                         .next_group = GroupId(1000),
                         .staleness = staleness,
                         .number = ++number});
  return batches.Cut(line);
}

TEST(TrainedLine, ForgetsStepsThatARestartUndid) {
  TrainedLine line({1, 5}, {});
  line.Advance({2, 5});  // the new learner found a checkpoint at step 5
  line.Advance({2, 6});
  EXPECT_TRUE(line.Contains({0, 0}));
  EXPECT_TRUE(line.Contains({1, 5}));
  EXPECT_FALSE(line.Contains({1, 6}));
  EXPECT_TRUE(line.Contains({2, 6}));
  EXPECT_FALSE(line.Contains({2, 7}));
  EXPECT_EQ(line.StepsBehind({1, 4}), 2u);
}

TEST(Watermark, ClosesGapsAndTakesNothingTwice) {
  Watermark mark({.below = 3, .exceptions = {5, 4}});
  EXPECT_FALSE(mark.Add(2));
  EXPECT_FALSE(mark.Add(5));
  EXPECT_TRUE(mark.Add(8));
  EXPECT_EQ(mark.Save(), (TrainingWatermark{.below = 3, .exceptions = {4, 5, 8}}));
  EXPECT_TRUE(mark.Add(3));
  EXPECT_EQ(mark.Save(), (TrainingWatermark{.below = 6, .exceptions = {8}}));
}

TEST(Batches, NothingIsTakenTwice) {
  Batches batches(Small(2, 2, 4), {.below = 1, .exceptions = {3}});
  EXPECT_FALSE(batches.Add(0, Episode(1)));
  EXPECT_FALSE(batches.Add(3, Episode(1)));
  EXPECT_TRUE(batches.Add(1, Episode(1)));
  EXPECT_FALSE(batches.Add(1, Episode(1)));
  EXPECT_TRUE(batches.Drop(2));
  EXPECT_FALSE(batches.Add(2, Episode(1)));
  EXPECT_FALSE(batches.Drop(2));
}

TEST(Batches, WaitsForWholeGroups) {
  Batches batches(Small(2, 4, 4), {});
  batches.Add(0, Episode(1));
  batches.Add(1, Episode(2));
  batches.Add(2, Episode(3));
  batches.Add(3, Episode(2));
  EXPECT_FALSE(CutWith(batches, kStart, {{GroupId(1), 1}, {GroupId(3), 1}}));
  batches.Add(4, Episode(3));
  const auto batch = CutWith(batches, kStart, {{GroupId(1), 1}});
  ASSERT_TRUE(batch);
  EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(batch->groups, ElementsAre(GroupId(2), GroupId(3)));
  EXPECT_THAT(batch->trajectories, SizeIs(4));
  EXPECT_EQ(batches.watermark(), (TrainingWatermark{.below = 0, .exceptions = {1, 2, 3, 4}}));
  EXPECT_FALSE(CutWith(batches, kStart));
}

TEST(Batches, AGroupThatWillNeverBeWholeDoesNotHoldTheRunUp) {
  // Group 1 lost an episode for good. With staleness 0 the coordinator admits no more than a batch.
  Batches strict(Small(3, 5, 0), {});
  for (uint64_t seq : {0, 1}) strict.Add(seq, Episode(1));
  for (uint64_t seq : {2, 3, 4}) strict.Add(seq, Episode(2));
  const auto all = CutWith(strict, kStart);
  ASSERT_TRUE(all);
  EXPECT_THAT(Numbers(*all, Fate::kTrained), ElementsAre(0, 1, 2, 3, 4));
}

TEST(Batches, OverAgeIsStaleAtTheCutNotAtArrival) {
  // Tagged step 3, learner at step 7, staleness 2.
  Batches batches(Small(2, 2, 2), {});
  batches.Add(0, Episode(1, {1, 3}));
  batches.Add(1, Episode(1, {1, 5}));
  batches.Add(2, Episode(2, {1, 5}));
  batches.Add(3, Episode(2, {1, 7}));
  const TrainedLine line({1, 7}, {});
  const auto batch = CutWith(batches, line);
  ASSERT_TRUE(batch);
  EXPECT_THAT(Numbers(*batch, Fate::kStale), ElementsAre(0));
  EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(2, 3));
  // The peer of the stale one is alone in a group that is whole.
  EXPECT_THAT(Numbers(*batch, Fate::kDropped), ElementsAre(1));
  EXPECT_EQ(batches.watermark(), (TrainingWatermark{.below = 4}));
}

TEST(Batches, TheOldestTurnCounts) {
  Batches batches(Small(2, 2, 2), {});
  Trajectory mixed = Episode(1, {1, 7});
  const Trajectory earlier = Episode(1, {1, 4});
  mixed.steps.insert(mixed.steps.begin(), earlier.steps.begin(), earlier.steps.end());
  batches.Add(0, mixed);
  batches.Add(1, Episode(1, {1, 7}));
  const auto rest = batches.CutRest(TrainedLine({1, 7}, {}));
  ASSERT_TRUE(rest);
  EXPECT_THAT(Numbers(*rest, Fate::kStale), ElementsAre(0));
}

TEST(Batches, VersionsOffTheLineAreStale) {
  Batches batches(Small(2, 2, 100), {});
  batches.Add(0, Episode(1, {1, 9}));
  batches.Add(1, Episode(1, {1, 5}));
  batches.Add(2, Episode(1, {2, 6}));
  const auto batch = CutWith(batches, TrainedLine({2, 6}, {{1, 5}}));
  ASSERT_TRUE(batch);
  EXPECT_THAT(Numbers(*batch, Fate::kStale), ElementsAre(0));
  EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(1, 2));
}

TEST(Batches, InfrastructureFillsNoBatch) {
  Batches batches(Small(2, 2, 4), {});
  batches.Add(0, LostEpisode(1));
  batches.Add(1, Episode(1));
  EXPECT_FALSE(CutWith(batches, kStart));
  batches.Add(2, Episode(2));
  batches.Add(3, Episode(2));
  const auto batch = CutWith(batches, kStart);
  ASSERT_TRUE(batch);
  EXPECT_THAT(Numbers(*batch, Fate::kDropped), ElementsAre(0, 1));
  EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(2, 3));
}

// Rewarded, and yet nothing to learn from: the policy chose nothing.
Trajectory EpisodeWithoutChoice(uint64_t group) {
  Trajectory trajectory = Episode(group);
  MoveOf(trajectory).mask = {0};
  return trajectory;
}

// With staleness 0 the coordinator admits one batch and waits until it hears of it.
TEST(Batches, WhatIsGivenUpAndStillCountsForAdmissionDoesNotHoldTheRunUp) {
  for (const bool readable : {false, true}) {
    Batches batches(Small(2, 4, 0), {});
    if (readable)
      batches.Add(0, EpisodeWithoutChoice(1));
    else
      batches.Drop(0);
    batches.Add(1, Episode(1));
    batches.Add(2, Episode(2));
    EXPECT_FALSE(CutWith(batches, kStart, {{GroupId(2), 1}})) << "one more is on its way";
    batches.Add(3, Episode(2));
    const auto batch = CutWith(batches, kStart);
    ASSERT_TRUE(batch) << readable;
    EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(2, 3));
    EXPECT_THAT(batch->trajectories, SizeIs(2));
    EXPECT_THAT(Numbers(*batch, Fate::kDropped), ElementsAre(0, 1));

    for (uint64_t seq : {4, 5}) batches.Add(seq, Episode(3, {1, 1}));
    for (uint64_t seq : {6, 7}) batches.Add(seq, Episode(4, {1, 1}));
    const auto next = CutWith(batches, TrainedLine({1, 1}, {}));
    ASSERT_TRUE(next);
    EXPECT_THAT(Numbers(*next, Fate::kTrained), ElementsAre(4, 5, 6, 7));
    EXPECT_EQ(batches.watermark(), (TrainingWatermark{.below = 8}));
  }
}

TEST(Batches, ABatchOfNothingTellsWhatWasGivenUpWhenNothingElseIsThere) {
  Batches batches(Small(2, 2, 0), {});
  batches.Drop(0);
  EXPECT_FALSE(CutWith(batches, kStart));
  batches.Drop(1);
  const auto batch = CutWith(batches, kStart);
  ASSERT_TRUE(batch);
  EXPECT_THAT(batch->trajectories, IsEmpty());
  EXPECT_THAT(Numbers(*batch, Fate::kDropped), ElementsAre(0, 1));
  EXPECT_FALSE(CutWith(batches, kStart)) << "told once";
}

TEST(Batches, WhatTheCoordinatorDoesNotCountMakesNoSmallerBatch) {
  Batches batches(Small(2, 4, 0), {});
  batches.Add(0, LostEpisode(1));
  batches.Add(1, Episode(1));  // without a peer
  batches.Add(2, Episode(2));
  batches.Add(3, Episode(2));
  EXPECT_FALSE(CutWith(batches, kStart));
  batches.Add(4, Episode(3));
  batches.Add(5, Episode(3));
  const auto batch = CutWith(batches, kStart);
  ASSERT_TRUE(batch);
  EXPECT_THAT(Numbers(*batch, Fate::kTrained), ElementsAre(2, 3, 4, 5));
}

TEST(Batches, TheEndTakesEverythingOnce) {
  Batches batches(Small(4, 64, 4), {});
  for (uint64_t seq : {0, 1, 2}) batches.Add(seq, Episode(1));
  batches.Add(3, Episode(2));
  EXPECT_FALSE(batches.HasAllBelow(5));
  batches.Drop(4);
  EXPECT_TRUE(batches.HasAllBelow(5));
  EXPECT_FALSE(batches.HasAllBelow(6));
  EXPECT_FALSE(CutWith(batches, kStart));
  const auto rest = batches.CutRest(kStart);
  ASSERT_TRUE(rest);
  EXPECT_THAT(Numbers(*rest, Fate::kTrained), ElementsAre(0, 1, 2));
  EXPECT_THAT(Numbers(*rest, Fate::kDropped), Not(IsEmpty()));
  EXPECT_EQ(batches.watermark(), (TrainingWatermark{.below = 5}));
  EXPECT_TRUE(batches.HasAllBelow(5));
  EXPECT_FALSE(batches.CutRest(kStart));
}

TEST(Batches, AnEpisodeWithoutStepsIsDropped) {
  Batches batches(Small(2, 2, 4), {});
  Trajectory empty = Episode(1);
  empty.steps.clear();
  batches.Add(0, empty);
  const auto rest = batches.CutRest(kStart);
  ASSERT_TRUE(rest);
  EXPECT_THAT(rest->trajectories, IsEmpty());
  EXPECT_THAT(Numbers(*rest, Fate::kDropped), ElementsAre(0));
}

TEST(Batches, CutsARecordedBatchAgainOnceAllOfItHasArrived) {
  const TrainedLine line({1, 5}, {});
  const std::vector episodes = {Episode(0, {1, 1}), Episode(1, {1, 5}), Episode(1, {1, 4})};
  Batches before(Small(2, 2, 1), {}), after(Small(2, 2, 1), {});
  for (uint64_t seq = 0; seq < 3; ++seq) before.Add(seq, episodes[seq]);
  before.Drop(3);
  const auto first = CutWith(before, line);
  ASSERT_TRUE(first);

  for (uint64_t seq = 0; seq < 3; ++seq) after.Add(seq, episodes[seq]);
  after.Add(4, Episode(2, {1, 6}));
  EXPECT_FALSE(after.CutAgain(first->consumed));
  after.Drop(3);
  const auto again = after.CutAgain(first->consumed);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->trajectories, first->trajectories);
  EXPECT_EQ(again->consumed, first->consumed);
  EXPECT_EQ(after.watermark(), before.watermark());
  EXPECT_EQ(after.pending(), 1u);
}

Trajectory Earning(uint64_t group, double reward, PolicyVersion version = {1, 0}) {
  Trajectory trajectory = Episode(group, version);
  JudgedOf(trajectory).reward = reward;
  return trajectory;
}

Algorithm Replacing(int most) {
  Algorithm algorithm = Small(2, 4, 0);
  algorithm.max_replaced_groups = most;
  return algorithm;
}

void AddRewards(Batches& batches, uint64_t seq, const std::vector<double>& rewards) {
  for (const double reward : rewards) {
    batches.Add(seq, Earning(seq / 2, reward));
    ++seq;
  }
}

TEST(DynamicSampling, WaitsForNewGroupsInPlaceOfThoseWithEqualRewards) {
  Batches batches(Replacing(8), {});
  AddRewards(batches, 0, {1, 1, 0, 1});
  EXPECT_FALSE(CutWith(batches, kStart));
  EXPECT_THAT(batches.replaced(), ElementsAre(0, 1));
  AddRewards(batches, 4, {2, 1});
  const Batch batch = CutWith(batches, kStart).value_or(Batch{});
  EXPECT_THAT(Numbers(batch, Fate::kTrained), ElementsAre(2, 3, 4, 5));
  EXPECT_THAT(Numbers(batch, Fate::kDropped), ElementsAre(0, 1));
  EXPECT_EQ(batch.replaced_groups, 1);
  EXPECT_THAT(batches.replaced(), IsEmpty());
}

TEST(DynamicSampling, StopsAtItsBoundAndLeavesOtherObjectivesAlone) {
  Batches bounded(Replacing(1), {});
  AddRewards(bounded, 0, {1, 1, 1, 1, 1, 1});
  EXPECT_THAT(Numbers(CutWith(bounded, kStart).value_or(Batch{}), Fate::kTrained),
              ElementsAre(2, 3, 4, 5));
  Algorithm ppo = Replacing(8);
  ppo.objective = Objective::kPpo;
  Batches with_critic(ppo, {});
  AddRewards(with_critic, 0, {1, 1, 1, 1});
  EXPECT_THAT(CutWith(with_critic, kStart).value_or(Batch{}).trajectories, SizeIs(4));
}

TEST(DynamicSampling, ComparesTheRewardsOfStepsThatWereLeftOut) {
  Batches batches(Replacing(8), {});
  const std::vector<std::vector<double>> rewards{{1, 2}, {1, 2}, {1, 2}, {1, 3}, {}, {}};
  for (uint64_t seq = 0; seq < rewards.size(); ++seq) {
    Trajectory large = Episode(seq / 2);
    large.left_out = Summarize(large);
    large.steps.clear();
    for (const double reward : rewards[seq]) large.left_out_scores.push_back({.reward = reward});
    batches.Add(seq, std::move(large));
  }
  EXPECT_THAT(Numbers(CutWith(batches, kStart).value_or(Batch{}), Fate::kDropped),
              ElementsAre(0, 1));
}

// The coordinator of this test admits a group only when the run's capacity has room for it.
TEST(DynamicSampling, NeverStallsAndConsumesEachTrajectoryOnce) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const int most = 1 + static_cast<int>(random.Below(6));
    const double equal_share = random.Uniform();
    Batches batches(Replacing(most), {});
    TrainedLine line = kStart;
    uint64_t published = 0;
    std::multiset<uint64_t> consumed;
    const auto consume = [&](const Batch& batch) {
      for (const ConsumedTrajectory& one : batch.consumed) consumed.insert(one.publish_seq);
      line.Advance({1, line.current().step + 1});
    };
    while (published < 100) {
      ASSERT_LE(published - consumed.size() - batches.replaced().size(), 2U) << seed;
      const double second = random.Chance(equal_share) ? 0 : 1;
      for (const double reward : {0.0, second}) {
        batches.Add(published, Earning(published / 2, reward, line.current()));
        ++published;
      }
      const auto batch = CutWith(batches, line);
      if (!batch) continue;
      ASSERT_THAT(batch->trajectories, SizeIs(4)) << seed;
      const auto signals = std::ranges::count_if(
          batch->trajectories, [](Trajectory one) { return JudgedOf(one).reward == 1; });
      EXPECT_TRUE(signals == 2 ? batch->replaced_groups <= most : batch->replaced_groups == most)
          << seed;
      consume(*batch);
    }
    if (const auto rest = batches.CutRest(line)) consume(*rest);
    EXPECT_EQ(consumed.size(), published) << seed;
    EXPECT_EQ(std::set(consumed.begin(), consumed.end()).size(), published) << seed;
  }
}

TEST(DynamicSampling, KeepsAGroupInWhichOnlyACheatDiffers) {
  Algorithm algorithm = Replacing(8);
  algorithm.batch_episodes = 2;
  algorithm.episode_reward = "best";
  for (const bool left_out : {false, true}) {
    Batches batches(algorithm, {});
    for (const uint64_t seq : {0U, 1U}) {
      Trajectory episode = Earning(0, 1, {1, 0});
      episode.steps.emplace_back(Generation{.versions = {{0, {1, 0}}}});
      const auto kind = seq == 0 ? RejectionKind::kCheat : RejectionKind::kMistake;
      episode.steps.emplace_back(Judged{{.outcome = Rejected{"", kind}}, -1});
      if (left_out)
        episode = {.left_out = Summarize(episode), .left_out_scores = ScoresOfEpisode(episode)};
      batches.Add(seq, std::move(episode));
    }
    EXPECT_THAT(CutWith(batches, kStart).value_or(Batch{}).trajectories, SizeIs(2)) << left_out;
  }
}

TEST(BatchOrder, FastGroupsOvertakeASlowOneUntilItsLastStep) {
  Batches batches(Small(2, 2, 1), {});
  for (uint64_t seq = 0; seq < 4; ++seq) batches.Add(seq, Episode(1 + (seq / 2)));
  EXPECT_FALSE(batches.Cut(kStart)) << "the coordinator has reported nothing";
  EXPECT_THAT(
      Numbers(CutWith(batches, kStart, {{GroupId(0), 2}}, 1).value_or(Batch{}), Fate::kTrained),
      ElementsAre(0, 1));
  const TrainedLine next({1, 1}, {});
  EXPECT_FALSE(CutWith(batches, next, {{GroupId(0), 2}}, 1));
  for (const uint64_t seq : {4, 5}) batches.Add(seq, Episode(0));
  EXPECT_THAT(Numbers(CutWith(batches, next).value_or(Batch{}), Fate::kTrained), ElementsAre(4, 5));
}

TEST(BatchOrder, AGroupWithoutAWorkerNeedNotBeWholeAndItsLateEpisodesAreCountedAsStale) {
  Batches batches(Small(4, 2, 0), {});
  batches.Add(0, Episode(0));
  batches.Add(1, Episode(0));
  EXPECT_THAT(CutWith(batches, kStart, {{GroupId(0), 2, 0, true}}).value_or(Batch{}).trajectories,
              SizeIs(2));

  Trajectory late = Episode(0);
  late.task = TaskId("long");
  batches.Add(2, late);
  batches.Add(3, {.task = late.task, .left_out = Summarize(late), .left_out_reply_tokens = 3000});
  batches.Add(4, Episode(1, {1, 1}));
  batches.Add(5, Episode(1, {1, 1}));
  const Batch batch = CutWith(batches, TrainedLine({1, 1}, {})).value_or(Batch{});
  EXPECT_THAT(batch.discards,
              ElementsAre(DiscardCount{late.task, 1, 1, 0}, DiscardCount{late.task, 4096, 1, 0}));
}

}  // namespace
}  // namespace warpsmith
