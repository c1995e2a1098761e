#include "learner/core/step_rollouts.h"

#include <gmock/gmock.h>

#include <cmath>
#include <string>

#include "common/model/runs/rollout_slices.h"
#include "learner/core/turn_uses.h"
#include "tests/support/steps.h"

namespace warpsmith {
namespace {

class StepRolloutsTest : public testing::Test {
 protected:
  static Generation ReplyOf(size_t tokens, GenerationStop stop = GenerationStop::kDone) {
    return {.ids = std::vector<int32_t>(tokens, 1),
            .log_probs = std::vector<float>(tokens, -0.5F),
            .mask = std::vector<uint8_t>(tokens, 1),
            .next = Candidate{"kernel"},
            .stop = stop};
  }
  Trajectory& NewEpisode(uint64_t group, const std::string& task) {
    return batch_.emplace_back(Trajectory{.id = {.group = GroupId(group)}, .task = TaskId(task)});
  }
  // Only the first reply of the first episode gets an advantage.
  StepRollouts Described() {
    step_ = {.trained = UntrainedEpisodes(algorithm_, batch_)};
    step_.trained.at(0).turns.at(0) = {.use = TurnUse::kTrained, .advantage = 1};
    DescribeRollouts(algorithm_, batch_, dropped_, step_);
    return step_.report.rollouts.value_or(StepRollouts{});
  }

  Algorithm algorithm_;
  std::vector<Trajectory> batch_;
  std::vector<DroppedEpisode> dropped_;
  CheckpointDurable step_;
};

TEST_F(StepRolloutsTest, CountsOutcomesCheatsAndCutOffRepliesBySuiteAndByTurn) {
  AddTurn(NewEpisode(1, "easy/a"), ReplyOf(10), Correct{.speedup = 2}, 3);
  AddTurn(batch_.back(), ReplyOf(20), Rejected{"", RejectionKind::kCheat}, -1);
  AddTurn(NewEpisode(2, "hard/b"), ReplyOf(60, GenerationStop::kLength), Rejected{"no code"}, 1);
  AddTurn(batch_.back(), ReplyOf(1000), Infrastructure{});
  const StepRollouts rollouts = Described();
  const RolloutSlice expected{
      .turns = 4,
      .outcomes = {{"correct", 0.25}, {"infrastructure", 0.25}, {"rejected", 0.5}},
      .cheats = 1.0 / 3,
      .cut_off = 1.0 / 3,
      .groups = 2,
      .groups_without_gradient = 0.5,
      .reward = {.mean = 1, .deviation = std::sqrt(8.0 / 3), .min = -1, .median = 1, .max = 3},
      .reply_tokens = {
          .mean = 30, .deviation = std::sqrt(1400.0 / 3), .min = 10, .median = 20, .max = 60}};
  EXPECT_EQ(rollouts.all, expected);
  EXPECT_THAT(step_.groups_without_gradient, testing::ElementsAre(2));

  ASSERT_EQ(rollouts.by_suite.size(), 2U);
  EXPECT_EQ(rollouts.by_suite[0].suite, "easy");
  EXPECT_EQ(rollouts.by_suite[0].cheats, 0.5);
  EXPECT_EQ(rollouts.by_suite[1].cut_off, 1);
  ASSERT_EQ(rollouts.by_turn.size(), 2U);
  EXPECT_EQ(rollouts.by_turn[1].turn, 1U);
  EXPECT_EQ(rollouts.by_turn[1].cheats, 1);
  EXPECT_EQ(rollouts.by_turn[1].groups_without_gradient, 1);
  EXPECT_EQ(rollouts.signals.correct, (GroupMoments{2, 0.5, 0.25}));
  EXPECT_EQ(rollouts.signals.entropy, (GroupMoments{2, 1, 0.5}));
}

TEST_F(StepRolloutsTest, ATurnIncludesTheRepliesThatCalledTools) {
  Generation call = ReplyOf(4, GenerationStop::kLength);
  call.next = ToolRequest{"verify", "{}"};
  call.mask[0] = 0;
  call.log_probs[0] = -100;
  NewEpisode(1, "easy/a").steps = {call, ToolCall{}};
  AddTurn(batch_.back(), ReplyOf(6), CompileError{});
  const StepRollouts rollouts = Described();
  EXPECT_EQ(rollouts.all.turns, 1);
  EXPECT_EQ(rollouts.all.reply_tokens.max, 10);
  EXPECT_EQ(rollouts.all.cut_off, 1);
  EXPECT_EQ(rollouts.all.groups_without_gradient, 0);
  EXPECT_EQ(rollouts.signals.entropy.sum, 0.5) << "A forced token has no entropy.";
  EXPECT_THAT(rollouts.by_turn, testing::IsEmpty());
}

TEST_F(StepRolloutsTest, GroupsThatDynamicSamplingDroppedCount) {
  AddTurn(NewEpisode(1, "easy/a"), ReplyOf(1), Rejected{"", RejectionKind::kCheat}, -1);
  dropped_.push_back(AsDropped(batch_.back()));
  batch_.clear();
  AddTurn(NewEpisode(2, "easy/a"), ReplyOf(1), Correct{}, 3);
  EXPECT_EQ(Described().all.cheats, 0.5);
  EXPECT_EQ(Described().all.reward.mean, 1);
  EXPECT_THAT(step_.groups_without_gradient, testing::ElementsAre(1));
  algorithm_.reward_function = "mine";
  EXPECT_EQ(Described().all.reward.mean, 3);
}

TEST_F(StepRolloutsTest, TheLastSliceTakesWhatDoesNotFit) {
  for (uint64_t suite = 1; suite <= 20; ++suite) {
    NewEpisode(suite, "suite" + std::to_string(suite) + "/a");
    for (uint64_t turn = 0; turn < suite; ++turn) AddTurn(batch_.back(), ReplyOf(1), Correct{});
  }
  const StepRollouts rollouts = Described();
  ASSERT_EQ(rollouts.by_suite.size(), kMaxRolloutSlices);
  ASSERT_EQ(rollouts.by_turn.size(), kMaxRolloutSlices);
  EXPECT_EQ(rollouts.by_suite.front().suite, "suite20");
  EXPECT_EQ(rollouts.by_suite.back().suite, "");
  EXPECT_EQ(rollouts.by_suite.back().turns, 1 + 2 + 3 + 4 + 5);
  EXPECT_EQ(rollouts.by_turn.back().turns, 1 + 2 + 3 + 4 + 5);
}

}  // namespace
}  // namespace warpsmith
