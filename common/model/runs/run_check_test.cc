#include "common/model/runs/run_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

namespace warpsmith {
namespace {

using testing::HasSubstr;

std::string WhyNot(const RunSpec& spec) {
  const Status status = CheckPolicyAndAlgorithm(spec);
  return status ? "" : status.error().message;
}

TEST(RunCheck, EveryNumberHasBoundsAtBothEnds) {
  for (const auto& number : AlgorithmIntegers()) {
    RunSpec spec{.policy = "trained_llm"};
    EXPECT_EQ(WhyNot(spec), "");
    for (const int bad : {number.low - 1, number.high + 1, std::numeric_limits<int>::max()}) {
      spec.algorithm.*number.value = bad;
      EXPECT_THAT(WhyNot(spec), HasSubstr("algorithm." + std::string(number.name) + ": "));
    }
    for (const int good : {number.low, number.high}) {
      spec.algorithm.*number.value = good;
      EXPECT_EQ(WhyNot(spec), "");
    }
  }
  for (const auto& number : AlgorithmReals()) {
    RunSpec spec{.policy = "trained_llm"};
    for (const double bad :
         {number.low - 0.001, number.high + 0.001, std::numeric_limits<double>::quiet_NaN(),
          std::numeric_limits<double>::infinity()}) {
      spec.algorithm.*number.value = bad;
      EXPECT_THAT(WhyNot(spec), HasSubstr("algorithm." + std::string(number.name) + ": "));
    }
    for (const double good : {number.low, number.high}) {
      spec.algorithm.*number.value = good;
      EXPECT_EQ(WhyNot(spec), "");
    }
  }
}

TEST(RunCheck, UpdateSettingsNeedALanguageModelAndMustAgree) {
  const auto why_not = [](const Algorithm& algorithm, const std::string& policy = "trained_llm") {
    return WhyNot({.policy = policy, .algorithm = algorithm});
  };
  for (const Algorithm& algorithm :
       {Algorithm{.minibatches = 2}, Algorithm{.loss = "gspo"}, Algorithm{.weight_decay = 0.1},
        Algorithm{.lr_warmup_steps = 2},
        Algorithm{.lr_decay = LrDecay::kCosine, .lr_decay_steps = 9},
        Algorithm{.mismatch_min_ratio = 0.9}, Algorithm{.mismatch_max_ratio = 1.1},
        Algorithm{.mismatch_min_token_ratio = 1e-4}}) {
    EXPECT_EQ(why_not(algorithm), "");
    EXPECT_THAT(why_not(algorithm, "grammar"), HasSubstr("only a trained_llm policy"));
  }
  EXPECT_THAT(why_not({.lr_warmup_steps = 5, .lr_decay = LrDecay::kLinear, .lr_decay_steps = 5}),
              HasSubstr("algorithm.lr_decay_steps: "));
  EXPECT_THAT(why_not({.mismatch_max_ratio = 0.5}), HasSubstr("algorithm.mismatch_max_ratio: "));
}

TEST(RunCheck, SupervisedFineTuningHasNoArchive) {
  RunSpec spec{.policy = "trained_llm", .policy_settings = {{"archive", "3"}}};
  EXPECT_EQ(WhyNot(spec), "");
  spec.algorithm.objective = Objective::kSupervised;
  spec.demonstrations = {{TaskId("s/t"), {"kernel"}}};
  EXPECT_THAT(WhyNot(spec), HasSubstr("policy.archive: write 0"));
}

TEST(RunCheck, UnknownWordsAreRefusedWithTheKnownOnes) {
  RunSpec spec;
  spec.policy = "gramar";
  EXPECT_EQ(WhyNot(spec),
            "policy.kind: 'gramar' is not one of grammar, random, llm, trained_llm, search");
  spec.policy = "search";
  spec.policy_settings["strategy"] = "greedy";
  EXPECT_EQ(WhyNot(spec), "policy.strategy: 'greedy' is not one of climb, random");
  spec = {};
  spec.algorithm.advantage = "gae";
  EXPECT_EQ(WhyNot(spec),
            "algorithm.advantage: 'gae' is not one of trloo, trloo_to_go, trloo_discounted, grpo, "
            "shuffled, entropic");
}

TEST(RunCheck, APolicysSettingsAreItsKindsAndInTheirBounds) {
  RunSpec spec;
  spec.policy_settings = {{"ballast", "8000"}};
  EXPECT_EQ(WhyNot(spec), "");
  spec.policy_settings = {{"ballast", "8000.5"}};
  EXPECT_EQ(WhyNot(spec), "policy.ballast: '8000.5' is not an integer from 0 to 1000000");
  spec.policy_settings = {{"temperature", "1"}};
  EXPECT_EQ(WhyNot(spec), "policy.temperature: a grammar policy has no such setting");
}

TEST(RunCheck, OnlyARunThatDoesNotLearnMayHaveGroupsOfOne) {
  RunSpec spec;
  spec.algorithm.group = 1;
  EXPECT_THAT(WhyNot(spec), HasSubstr("algorithm.group: 1 is not in 2 to 1024"));
  spec.policy = "random";
  EXPECT_EQ(WhyNot(spec), "");
}

TEST(RunCheck, TrainingALanguageModelRequiresUnfilteredSampling) {
  RunSpec spec{.policy = "trained_llm", .policy_settings = {{"temperature", "0"}}};
  EXPECT_THAT(WhyNot(spec), HasSubstr("policy.temperature: training needs 1"));
  spec.policy_settings = {{"top_p", "0.9"}};
  EXPECT_THAT(WhyNot(spec), HasSubstr("policy.top_p"));
  spec.algorithm.learning_rate = 0;
  EXPECT_EQ(WhyNot(spec), "") << "frozen weights may be sampled in any way";
}

TEST(RunCheck, RejectsAKlTermWithoutABaseModel) {
  EXPECT_THAT(WhyNot({.algorithm = {.kl = 0.1}}), HasSubstr("algorithm.kl"));
}

TEST(RunCheck, DefaultsDependOnTheKindOfPolicy) {
  EXPECT_EQ(DefaultAlgorithm({.policy = "llm"}), Algorithm{});
  RunSpec spec{.policy = "trained_llm"};
  spec.algorithm = DefaultAlgorithm(spec);
  EXPECT_LT(spec.algorithm.learning_rate, Algorithm{}.learning_rate / 100);
  EXPECT_EQ(WhyNot(spec), "");
}

}  // namespace
}  // namespace warpsmith
