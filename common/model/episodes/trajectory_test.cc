#include "common/model/episodes/trajectory.h"

#include <gtest/gtest.h>

#include "common/model/messages/earlier_release.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

Generation Written(const std::string& candidate, PolicyVersion version) {
  return {.ids = {1, 2},
          .log_probs = {-1, -2},
          .mask = {1, 0},
          .versions = {{0, version}},
          .next = Candidate{candidate}};
}
Judged Ended(Outcome outcome, double reward) {
  Judged judged{.reward = reward};
  judged.evaluation.outcome = std::move(outcome);
  return judged;
}

TEST(Trajectory, OneOutcomeThatIsNotInfrastructureMakesItRewarded) {
  Trajectory trajectory;
  EXPECT_EQ(Summarize(trajectory), EpisodeSummary{});
  trajectory.steps = {Written("a", {1, 3}), Ended(Infrastructure{}, 0)};
  EXPECT_FALSE(Summarize(trajectory).rewarded);
  trajectory.steps.push_back(Written("b", {1, 2}));
  trajectory.steps.push_back(Ended(WrongOutput{}, -0.5));
  const EpisodeSummary episode = Summarize(trajectory);
  EXPECT_TRUE(episode.rewarded);
  EXPECT_EQ(episode.steps, 4u);
  EXPECT_EQ(episode.evaluations, 2u);
  EXPECT_EQ(episode.oldest, (PolicyVersion{1, 2}));
}

TEST(Trajectory, TheOldestVersionOfAnyTokenCounts) {
  Generation two = Written("a", {2, 1});
  two.versions.push_back({1, {1, 9}});
  EXPECT_EQ(OldestVersion(two), (PolicyVersion{1, 9}));
  EXPECT_EQ(OldestVersion(Generation{}), PolicyVersion{});
}

TEST(Trajectory, ATurnIsAGenerationAndWhatCameOfItsCandidate) {
  Generation asks = Written("", {});
  asks.next = ToolRequest{"budget", ""};
  const std::vector<Step> steps = {asks, ToolCall{.name = "budget"}, Written("a", {}),
                                   Ended(Correct{.speedup = 2}, 1.25), Written("b", {})};
  const auto turns = TurnsOf(steps);
  ASSERT_EQ(turns.size(), 3u);
  EXPECT_EQ(turns[0].judged, nullptr);
  ASSERT_NE(turns[1].judged, nullptr);
  EXPECT_EQ(turns[1].judged->reward, 1.25);
  EXPECT_EQ(CandidateOf(*turns[1].generation), "a");
  EXPECT_EQ(turns[2].judged, nullptr) << "nobody has judged it yet";
}

TEST(Trajectory, ItsStepsSayWhatRelease01SaidInTurns) {
  Trajectory old;
  old.turns = {
      {.action = {{3}, {-0.5F}, {1}, {1, 4}, "text"}, .reward = 0.75, .reward_version = 2}};
  old.turns[0].evaluation.outcome = Correct{.speedup = 0.5};
  Trajectory now = old;
  UseSteps(now);
  EXPECT_TRUE(now.turns.empty());
  ASSERT_EQ(now.steps.size(), 2u);
  EXPECT_EQ(Summarize(now).oldest, (PolicyVersion{1, 4}));
  EXPECT_EQ(CandidateOf(std::get<Generation>(now.steps[0])), "text");
  EXPECT_EQ(std::get<Judged>(now.steps[1]).evaluation, old.turns[0].evaluation);
  EXPECT_EQ(std::get<Judged>(now.steps[1]).reward, 0.75);
}

TEST(Trajectory, AStepWeighsWhatItHolds) {
  Generation large = Written("", {});
  const size_t small = BytesOf(large);
  large.prompt.resize(1000);
  EXPECT_GE(BytesOf(large), small + 4000);
  Judged judged = Ended(CompileError{std::string(5000, 'x')}, -1);
  judged.evaluation.log = std::string(5000, 'x');
  EXPECT_GE(BytesOf(judged), 5000u);
}

}  // namespace
}  // namespace warpsmith
