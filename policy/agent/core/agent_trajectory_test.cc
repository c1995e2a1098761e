#include "policy/agent/core/agent_trajectory.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "common/model/episodes/agent_steps.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;

ToolCall Evaluated(const std::string& kernel, bool correct, double speedup, bool failed = false) {
  return {"measure", EvaluationRequest("measure", kernel).arguments, "verdict", failed, correct,
          speedup};
}

Generation SampledCall(std::vector<int32_t> prompt, std::vector<int32_t> ids) {
  return {.prompt = std::move(prompt),
          .ids = std::move(ids),
          .versions = {{0, {1, 5}}},
          .next = ToolRequest{std::string(kShellTool), "{}"}};
}

TEST(AttemptLog, TheAnswerIsTheFastestCorrectKernelAndNeverAMaskedOne) {
  AttemptLog log;
  log.Add(Evaluated("unsupported", false, 0, true));
  EXPECT_FALSE(log.Answer());
  EXPECT_TRUE(log.LacksVerdict());
  EXPECT_EQ(log.used(), 0);
  log.Add(Evaluated("wrong", false, 0));
  log.Add(Evaluated("unsupported", false, 0, true));
  EXPECT_EQ(log.Answer().value().source, "wrong");
  log.Add(Evaluated("verified", true, 0));
  EXPECT_EQ(log.Answer().value().source, "verified");
  for (const auto& [kernel, speedup] : {std::pair{"fast", 2.0}, {"slow", 0.5}, {"verified", 0.0}})
    log.Add(Evaluated(kernel, true, speedup));
  log.Add(Evaluated("wrong", false, 0));
  EXPECT_EQ(log.Answer().value().source, "fast");
  EXPECT_EQ(log.Standing(), "The best kernel is that of attempt 5, with a speed-up of 2.00.");
  log.Add(Evaluated("fast", true, 1.0));
  EXPECT_EQ(log.Standing(),
            "The best kernel is that of attempt 9, with a speed-up of 1.50, the mean of attempts "
            "5, 9.");
}

TEST(AttemptLog, AKernelBeatsTheOpponentOnlyInMostOfItsTimings) {
  AttemptLog log("the rival");
  const auto add = [&](const char* kernel, double over_eager, OpponentTiming timing) {
    log.Add(Evaluated(kernel, true, over_eager), timing);
    return log.Standing();
  };
  using ::testing::EndsWith;
  EXPECT_THAT(add("a", 5, {}),
              EndsWith("5.00 over PyTorch. It has not been compared with the rival."));
  EXPECT_THAT(add("a", 5, {0.5, Comparison::kSlower}),
              EndsWith("2, with a speed-up of 0.50 over the rival. It is slower."));
  EXPECT_THAT(
      add("b", 4, {1.1, Comparison::kTie}),
      EndsWith("3, with a speed-up of 1.10 over the rival. That is a tie within the noise."));
  EXPECT_THAT(add("b", 4, {1.3, Comparison::kFaster}), EndsWith("a tie within the noise."));
  EXPECT_THAT(add("b", 4, {1.2, Comparison::kFaster}),
              EndsWith("1.20 over the rival, the mean of attempts 3, 4, 5. It beats the rival."));
}

TEST(AttemptLog, NoKernelWinsByItsChoiceOfSizes) {
  AttemptLog log;
  const auto add_resized = [&](const char* kernel, const char* sizes, double speedup) {
    ToolCall call = Evaluated(kernel, true, 0);
    call.resized_to = sizes;
    call.resized_speedup = speedup;
    log.Add(call);
    return log.Answer().value().source;
  };
  EXPECT_EQ(add_resized("first", "n=64", 2), "first");
  EXPECT_EQ(add_resized("slower", "n=64", 1), "first");
  EXPECT_EQ(add_resized("flattered", "n=4096", 9), "first");
  EXPECT_EQ(add_resized("faster", "n=64", 3), "faster");
  EXPECT_THAT(log.Standing(), ::testing::HasSubstr("attempt 4, with a speed-up of 3.00 at n=64"));
  log.Add(Evaluated("general", true, 0.1));
  EXPECT_EQ(add_resized("fastest", "n=64", 9), "general");
}

TEST(AttemptLog, AFileThatHoldsAReplyGivesItsCodeBlock) {
  const std::string kernel = "__global__ void k() {}\n";
  for (const char* prose : {"", "Here it is.\n"}) {
    AttemptLog log;
    log.Add(Evaluated(prose + ("```cuda\n" + kernel) + "``` \n", true, 1));
    EXPECT_EQ(log.Answer().value().source, kernel);
  }
}

TEST(AttemptLog, TheBestKernelIsNeverOneThatAnyAttemptRefuted) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    AttemptLog log;
    std::map<std::string, std::pair<double, int>> sums;
    std::set<std::string> refuted;
    for (int attempt = 0; attempt < 8; ++attempt) {
      const std::string kernel = "/* ```\n" + std::to_string(random.Below(3)) + "\n``` */";
      const uint64_t kind = random.Below(6);
      const double speedup = kind > 2 ? static_cast<double>(1 + random.Below(9)) : 0;
      ToolCall call = Evaluated(kernel, kind > 2, speedup, kind == 0);
      call.inconclusive = kind == 1;
      log.Add(call);
      if (kind == 2) refuted.insert(kernel);
      if (speedup > 0) sums[kernel] = {sums[kernel].first + speedup, sums[kernel].second + 1};
      double expected = 0;
      for (const auto& [source, sum] : sums)
        if (!refuted.contains(source)) expected = std::max(expected, sum.first / sum.second);
      const AttemptLog::Kernel best = log.best().value_or(AttemptLog::Kernel());
      ASSERT_EQ(best.speedup, expected) << log.text();
      ASSERT_FALSE(refuted.contains(best.source));
    }
  }
}

TEST(AgentTrajectory, PromptsSurviveActionsAndAResume) {
  AgentTrajectory first;
  Steps steps{first.ModelCall(SampledCall({1, 2}, {3})), ToolCall{.name = std::string(kShellTool)},
              first.Action(EvaluationRequest("measure", "k"), {1, 4}), Evaluated("k", true, 2)};
  EXPECT_EQ(OldestVersion(std::get<Generation>(steps[2])), (PolicyVersion{1, 5}));

  AgentTrajectory resumed;
  for (const Step& step : steps) resumed.Add(step);
  EXPECT_EQ(resumed.model_calls(), 1);
  EXPECT_EQ(resumed.attempts().Answer().value().source, "k");
  steps.emplace_back(resumed.ModelCall(SampledCall({1, 2, 3, 4}, {5})));
  EXPECT_THAT(std::get<Generation>(steps.back()).prompt, ElementsAre(4));
  steps.emplace_back(resumed.Action(Candidate{"k"}, {1, 5}));
  steps.emplace_back(Judged{.reward = 2});

  // A reader that knows nothing of actions expands the same prompts.
  TokenContext context;
  std::vector<size_t> lengths;
  for (const TurnView& turn : TurnsOf(steps))
    lengths.push_back(context.Expand(*turn.generation).value().size());
  EXPECT_THAT(lengths, ElementsAre(2, 3, 4, 5));

  const std::vector<TurnView> sampled = SampledTurnsOf(steps);
  ASSERT_EQ(sampled.size(), 2U);
  EXPECT_EQ(sampled[0].judged, nullptr);
  EXPECT_EQ(sampled[1].judged, &std::get<Judged>(steps.back()));
}

}  // namespace
}  // namespace warpsmith
