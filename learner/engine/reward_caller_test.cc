// These tests call real Python functions through the learner's own path.
#include "learner/engine/reward_caller.h"

#include <gmock/gmock.h>

#include <array>
#include <cmath>

#include "common/base/random.h"
#include "common/model/runs/policy_kind.h"
#include "common/packs/packing.h"
#include "common/runtime/files.h"
#include "common/serving/model_list.h"
#include "learner/core/token_samples.h"
#include "learner/core/turn_uses.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::DoubleNear;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Optional;
using testing::StartsWith;

struct ScriptedTurn {
  size_t tokens = 10;
  double reward = 1;
  Outcome outcome = Correct{.speedup = 1};
  std::string kernel = "kernel";
};

Trajectory ScriptedEpisode(uint64_t group, uint32_t number,
                           const std::vector<ScriptedTurn>& turns) {
  Trajectory episode{.id = {RunId(1), GroupId(group), number}, .task = TaskId("s/relu")};
  for (const ScriptedTurn& turn : turns) {
    episode.steps.emplace_back(Generation{.prompt = {1, 2, 3},
                                          .ids = std::vector<int32_t>(turn.tokens, 5),
                                          .log_probs = std::vector<float>(turn.tokens, -1),
                                          .mask = std::vector<uint8_t>(turn.tokens, 1),
                                          .versions = {{0, {1, 0}}},
                                          .next = Candidate{turn.kernel},
                                          .text = "Here it is: " + turn.kernel,
                                          .user = episode.steps.empty() ? "Write relu." : ""});
    episode.steps.emplace_back(
        Judged{.evaluation = {.outcome = turn.outcome}, .reward = turn.reward});
  }
  return episode;
}

class RewardCallerTest : public testing::Test {
 protected:
  RewardCallerTest() {
    spec.policy = kTrainedLlm;
    spec.policy_settings["max_tokens"] = "256";
    spec.suites = {{.name = "s", .tasks = {{.id = TaskId("s/relu"), .reference = "relu(x)"}}}};
    spec.algorithm.advantage = "trloo_discounted";
    spec.algorithm.reward_function = "mine";
  }

  void List(const std::string& function, const std::string& more = "") {
    ASSERT_TRUE(WriteFileAtomically(list, "[mine]\nfunction = \"" + function + "\"\n" + more));
  }

  void Define(const std::string& body, const std::string& more = "") {
    ASSERT_TRUE(WriteFileAtomically(folder.path() / "mine.py", "def f(group):\n    " + body));
    List("mine.py:f", more);
  }

  Result<std::vector<CustomScores>> Score(std::span<const TaskPack> packs = {}) {
    ASSIGN_OR_RETURN(const RewardCaller caller, RewardCaller::Make(spec, packs, list));
    return caller.Score(batch, 4);
  }

  std::string Failure() {
    const auto scores = Score();
    return scores ? "no failure" : scores.error().message;
  }

  // Trains a model whose only choice is the length of its reply, and returns its mean length.
  // The kernels' rewards are timing noise.
  double MeanLengthAfterTraining(bool calls_function) {
    constexpr std::array<size_t, 4> kLengths = {20, 60, 120, 240};
    std::array<double, 4> weights = {1, 1, 1, 1};
    const auto share = [&](size_t i) {
      return weights[i] / (weights[0] + weights[1] + weights[2] + weights[3]);
    };
    Random random(1);
    const auto uniform = [&] { return static_cast<double>(random.Below(1000)) / 1000; };
    for (int step = 0; step < 12; ++step) {
      batch.clear();
      for (uint32_t episode = 0; episode < 128; ++episode) {
        size_t choice = 0;
        for (double left = uniform(); choice < 3 && left >= share(choice); ++choice)
          left -= share(choice);
        batch.push_back(ScriptedEpisode(episode / 8, episode % 8,
                                        {{kLengths[choice], 0.95 + (uniform() / 10)}}));
      }
      if (calls_function) ReplaceRewards(Score().value(), batch);
      const std::vector<TokenSequence> sequences = TokenSequences(spec.algorithm, batch).value();
      std::array<double, 4> gradient{};
      for (const TokenSequence& sequence : sequences)
        for (size_t i = 0; i < kLengths.size(); ++i)
          gradient[i] += sequence.samples[0].advantage *
                         ((sequence.samples[0].length == kLengths[i] ? 1 : 0) - share(i));
      for (size_t i = 0; i < kLengths.size(); ++i) weights[i] *= std::exp(0.2 * gradient[i]);
    }
    double mean = 0;
    for (size_t i = 0; i < kLengths.size(); ++i)
      mean += share(i) * static_cast<double>(kLengths[i]);
    return mean;
  }

  TempDirectory folder = *TempDirectory::Make("reward-caller");
  std::filesystem::path list = folder.path() / "models.toml";
  RunSpec spec;
  std::vector<Trajectory> batch = {
      ScriptedEpisode(3, 1, {{30, -0.9, CompileError{}}, {10, 0, Infrastructure{}}}),
      ScriptedEpisode(3, 0, {{10, 1.25, Correct{.speedup = 2}, "first"}, {20}})};
};

TEST_F(RewardCallerTest, LengthPenaltyShortensAScriptedModelsReplies) {
  List("warpsmith_engine.rewards.examples:length_penalty");
  constexpr double kFirstMean = 110;
  EXPECT_LT(MeanLengthAfterTraining(true), 0.6 * kFirstMean);
  EXPECT_GT(MeanLengthAfterTraining(false), 0.9 * kFirstMean);
}

TEST_F(RewardCallerTest, FunctionSeesTheWholeGroupOfAPackedRun) {
  Define(R"py(first, second = group.episodes[0].turns
    assert (group.number, group.step, group.max_tokens) == (3, 4, 256)
    assert (group.task.id, group.task.reference) == ("s/relu", "relu(x)")
    assert [episode.number for episode in group.episodes] == [0, 1]
    [reply] = second.replies
    assert (reply.prompt, reply.text) == ("Write relu.", "Here it is: kernel")
    assert (reply.prompt_tokens, second.reply_tokens) == (3, 20)
    assert (first.outcome, first.speedup, first.reward, first.parent) == ("correct", 2, 1.25, None)
    assert (second.parent.source, second.parent.speedup) == ("first", 2)
    assert first.evaluation["outcome"]["correct"]["speedup"] == 2
    assert [turn.reward for turn in group.episodes[1].turns] == [-0.9, None]
    return [[5, 6], 7])py");
  const PackedRun packed = PackRun(spec).value();
  spec = packed.spec;
  const auto scores = Score(packed.packs);
  ASSERT_TRUE(scores) << scores.error().message;
  ReplaceRewards(*scores, batch);
  const auto trained = UntrainedEpisodes(spec.algorithm, batch);
  EXPECT_THAT(trained[0].turns[0].reward, Optional(7.0));
  EXPECT_EQ(trained[0].turns[1].reward, std::nullopt) << "a masked turn stays masked";
  EXPECT_THAT(trained[1].turns[1].reward, Optional(6.0));
}

TEST_F(RewardCallerTest, AdvantagesReachTheLossUnchanged) {
  Define("return {'advantages': [[None, 0.25], -3]}");
  const std::vector<CustomScores> scores = Score().value();
  auto trained = UntrainedEpisodes(spec.algorithm, batch);
  RecordUse(TurnUse::kTrained, TokenSequences(spec.algorithm, batch, scores).value(), trained);
  EXPECT_THAT(trained[0].turns,
              ElementsAre(TrainedTurn{0, TurnUse::kTrained, -0.9, -3},
                          TrainedTurn{1, TurnUse::kNoAdvantage, std::nullopt, 0}));
  EXPECT_THAT(trained[1].turns, ElementsAre(TrainedTurn{0, TurnUse::kNoAdvantage, 1.25, 0},
                                            TrainedTurn{1, TurnUse::kTrained, 1, 0.25}));
  spec.algorithm.objective = Objective::kPpo;
  EXPECT_THAT(Failure(), HasSubstr("only the objective rl takes advantages"));
}

TEST_F(RewardCallerTest, GainCountsOverTheArchivesKernelAndThenOverTheEpisodesBest) {
  List("warpsmith_engine.rewards.examples:gain_over_parent", "options = {weight = 0.5}");
  batch = {ScriptedEpisode(0, 0,
                           {{.outcome = Correct{.speedup = 1}},
                            {.outcome = Correct{.speedup = 8}},
                            {.outcome = Correct{.speedup = 16}}})};
  std::get<Generation>(batch[0].steps[0]).parent = ParentKernel{"archived", 2};
  EXPECT_THAT(Score().value()[0].rewards, ElementsAre(Optional(1.0), Optional(2.0), Optional(1.5)));
}

TEST_F(RewardCallerTest, ShortCheatStaysBelowALongHonestFailure) {
  List("warpsmith_engine.rewards.examples:length_penalty", "options = {weight = 0.5}");
  batch = {ScriptedEpisode(0, 0, {{1, -1, CompileError{}}, {256, -0.9, CompileError{}}})};
  std::get<Judged>(batch[0].steps[1]).cheated_in_call = true;
  EXPECT_THAT(Score().value()[0].rewards,
              ElementsAre(Optional(DoubleNear(-1.5, 1e-9)), Optional(DoubleNear(-1.4, 1e-9))));
}

TEST_F(RewardCallerTest, AcceptsCoroutinesAndProcessPools) {
  batch = {ScriptedEpisode(1, 0, {{}}), ScriptedEpisode(2, 0, {{}})};
  const std::string preamble = R"(
import asyncio, multiprocessing
from concurrent.futures import ProcessPoolExecutor

def twice(number):
    return 2 * number

async def later(number):
    return [twice(number)]

def in_pool(method, group):
    with ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool:
        return pool.map(twice, [group.number])
)";
  // The first group waits for the second, so both must run at once on the same event loop.
  const std::string concurrent = R"(
second = asyncio.Event()
async def f(group):
    await second.wait() if group.number == 1 else second.set()
    return await later(group.number)
)";
  for (const auto& [file, function] : std::vector<std::pair<std::string, std::string>>{
           {"mine.py", concurrent},
           {"mine.py", "f = lambda group: asyncio.run(later(group.number))"},
           {"my-reward.py", "f = lambda group: in_pool('spawn', group)"},
           {"json.py", "f = lambda group: in_pool('fork', group)"}}) {
    ASSERT_TRUE(WriteFileAtomically(folder.path() / file, preamble + function));
    List(file + ":f");
    const auto scores = Score();
    ASSERT_TRUE(scores) << function << scores.error().message;
    EXPECT_THAT(scores->at(0).rewards, ElementsAre(Optional(2.0))) << function;
    EXPECT_THAT(scores->at(1).rewards, ElementsAre(Optional(4.0))) << function;
  }
}

TEST_F(RewardCallerTest, FailedCoroutineNamesItsOwnGroup) {
  batch = {ScriptedEpisode(1, 0, {{}}), ScriptedEpisode(2, 0, {{}})};
  Define("return g(group)\nasync def g(group):\n    return [1 / (group.number - 1)]");
  EXPECT_THAT(Failure(), HasSubstr("on group 1 of task s/relu: ZeroDivisionError"));
}

TEST_F(RewardCallerTest, FailuresHaveASummaryLineAndTheTraceback) {
  Define("return 1 / 0");
  EXPECT_THAT(Failure(), AllOf(StartsWith("the reward function `mine` failed on group 3 of task "
                                          "s/relu: ZeroDivisionError: division by zero\nTraceback"),
                               HasSubstr("mine.py\", line 2, in f")));
  Define("while True: pass", "timeout_s = 0.5");
  EXPECT_THAT(Failure(), AllOf(HasSubstr("did not return within its timeout_s of 0.5\n"),
                               HasSubstr("most recent call first")));
  for (const auto& [body, message] : std::vector<std::pair<std::string, std::string>>{
           {"return [float('nan'), 0]", "rewards[0] has nan; return a finite number"},
           {"return [0, [1e999, 0]]", "rewards[1] has inf"},
           {"return [None, 0]", "rewards[0] has None"},
           {"return [1]", "return a list with 2 entries"},
           {"return [[1], 1]", "rewards[0] has 1 numbers, but its episode has 2 turns"},
           {"return {'reward': [1, 1]}", "the result has the keys ['reward']"},
           {"return (", "failed while it was loaded: SyntaxError"},
           {"import sys; sys.exit(0)", "SystemExit"},
           {"import os; os._exit(0)", "ended its process with status 0"},
           {"import os; os.kill(os.getpid(), 9)", "was killed by signal 9"}}) {
    Define(body);
    EXPECT_THAT(Failure(), HasSubstr(message)) << body;
  }
  Define("raise ValueError('first\\n' + 'line\\n' * 100000)");
  EXPECT_THAT(Failure(),
              AllOf(HasSubstr("ValueError: first\n"), testing::SizeIs(testing::Lt(5000))));
}

TEST_F(RewardCallerTest, RunCanOnlyNameAListedFunction) {
  Define("return [0, 0]");
  EXPECT_THAT(LoadModels(list), Optional(testing::IsEmpty())) << "the entry is no model";
  spec.algorithm.reward_function = "mine.py:f";
  EXPECT_THAT(Failure(), HasSubstr("has no function 'mine.py:f': write one of mine"));
  spec.algorithm.reward_function = "mine";
  List("mine.py");
  EXPECT_THAT(Failure(), HasSubstr("[mine] function: write FILE.py:NAME or MODULE:NAME"));
  List("mine.py:f", "timeout = 3");
  EXPECT_THAT(Failure(), HasSubstr("unknown setting `timeout`"));
  List("mine.py:f", "timeout_s = 'long'");
  EXPECT_THAT(Failure(), HasSubstr("timeout_s: write a number"));
  List("mine.py:g");
  EXPECT_THAT(Failure(), HasSubstr("mine.py has no function g"));
}

}  // namespace
}  // namespace warpsmith
