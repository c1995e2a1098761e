#include "common/suite/run_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/random.h"
#include "common/model/rewards/reward_formula.h"
#include "common/suite/text_file.h"
#include "tests/support/mutation_count.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

constexpr const char* kRun = R"(run: first
suites: [suites/starter.yaml]
policy: {kind: grammar}
algorithm: {advantage: trloo, turns: 4, group: 16, batch_episodes: 64, staleness: 4}
reward: hybrid
budget: {evaluations: 10000}
device: auto
seed: 1
)";

Result<RunSpec> RunOf(std::string_view text) {
  return ParseRun(text, "first.yaml", [](const std::string& path) -> Result<Suite> {
    if (path == "suites/starter.yaml") return Suite{.name = "starter", .tasks = {Task{}}};
    return Fail(ErrorCode::kNotFound, path + ": no such file");
  });
}

std::string RunProblem(std::string_view from, std::string_view to) {
  std::string text = kRun;
  const auto at = text.find(from);
  EXPECT_NE(at, std::string::npos) << from;
  const auto run = RunOf(text.replace(at, from.size(), to));
  EXPECT_FALSE(run) << to;
  return run ? "" : run.error().message;
}

TEST(RunFile, OnlyALanguageModelWithoutStalenessGetsAnAdaptiveLimit) {
  const auto adapts = [](const std::string& kind, const std::string& algorithm) {
    const auto run = RunOf(
        "run: a\nsuites: [suites/starter.yaml]\nbudget: {evaluations: 64}\n"
        "policy: {kind: " +
        kind + "}\nalgorithm: {" + algorithm + "}\n");
    EXPECT_TRUE(run) << run.error().message;
    return run && run->algorithm.adapts_staleness;
  };
  EXPECT_TRUE(adapts("trained_llm", "group: 4"));
  EXPECT_FALSE(adapts("trained_llm", "staleness: 16"));
  EXPECT_FALSE(adapts("trained_llm", "staleness: 0"));
  EXPECT_FALSE(adapts("grammar", "group: 4"));
}

TEST(RunFile, APolicyThatDoesNotLearnTakesAnyGroupSize) {
  for (const std::string group : {"1", "5"}) {
    const auto run = RunOf(
        "{run: r, suites: [suites/starter.yaml], policy: {kind: llm}, "
        "budget: {evaluations: 5}, algorithm: {group: " +
        group + "}}");
    EXPECT_TRUE(run) << run.error().message;
  }
}

TEST(RunFile, OnlyARunThatUsesThemHasTheFieldsThatEarlierReleasesRefuse) {
  const auto algorithm = [](const std::string& fields) {
    return RunOf(
               "{run: r, suites: [suites/starter.yaml], policy: {kind: trained_llm}, "
               "budget: {evaluations: 5}, algorithm: {" +
               fields + "}}")
        ->algorithm;
  };
  EXPECT_EQ(algorithm("turns: 2").episode_reward + algorithm("turns: 2").kl_reference, "");
  EXPECT_EQ(algorithm("episode_reward: last").episode_reward, "last");
  EXPECT_EQ(algorithm("kl: 0.1").kl_reference, "start");
  EXPECT_EQ(algorithm("kl: 0.1, kl_reference: base").kl_reference, "");
  EXPECT_THAT(RunProblem("turns: 4", "episode_reward: sum"), HasSubstr("best"));
}

TEST(RunFile, EachLossHasItsOwnDefaultClipping) {
  const auto algorithm = [](const std::string& fields) {
    return RunOf(
               "{run: r, suites: [suites/starter.yaml], policy: {kind: trained_llm}, "
               "budget: {evaluations: 5}, algorithm: {" +
               fields + "}}")
        ->algorithm;
  };
  EXPECT_EQ(algorithm("loss: ppo, weight_decay: 0"), algorithm(""))
      << "A run's digest must not change.";
  EXPECT_EQ(algorithm("loss: gspo").clip_low, 3e-4);
  EXPECT_EQ(algorithm("clip_high: 0.1, loss: gspo").clip_high, 0.1);
  EXPECT_EQ(algorithm("loss: cispo").clip_high, 4);
  EXPECT_THAT(RunProblem("turns: 4", "loss: dpo"), HasSubstr("cispo"));
}

TEST(RunFile, ABudgetInStepsNeedsNoEvaluations) {
  const auto run = [](const std::string& budget) {
    return RunOf("{run: r, suites: [suites/starter.yaml], policy: {kind: grammar}, budget: {" +
                 budget + "}}");
  };
  EXPECT_EQ(run("steps: 20")->budget_steps, 20);
  EXPECT_EQ(run("steps: 20")->budget_evaluations, 1'000'000'000);
  EXPECT_EQ(run("steps: 20, evaluations: 9")->budget_evaluations, 9);
  EXPECT_FALSE(run("steps: 0"));
  EXPECT_FALSE(run("tokens: 5"));
}

TEST(RunFile, ReplacesGroupsByDefaultOnlyIfStoredRewardsDecideALanguageModelsGradient) {
  const auto replaced = [](const std::string& fields) {
    return RunOf(
               "{run: r, suites: [suites/starter.yaml], policy: {kind: trained_llm}, "
               "budget: {evaluations: 5}, algorithm: {" +
               fields + "}}")
        ->algorithm.max_replaced_groups;
  };
  EXPECT_EQ(replaced(""), 24);
  EXPECT_EQ(replaced("group: 4, batch_episodes: 8"), 6);
  EXPECT_EQ(replaced("group: 2, batch_episodes: 65536"), 65536);
  EXPECT_EQ(replaced("reward_function: mine, max_replaced_groups: 5"), 5);
  for (const char* fields : {"max_replaced_groups: 0", "learning_rate: 0", "objective: ppo",
                             "reward_function: mine", "advantage: shuffled"})
    EXPECT_EQ(replaced(fields), 0) << fields;
}

TEST(RunFile, ReadsTheDesignsExample) {
  const auto run = RunOf(kRun);
  ASSERT_TRUE(run) << run.error().message;
  EXPECT_EQ(run->name, "first");
  EXPECT_THAT(run->suites, SizeIs(1));
  EXPECT_EQ(run->algorithm, Algorithm{});
  EXPECT_EQ(run->budget_evaluations, 10000);
  EXPECT_EQ(run->reward, RewardKind::kHybrid);
  EXPECT_TRUE(Learns(*run));
}

TEST(RunFile, ToolsAndLimitsOfAModel) {
  std::string text = kRun;
  const auto put = [&](std::string_view from, std::string_view to) {
    text.replace(text.find(from), from.size(), to);
  };
  put("{kind: grammar}", "{kind: llm, tools: [compile, look], tool_calls: 150}");
  put("evaluations: 10000", "evaluations: 10000, tokens: 2000000, cost: 2.5, calls: 500");
  const auto run = RunOf(text);
  ASSERT_TRUE(run) << run.error().message;
  EXPECT_EQ(run->policy_settings.at("tools"), "compile look");
  EXPECT_EQ(run->limits, (Spending{2'000'000, 2.5, 500}));
  const auto with = [](const char* policy) { return RunProblem("{kind: grammar}", policy); };
  EXPECT_THAT(with("{kind: llm, tools: [compile, pray]}"), HasSubstr("pray"));
  EXPECT_THAT(with("{kind: llm, tools: compile}"), HasSubstr("write a list"));
  EXPECT_THAT(with("{kind: grammar, tools: [compile]}"), HasSubstr("has no `tools`"));
  EXPECT_THAT(RunProblem("evaluations: 10000", "evaluations: 1, tokens: 0"), HasSubstr("from 1"));
}

TEST(RunFile, TasksAreShuffledUnlessItNamesAnotherOrder) {
  EXPECT_EQ(RunOf(kRun)->task_order, TaskOrder::kShuffled);
  EXPECT_EQ(RunOf(std::string(kRun) + "task_order: learning_progress\n")->task_order,
            TaskOrder::kLearningProgress);
  EXPECT_THAT(RunProblem("seed: 1", "task_order: hardest"), HasSubstr("learning_progress"));
}

TEST(RunFile, TooManyTasksGiveTheCountAndTheRemedy) {
  const auto run = ParseRun(kRun, "first.yaml", [](const std::string&) -> Result<Suite> {
    return Suite{.name = "many", .tasks = std::vector<Task>(100'001)};
  });
  EXPECT_THAT(run.error().message,
              HasSubstr("has 100001 tasks, and the limit is 100000; name fewer suites"));
}

TEST(RunFile, OnlyARunThatDoesNotTrainTakesTasksThatAllowTrivialOutputs) {
  const auto parse = [](const std::string& kind) {
    return ParseRun(
        "{run: r, suites: [s.yaml], budget: {evaluations: 5}, policy: {kind: " + kind + "}}",
        "first.yaml", [](const std::string&) -> Result<Suite> {
          return Suite{.name = "s", .tasks = {Task{.id = TaskId("s/t"), .allow_trivial = true}}};
        });
  };
  EXPECT_TRUE(parse("search"));
  EXPECT_TRUE(parse("llm"));
  for (const char* kind : {"grammar", "trained_llm"}) {
    const auto run = parse(kind);
    ASSERT_FALSE(run) << kind;
    EXPECT_THAT(run.error().message, HasSubstr("task s/t has allow_trivial"));
  }
}

TEST(RunFile, BoundsAreChecked) {
  EXPECT_THAT(RunProblem("turns: 4", "turns: 0"),
              HasSubstr("first.yaml:4:38: algorithm: turns is `0`"));
  EXPECT_THAT(RunProblem("group: 16", "group: 1"), HasSubstr("an integer from 2"));
  EXPECT_THAT(RunProblem("batch_episodes: 64", "batch_episodes: 63"),
              HasSubstr("multiple of group 16"));
  EXPECT_THAT(RunProblem("staleness: 4", "staleness: -1"), HasSubstr("an integer from 0"));
  EXPECT_THAT(RunProblem("staleness: 4", "learning_rate: nan"), HasSubstr("finite number"));
  EXPECT_THAT(RunProblem("staleness: 4", "clip_low: \"0.2\""), HasSubstr("without quotes"));
  EXPECT_THAT(RunProblem("evaluations: 10000", "evaluations: 0"), HasSubstr("from 1"));
  EXPECT_THAT(RunProblem("evaluations: 10000", "evaluations: 1e4"), HasSubstr("an integer"));
  EXPECT_THAT(RunProblem("seed: 1", "seed: -1"), HasSubstr("from 0"));
  EXPECT_THAT(RunProblem("run: first", "run: \"a\\e[2Jb\""),
              HasSubstr("without control characters"));
  EXPECT_THAT(RunProblem("run: first", "run: " + std::string(129, 'x')),
              HasSubstr("128 characters"));
}

TEST(RunFile, WordsAreChecked) {
  EXPECT_THAT(RunProblem("kind: grammar", "kind: gramar"),
              HasSubstr("write grammar, random, llm, trained_llm or search"));
  EXPECT_THAT(RunProblem("trloo", "gae"),
              HasSubstr("write trloo, trloo_to_go, trloo_discounted, grpo, shuffled or entropic"));
  std::string to_go = kRun;
  to_go.replace(to_go.find("trloo"), 5, "trloo_to_go");
  EXPECT_EQ(RunOf(to_go)->algorithm.advantage, "trloo_to_go");
  EXPECT_THAT(RunProblem("hybrid", "speed"), HasSubstr("write milestone, hybrid or speedup"));
  EXPECT_THAT(RunProblem("device: auto", "device: gpu"),
              HasSubstr("auto, cuda, host or simulated"));
  EXPECT_THAT(RunProblem("seed: 1", "sed: 1"), HasSubstr("no field `sed`; write seed"));
  EXPECT_THAT(RunProblem("policy: {kind: grammar}\n", ""), HasSubstr("lacks `policy`"));
}

TEST(RunFile, SaysWhatItClaimsOfASharedCluster) {
  EXPECT_EQ(RunOf(kRun)->claim, Claim{});
  const auto run = RunOf(std::string(kRun) + "priority: high\ntenant: vision-2\nweight: 3\n");
  ASSERT_TRUE(run) << run.error().message;
  EXPECT_EQ(run->claim, (Claim{Priority::kHigh, "vision-2", 3}));
  EXPECT_THAT(RunProblem("seed: 1", "priority: urgent"), HasSubstr("write low, normal or high"));
  EXPECT_THAT(RunProblem("seed: 1", "priority: 1"), HasSubstr("write low, normal or high"));
  EXPECT_THAT(RunProblem("seed: 1", "tenant: a b"),
              HasSubstr("first.yaml:8:9: tenant: write 1 to 64"));
  EXPECT_THAT(RunProblem("seed: 1", "tenant: \"\""), HasSubstr("tenant: write 1 to 64"));
  EXPECT_THAT(RunProblem("seed: 1", "weight: 0"), HasSubstr("from 1 to 100"));
  EXPECT_THAT(RunProblem("seed: 1", "weight: 0.5"), HasSubstr("an integer"));
}

TEST(RunFile, SaysWhichDevicesWillDo) {
  EXPECT_THAT(RunProblem("seed: 1", "needs: {memory: 80}"), HasSubstr("memory_gb"));
  EXPECT_THAT(RunProblem("seed: 1", "needs: {memory_gb: 80GB}"), HasSubstr("an integer"));
  EXPECT_THAT(RunProblem("seed: 1", "needs: {model: \"a\\nb\"}"), HasSubstr("plain characters"));
  const auto run = RunOf(std::string(kRun) +
                         "needs: {model: H200, architecture: sm_90, memory_gb: 80, devices: 8, "
                         "locked_clocks: true}\n");
  ASSERT_TRUE(run) << run.error().message;
  EXPECT_EQ(run->claim.needs, (DeviceFilter{"H200", "sm_90", 80, 8, true}));
}

TEST(RunFile, ProblemsOfItsSuitesAreShown) {
  EXPECT_THAT(
      RunProblem("[suites/starter.yaml]", "[none.yaml]"),
      HasSubstr("first.yaml:2:10: suite none.yaml cannot be used\nnone.yaml: no such file"));
  EXPECT_THAT(RunProblem("[suites/starter.yaml]", "[suites/starter.yaml, suites/starter.yaml]"),
              HasSubstr("is already defined; write another name (the first is on line 2)"));
  EXPECT_THAT(RunProblem("[suites/starter.yaml]", "[]"), HasSubstr("1 to 1024 files"));
}

TEST(RunFile, SurvivesSeededDamage) {
  Random random(17);
  const std::string special = "*&!{}[]\"'#|>:,-\n\t\0\xff 09";
  int parsed = 0;
  for (int i = 0; i < MutationCount(5000); ++i) {
    std::string text = kRun;
    for (uint64_t n = 1 + random.Below(3); n > 0; --n)
      text[random.Below(text.size())] = special[random.Below(special.size())];
    parsed += RunOf(text).has_value();
  }
  EXPECT_GT(parsed, MutationCount(50));
}

TEST(RunFile, RecordsWhichSamplingFieldsAServedModelChooses) {
  const auto unset = [](std::string_view policy, std::string_view more) {
    return RunOf("run: r\nsuites: [suites/starter.yaml]\nbudget: {evaluations: 1}\npolicy: " +
                 std::string(policy) + "\n" + std::string(more))
        .value()
        .unset_sampling;
  };
  EXPECT_THAT(unset("{kind: llm}", ""), testing::ElementsAre("temperature", "top_p", "seed"));
  EXPECT_THAT(unset("{kind: llm, temperature: 1}", "seed: 1"), testing::ElementsAre("top_p"));
  EXPECT_THAT(unset("{kind: trained_llm}", ""), SizeIs(0));
}

TEST(RunFile, ARewardIsABuiltInWordOrAFormula) {
  std::string text = kRun;
  const auto run = RunOf(text.replace(text.find("hybrid"), 6, "hybrid + kernel_share / 2"));
  ASSERT_TRUE(run) << run.error().message;
  EXPECT_EQ(run->reward_formula, "hybrid + kernel_share / 2");
  EXPECT_EQ(RunOf(kRun)->reward_formula, "");
  EXPECT_THAT(RunProblem("hybrid", "hybird"), testing::HasSubstr("milestone"));
  EXPECT_THAT(RunProblem("hybrid", "'correct ? share : 0'"),
              testing::ContainsRegex("first.yaml:[0-9]+.*at character 11 .*no figure `share`"));
  EXPECT_THAT(RunProblem("hybrid", "{a: 1}"), testing::HasSubstr("a formula in quotes"));
}

TEST(RunFile, TheSchemaDescribesEveryFigureOfAFormula) {
  const auto schema = ReadTextFile(WARPSMITH_SUITES "/../schema/run.schema.json", 1 << 20);
  ASSERT_TRUE(schema) << schema.error().message;
  for (const std::string& name : RewardFigureNames())
    EXPECT_NE(schema->find('`' + name + '`'), std::string::npos) << name;
}

}  // namespace
}  // namespace warpsmith
