#include "policy/search/core/run_search.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>
#include <set>

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/plausible.h"

namespace warpsmith::search {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

// A space of several kernels with a conditional decision. A source is one digit per decision.
Result<std::string> WriteKernels(fusion::Choices& choices, int kernels) {
  std::string source;
  for (int i = 0; i < kernels; ++i) {
    const std::string scope = choices.NextScope("rows");
    const int64_t threads = choices.PickNumber(scope + ".threads", {0, 1, 2, 3, 4, 5}, 3);
    const int64_t vector = choices.PickNumber(scope + ".vector", {0, 1, 2, 3}, 2);
    const std::string cache = choices.Pick(scope + ".cache", {"a", "b", "c"}, "a");
    const bool fast = cache != "c" && choices.PickFlag(scope + ".fast", true);
    if (threads == 5 && vector == 3) return Fail(ErrorCode::kInvalidInput, "too many registers");
    source += fmt::format("{}{}{}{:d}", threads, vector, cache[0] - 'a', fast);
  }
  return source;
}

// The log speed-up falls with each digit's distance from the optimum.
double TrueScore(const std::string& source, const std::string& optimum) {
  constexpr std::array kCosts = {0.12, 0.2, 0.05, 0.04};
  double score = 0;
  for (size_t i = 0; i < source.size(); ++i)
    score -= kCosts.at(i % kCosts.size()) * std::abs(source[i] - optimum[i]);
  return score;
}

Step JudgedAs(Outcome outcome) { return Judged{.evaluation = {.outcome = std::move(outcome)}}; }

class RunSearchTest : public testing::Test {
 protected:
  static RunSearch Make(Strategy strategy, int kernels) {
    return {strategy, [kernels](const SharedTask&, const DeviceFacts&) -> Result<Space> {
              return [kernels](fusion::Choices& choices) { return WriteKernels(choices, kernels); };
            }};
  }
  static void Open(RunSearch& search, uint64_t episode, const std::string& task) {
    search.Open(episode, std::make_shared<Task>(Task{.id = TaskId(task)}), {.name = "device"});
  }
  // Returns an empty source at the episode's end.
  std::string Next(RunSearch& search, uint64_t episode) {
    const Result<Generation> move = search.Move(episode, random_.Fork());
    EXPECT_TRUE(CheckGeneration(move.value(), FindPolicyKind("search")));
    steps_.emplace_back(*move);
    return CandidateOf(*move);
  }
  void Report(RunSearch& search, uint64_t episode, Outcome outcome) {
    steps_.push_back(JudgedAs(std::move(outcome)));
    search.Tell(episode, std::span(steps_).last(1));
  }
  // Returns the true score of the candidate that was measured as the fastest.
  double Play(RunSearch& search, const std::string& task, const std::string& optimum,
              int evaluations, double noise) {
    Open(search, 0, task);
    std::pair<double, double> best(-1e9, 0);
    for (int i = 0; i < evaluations; ++i) {
      const double score = TrueScore(Next(search, 0), optimum);
      const double measured = score + noise * (2 * random_.Uniform() - 1);
      Report(search, 0, Correct{.speedup = std::exp(measured)});
      best = std::max(best, {measured, score});
    }
    search.Close(0);
    return best.second;
  }
  // The baseline's time varies, and the candidate's time follows it with the exponent `share`.
  // Returns the true score of the best proposal, averaged over several searches.
  double MeanBestUnderDrift(double share) {
    constexpr int kSearches = 8;
    double sum = 0;
    for (int run = 0; run < kSearches; ++run) {
      RunSearch search = Make(Strategy::kClimb, 2);
      Open(search, 0, "s/a");
      double best = -1e9;
      for (int i = 0; i < 40; ++i) {
        const double score = TrueScore(Next(search, 0), "13104100");
        best = std::max(best, score);
        const double drift = 0.6 * random_.Uniform();
        Measurement timed{.baseline = "eager", .candidate_us = std::exp(share * drift - score)};
        timed.baseline_us = std::exp(drift);
        timed.speedup = timed.baseline_us / timed.candidate_us;
        timed.speedup_low = timed.speedup_high = timed.speedup;
        Report(search, 0, Correct{.measurements = {timed}, .speedup = timed.speedup});
      }
      sum += best;
    }
    return sum / kSearches;
  }

  Random random_{1};
  std::vector<Step> steps_;
};

TEST_F(RunSearchTest, ClimbsFromTheHeuristicToTheOptimum) {
  RunSearch search = Make(Strategy::kClimb, 1);
  EXPECT_EQ(Play(search, "s/a", "0311", 16, 0), 0);
  EXPECT_EQ(CandidateOf(std::get<Generation>(steps_[0])), "3201");
  EXPECT_THAT(
      std::get<Generation>(steps_[0]).schedule,
      testing::ElementsAre("rows0.threads=3", "rows0.vector=2", "rows0.cache=a", "rows0.fast=yes"));
}

TEST_F(RunSearchTest, ReachesFastValuesBeyondSlowOnes) {
  RunSearch search(Strategy::kClimb, [](const SharedTask&, const DeviceFacts&) -> Result<Space> {
    return [](fusion::Choices& choices) -> Result<std::string> {
      const int64_t vector = choices.PickNumber("columns0.vector", {1, 2, 4, 8, 16}, 16);
      return WriteKernels(choices, 1).map([&](const std::string& rest) {
        return fmt::format("{:02}{}", vector, rest);
      });
    };
  });
  Open(search, 0, "s/a");
  const std::map<int, double> by_vector = {{1, 0.3}, {2, 0}, {4, -0.3}, {8, -0.2}, {16, 0}};
  double best = 0;
  for (int i = 0; i < 16; ++i) {
    const std::string source = Next(search, 0);
    const double score =
        by_vector.at(std::stoi(source.substr(0, 2))) + TrueScore(source.substr(2), "3201");
    Report(search, 0, Correct{.speedup = std::exp(score)});
    best = std::max(best, score);
  }
  EXPECT_GT(best, 0.2);
}

TEST_F(RunSearchTest, AMethodGetsNoCreditForTheScheduleThatItReplaces) {
  RunSearch search(Strategy::kClimb, [](const SharedTask&, const DeviceFacts&) -> Result<Space> {
    return [](fusion::Choices& choices) -> Result<std::string> {
      const bool rows = choices.PickFlag("reduction0.per_row", true);
      const bool tuned = rows && choices.PickNumber("tuned0.vector", {1, 2, 4, 8, 16}, 16) == 1;
      return WriteKernels(choices, 2).map([&](const std::string& rest) {
        return (tuned ? "T" : rows ? "R" : "C") + rest;
      });
    };
  });
  Open(search, 0, "s/a");
  const std::map<char, double> by_method = {{'T', 0.8}, {'C', 0.2}, {'R', 0}};
  std::string methods;
  for (int i = 0; i < 64; ++i) {
    const std::string source = Next(search, 0);
    Report(search, 0, Correct{.speedup = std::exp(by_method.at(source[0]))});
    methods += source[0];
  }
  ASSERT_THAT(methods, HasSubstr("T"));
  EXPECT_LE(std::ranges::count(methods.substr(methods.find('T')), 'C'), 5) << methods;
}

TEST_F(RunSearchTest, TunesAMethodThatLostWithItsDefaultSchedule) {
  RunSearch search(Strategy::kClimb, [](const SharedTask&, const DeviceFacts&) -> Result<Space> {
    return [](fusion::Choices& choices) -> Result<std::string> {
      const bool library = choices.PickFlag("matmul0.library", true);
      const bool tuned = !library && choices.PickNumber("tiles0.vector", {1, 2, 4}, 4) == 1;
      const std::string method = library ? "L" : (tuned ? "T" : "U");
      return WriteKernels(choices, 2).map([&](const std::string& rest) { return method + rest; });
    };
  });
  Open(search, 0, "s/a");
  const std::map<char, double> by_method = {{'T', 0.4}, {'L', 0}, {'U', -0.3}};
  std::string methods;
  for (int i = 0; i < 32; ++i) {
    const std::string source = Next(search, 0);
    Report(search, 0, Correct{.speedup = std::exp(by_method.at(source[0]))});
    methods += source[0];
  }
  EXPECT_THAT(methods, HasSubstr("T"));
}

TEST(SharedEffectsTest, AParameterWithoutEffectsGetsASmallerDeviationInOtherTasks) {
  const auto decisions = [](int64_t threads, int64_t vector) {
    fusion::Choices choices(Changes{{"rows0.threads", std::to_string(threads)},
                                    {"rows0.vector", std::to_string(vector)}});
    choices.PickNumber("rows0.threads", {0, 1, 2, 3}, 0);
    choices.PickNumber("rows0.vector", {0, 1, 2, 3}, 0);
    return choices.decisions();
  };
  SharedEffects effects;
  const size_t measured = effects.AddTask(decisions(0, 0));
  const size_t other = effects.AddTask(decisions(0, 0));
  std::vector<Sample> samples;
  for (int threads = 0; threads < 4; ++threads)
    for (int vector = 0; vector < 4; ++vector)
      samples.push_back({FeaturesOf(decisions(threads, vector)), 0.3 * vector, 0.04});
  effects.Publish(measured, samples);
  EXPECT_LT(effects.PriorFor(other, FeaturesOf(decisions(1, 0))[0]).deviation,
            0.6 * kInitialDeviation);
  EXPECT_GT(effects.PriorFor(other, FeaturesOf(decisions(0, 1))[0]).deviation, kInitialDeviation);
}

TEST_F(RunSearchTest, BeatsRandomDrawsAndTheHeuristicUnderNoise) {
  for (const std::string optimum : {"131041000220", "430122105001"}) {
    RunSearch climb = Make(Strategy::kClimb, 3);
    RunSearch draws = Make(Strategy::kRandom, 3);
    const double climbed = Play(climb, "s/a", optimum, 48, 0.08);
    EXPECT_GT(climbed, Play(draws, "s/a", optimum, 48, 0.08) + 0.2);
    EXPECT_GT(climbed, TrueScore("320132013201", optimum) / 4);
  }
}

TEST_F(RunSearchTest, NoiseInTheBaselineAloneDoesNotMisleadTheClimb) {
  EXPECT_GT(MeanBestUnderDrift(0), -0.04);
}

TEST_F(RunSearchTest, ADriftOfBothTimesDoesNotMisleadTheClimb) {
  EXPECT_GT(MeanBestUnderDrift(1), -0.04);
}

TEST_F(RunSearchTest, ASimilarTaskStartsFromWhatAnotherHasShown) {
  RunSearch alone = Make(Strategy::kClimb, 2);
  RunSearch informed = Make(Strategy::kClimb, 2);
  Play(informed, "s/a", "13104100", 32, 0.02);
  const double with_prior = Play(informed, "s/b", "13104101", 4, 0.02);
  EXPECT_GT(with_prior, -0.2);
  EXPECT_GT(with_prior, Play(alone, "s/b", "13104101", 4, 0.02) + 0.2);
}

TEST_F(RunSearchTest, ConcurrentEpisodesGetEverySourceOnceAndThenEnd) {
  for (const Strategy strategy : {Strategy::kClimb, Strategy::kRandom}) {
    RunSearch search = Make(strategy, 1);
    constexpr uint64_t kEpisodes = 8;
    for (uint64_t episode = 0; episode < kEpisodes; ++episode) Open(search, episode, "s/a");
    std::multiset<std::string> sources;
    for (int round = 0; round < 16; ++round) {
      for (uint64_t episode = 0; episode < kEpisodes; ++episode)
        sources.insert(Next(search, episode));
      Report(search, 0, Correct{.speedup = 1 + random_.Uniform()});
      Report(search, 1, Infrastructure{});
      Report(search, 2, CompileError{});
    }
    EXPECT_TRUE(std::holds_alternative<EpisodeOver>(search.Move(0, 1).value().next));
    sources.erase("");
    EXPECT_THAT(sources, SizeIs((6 * 4 - 1) * 5));
    EXPECT_THAT(std::set(sources.begin(), sources.end()), SizeIs(sources.size()));
  }
}

TEST_F(RunSearchTest, DifferentChoicesWithOneSourceAreProposedOnce) {
  RunSearch search(Strategy::kClimb, [](const SharedTask&, const DeviceFacts&) -> Result<Space> {
    return [](fusion::Choices& choices) -> Result<std::string> {
      return choices.PickNumber("rows0.threads", {1, 2, 3, 4}, 1) < 4 ? "small" : "large";
    };
  });
  Open(search, 0, "s/a");
  EXPECT_EQ(Next(search, 0), "small");
  EXPECT_EQ(Next(search, 0), "large");
  EXPECT_EQ(Next(search, 0), "");
}

TEST_F(RunSearchTest, RandomDrawsAreUniformPerDecision) {
  std::map<char, int> counts;
  for (int i = 0; i < 300; ++i) {
    RunSearch search = Make(Strategy::kRandom, 1);
    Open(search, 0, "s/a");
    ++counts[Next(search, 0)[2]];
  }
  EXPECT_THAT(counts, SizeIs(3));
  for (const auto& [value, count] : counts) EXPECT_NEAR(count, 100, 30);
}

TEST_F(RunSearchTest, AWrongHeuristicIsFollowedByItsPlainForm) {
  RunSearch search = Make(Strategy::kClimb, 2);
  Open(search, 0, "s/a");
  EXPECT_EQ(Next(search, 0), "32013201");
  Report(search, 0, WrongOutput{});
  EXPECT_EQ(Next(search, 0), "32003200");
}

TEST_F(RunSearchTest, AResumedEpisodeContinuesAsIfItHadNotMoved) {
  RunSearch first = Make(Strategy::kClimb, 2);
  Play(first, "s/a", "13104100", 12, 0.02);
  const std::vector<Step> history = steps_;
  RunSearch restarted = Make(Strategy::kClimb, 2);
  // The first process hears its own steps again, as after a new assignment of the job.
  for (RunSearch* search : {&first, &restarted}) {
    Open(*search, 1, "s/a");
    search->Tell(1, history);
  }
  for (int i = 0; i < 4; ++i) EXPECT_EQ(Next(restarted, 1), Next(first, 1));
}

TEST_F(RunSearchTest, ASourceWithAForeignPathIsNotRepeated) {
  RunSearch search = Make(Strategy::kClimb, 1);
  Open(search, 0, "s/a");
  search.Tell(0, std::vector<Step>{Generation{.ids = {0, 99}, .next = Candidate{"3201"}},
                                   JudgedAs(Correct{.speedup = 2})});
  EXPECT_THAT(Next(search, 0), testing::AllOf(SizeIs(4), testing::Ne("3201")));
}

TEST_F(RunSearchTest, AnUnsupportedTaskGivesItsOneReason) {
  int traces = 0;
  RunSearch search(
      Strategy::kClimb, [&](const SharedTask& task, const DeviceFacts&) -> Result<Space> {
        ++traces;
        if (task->id == TaskId("s/fft")) return Fail(ErrorCode::kMissing, "no aten.fft");
        return [](fusion::Choices&) { return Fail(ErrorCode::kInvalidInput, "too many launches"); };
      });
  Open(search, 0, "s/fft");
  Open(search, 1, "s/fft");
  Open(search, 2, "s/long");
  search.Tell(1, std::vector{JudgedAs(Correct{})});
  EXPECT_EQ(search.Move(1, 1).error(),
            (Error{ErrorCode::kInvalidInput, "the generator cannot write s/fft: no aten.fft"}));
  EXPECT_THAT(search.Move(2, 1).error().message, HasSubstr("s/long: too many launches"));
  EXPECT_EQ(traces, 2);
}

}  // namespace
}  // namespace warpsmith::search
