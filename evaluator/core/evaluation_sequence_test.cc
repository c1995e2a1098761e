#include "evaluator/core/evaluation_sequence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "common/model/outcomes/unsupported.h"

namespace warpsmith {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr const char* kPlanSource = "/* warpsmith\nlaunches: []\n*/\n__global__ void k() {}\n";
constexpr const char* kModelSource = "import torch\nclass ModelNew(torch.nn.Module):\n  pass\n";

// The problem's constructor gets the width 16, and the host cases have other widths.
Task TaskWithOtherWidths() {
  return {.inputs = {{.name = "x", .shape = {"batch", "width"}},
                     {.name = "w", .shape = {"width", "width"}}},
          .cuda_cases = {{CaseRole::kTrain, {{"batch", 4096}, {"width", 16}}}},
          .host_cases = {{CaseRole::kTrain, {{"batch", 8}, {"width", 40}}},
                         {CaseRole::kEdge, {{"batch", 3}, {"width", 7}}}},
          .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
}

// Answers a sequence's effects in place of the compilers, the recorders and the device slot.
class EvaluationSequenceTest : public ::testing::Test {
 protected:
  // The device slot gives these outcomes, in order. All of them must be used.
  Evaluation Evaluate(std::deque<Outcome> outcomes) {
    verdicts = std::move(outcomes);
    steps.clear();
    order.task = std::make_shared<const Task>(task);
    EvaluationSequence sequence(
        order, {.device = {.kind = DeviceKind::kHost}, .allow_direct = allow_direct});
    EvaluationSequence::Effect effect = sequence.Start();
    while (!std::holds_alternative<EvaluationEnded>(effect)) effect = Answer(sequence, effect);
    EXPECT_TRUE(verdicts.empty());
    return std::get<EvaluationEnded>(effect).record;
  }

  std::string Verdict(std::deque<Outcome> outcomes) {
    const Evaluation record = Evaluate(std::move(outcomes));
    return Describe(record.outcome) + record.log;
  }

  EvaluationSequence::Effect Answer(EvaluationSequence& sequence,
                                    const EvaluationSequence::Effect& effect) {
    if (std::holds_alternative<CollectExtensions>(effect)) {
      steps.emplace_back("collect");
      return sequence.On(ExtensionsCollected{.sources = "new", .earlier = earlier});
    }
    if (const auto* compile = std::get_if<CompileOrder>(&effect)) {
      steps.emplace_back(compile->launched_kernels.empty() ? "compile" : "compile device code");
      if (compile->text == uncompilable) return sequence.On(CompileDone{CompileError{"no"}});
      return sequence.On(CompileDone{std::make_shared<const CompiledCandidate>(CompiledCandidate{
          .form = compile->form, .host_code = compile->text, .launched_kernels = "k"})});
    }
    if (const auto* record = std::get_if<RecordHostCode>(&effect)) {
      steps.emplace_back(record->order.without_tf32 ? "record without TF32" : "record");
      PreparedCandidate prepared = record->prepared;
      prepared.recorded = recorded;
      prepared.resized_task = resized;
      return sequence.On(std::move(prepared));
    }
    if (std::holds_alternative<BuildBaselines>(effect)) {
      steps.emplace_back("baselines");
      return sequence.On(BaselinesBuilt{});
    }
    judged = std::get<LaneOrder>(effect);
    steps.emplace_back(judged.compiled->direct_source.empty() ? "judge" : "judge directly");
    EXPECT_EQ(judged.seed, order.seed);
    EvaluateReply reply{.outcome = verdicts.at(0)};
    verdicts.pop_front();
    if (!IsCorrect(reply.outcome))
      reply.failed_on = Trial{.judged_case = judged.task->host_cases.back()};
    reply.tuned = tuned;
    return sequence.On(DeviceReplied{std::move(reply)});
  }

  Task task = TaskWithOtherWidths();
  EvaluationOrder order{.candidate = kModelSource, .seed = 7};
  bool allow_direct = true;
  std::optional<SolutionSources> earlier;
  std::string uncompilable;
  PrerecordedCases recorded;
  SharedTask resized;
  std::vector<TunedKernel> tuned;

  std::deque<Outcome> verdicts;
  std::vector<std::string> steps;
  LaneOrder judged;
};

TEST_F(EvaluationSequenceTest, EachFormTakesOnlyItsOwnSteps) {
  EXPECT_EQ(Verdict({Correct{}}), "correct");
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "record", "judge"));
  order.candidate = kPlanSource;
  EXPECT_THAT(Verdict({WrongOutput{}}), StartsWith("wrong_output"));
  EXPECT_THAT(steps, ElementsAre("compile", "judge"));
  order.candidate = "";
  EXPECT_THAT(Verdict({}), StartsWith("rejected"));
  EXPECT_THAT(steps, ElementsAre());
}

TEST_F(EvaluationSequenceTest, AFailedCompilationNeverTakesTheDevice) {
  uncompilable = "new";
  const Evaluation record = Evaluate({});
  EXPECT_EQ(record.outcome, Outcome(CompileError{"no"}));
  EXPECT_EQ(record.log, "no");
}

TEST_F(EvaluationSequenceTest, AnEditTakesTheEarlierHostCodeIfThatCompiles) {
  earlier = SolutionSources{.python = "earlier", .extensions = "old"};
  EXPECT_EQ(Verdict({Correct{}}), "correct");
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "compile device code", "record", "judge"));
  EXPECT_EQ(judged.compiled->host_code, "old");
  uncompilable = "old";
  EXPECT_EQ(Verdict({Correct{}}), "correct");
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "compile", "record", "judge"));
  EXPECT_EQ(judged.compiled->host_code, "new");
}

TEST_F(EvaluationSequenceTest, ResizedCasesGetBaselinesAndCannotFailTheRun) {
  resized = std::make_shared<const Task>(task);
  order.baselines = {"compile"};
  EXPECT_THAT(Verdict({Infrastructure{InfrastructureKind::kBadTask}}),
              StartsWith("infrastructure(refused_sizes)"));
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "record", "baselines", "judge"));
  EXPECT_EQ(judged.task, resized);
}

TEST_F(EvaluationSequenceTest, RunsDirectlyOnlyIfTheTaskAndTheWorkerAllowIt) {
  recorded.failure = UnsupportedCode("graphs");
  EXPECT_THAT(Verdict({}), StartsWith("infrastructure(unsupported)"));
  task.host_code = HostCode::kAuto;
  EXPECT_EQ(Evaluate({Correct{}}).host_code, HostCode::kDirect);
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "record", "judge directly"));
  allow_direct = false;
  EXPECT_THAT(Verdict({}), StartsWith("infrastructure(unsupported)"));
  task.host_code = HostCode::kDirect;
  EXPECT_THAT(Verdict({}), StartsWith("infrastructure(missing_part)"));
}

TEST_F(EvaluationSequenceTest, OnlyCompilingNeverRunsASolutionDirectly) {
  task.host_code = HostCode::kDirect;
  order.compile_only = true;
  EXPECT_EQ(Verdict({}), "correct");
  EXPECT_THAT(steps, ElementsAre("collect", "compile", "record"));
}

TEST_F(EvaluationSequenceTest, TheVerdictAtTheOwnWidthsReplacesAFailureAtOthers) {
  EXPECT_THAT(
      Verdict({WrongOutput{}, Correct{}}),
      ::testing::ContainsRegex("^correct.*problem's own .*, because .*width=.* with wrong_output"));
  const Outcome fault = DeviceFault{"a misaligned load"};
  EXPECT_THAT(Verdict({WrongOutput{}, fault}),
              AllOf(StartsWith(Describe(fault)), HasSubstr("own (batch=4096, width=16)"),
                    HasSubstr("failed at batch=3, width=7 with wrong_output")));
  const Outcome limit = UnsupportedOnHost("clusters");
  EXPECT_THAT(Verdict({WrongOutput{}, limit, limit}), StartsWith(Describe(limit)));
}

TEST_F(EvaluationSequenceTest, RefusingTheOwnWidthsDoesNotEscapeTheFirstVerdict) {
  EXPECT_THAT(Verdict({WrongOutput{}, Infrastructure{InfrastructureKind::kBadTask}}),
              StartsWith("wrong_output"));
}

TEST_F(EvaluationSequenceTest, AFaultOnlyAtReducedSizesGetsASecondTryAndIsNeverBlamed) {
  const Outcome excused = RefusedSizes("its kernels leave their buffers");
  EXPECT_THAT(Verdict({excused, Correct{}}), StartsWith("correct"));
  EXPECT_THAT(Verdict({WrongOutput{}, excused}), StartsWith(Describe(excused)));
}

TEST_F(EvaluationSequenceTest, BlamesTf32OnlyIfFullPrecisionIsCorrect) {
  recorded.uses_tf32 = true;
  const Outcome blamed = Evaluate({WrongOutput{}, WrongOutput{}, Correct{}}).outcome;
  EXPECT_THAT(steps, ::testing::Contains("record without TF32"));
  EXPECT_EQ(judged.depth, Depth::kVerify);
  EXPECT_EQ(CauseOf(blamed), Cause::kTf32);
  EXPECT_THAT(Describe(blamed), HasSubstr("TF32"));
  EXPECT_THAT(Verdict({WrongOutput{}, WrongOutput{}, WrongOutput{}}), Not(HasSubstr("TF32")));
}

TEST_F(EvaluationSequenceTest, NamesTheLimitOfASlowKernelInEitherAttempt) {
  const auto is_limit = StartsWith("rejected: unsupported on the host device");
  EXPECT_THAT(Verdict({Timeout{.slow = true}}), is_limit);
  EXPECT_THAT(Verdict({WrongOutput{}, Timeout{.slow = true}, Timeout{.slow = true}}), is_limit);
}

TEST_F(EvaluationSequenceTest, ASecondTryThatIsTooSlowIsRepeatedOnASmallerCase) {
  EXPECT_THAT(Verdict({WrongOutput{}, Timeout{.slow = true}, Correct{}}), StartsWith("correct"));
  EXPECT_LT(judged.task->host_cases.front().dims.at("batch"), 4096);
}

TEST_F(EvaluationSequenceTest, TheRecordKeepsOnlyThePickedConfiguration) {
  recorded.triton_kernels = {{.name = "k[B=1]", .triton = TritonLayout{}},
                             {.name = "k[B=2]", .triton = TritonLayout{}},
                             {.name = "plain", .triton = TritonLayout{}}};
  tuned = {{.kernel = "k", .config = "B=2"}};
  const Evaluation record = Evaluate({Correct{}});
  ASSERT_EQ(record.kernels.size(), 2U);
  EXPECT_EQ(record.kernels[0].name, "k[B=2]");
}

}  // namespace
}  // namespace warpsmith
