#include "common/model/runs/validation.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

Task ReluTask(const std::string& id, const std::string& input = "x", int64_t size = 64) {
  return {.id = TaskId(id),
          .inputs = {{.name = input, .shape = {"n"}}},
          .outputs = {{.name = "y", .shape = {"n"}}},
          .reference = "def reference(" + input + "):\n    return torch.relu(" + input + ")\n",
          .host_cases = {{CaseRole::kTrain, {{"n", size}}}, {CaseRole::kEdge, {{"n", 3}}}}};
}

RunSpec RunThatHoldsOut(Task task) {
  return {.suites = {{"train", {ReluTask("train/relu")}}, {"test", {std::move(task)}}},
          .validation = ValidationSettings{},
          .validation_suites = {"test"}};
}

std::string ValidationProblem(const RunSpec& spec) {
  const Status checked = CheckValidation(spec);
  return checked ? "" : checked.error().message;
}

TEST(HeldOutTasks, ARenamedCopyOfATrainingTaskIsAnErrorThatNamesBoth) {
  Task copy = ReluTask("test/rectifier", "input");
  copy.reference += "\n# A comment.\n";
  copy.description = "another description";
  copy.outputs[0].rtol = 0.5;
  copy.host_cases.push_back({CaseRole::kTrain, {{"n", 128}}});
  EXPECT_THAT(
      ValidationProblem(RunThatHoldsOut(copy)),
      testing::HasSubstr("task test/rectifier is the same as the training task train/relu"));
}

TEST(HeldOutTasks, RenamedLocalVariablesMakeNoOtherTask) {
  RunSpec spec = RunThatHoldsOut(ReluTask("test/relu"));
  spec.suites[0].tasks[0].reference = "def reference(x):\n  a = x.abs()\n  return a + x\n";
  spec.suites[1].tasks[0].reference = "def reference(x):\n  size = x.abs()\n  return size + x\n";
  EXPECT_THAT(ValidationProblem(spec), testing::HasSubstr("is the same as"));
}

TEST(HeldOutTasks, OtherSizesTypesOrComputationsAreOtherTasks) {
  EXPECT_EQ(ValidationProblem(RunThatHoldsOut(ReluTask("test/relu", "x", 128))), "");
  Task other = ReluTask("test/relu");
  other.inputs[0].dtype = Dtype::kFloat16;
  EXPECT_EQ(ValidationProblem(RunThatHoldsOut(other)), "");
  other = ReluTask("test/relu");
  other.reference = "def reference(x):\n    return torch.tanh(x)\n";
  EXPECT_EQ(ValidationProblem(RunThatHoldsOut(other)), "");
}

TEST(HeldOutTasks, NeedAPolicyThatLearnsAndSettingsInRange) {
  RunSpec spec = RunThatHoldsOut(ReluTask("test/relu", "x", 128));
  spec.validation->baselines = {"fastest"};
  EXPECT_THAT(ValidationProblem(spec), testing::HasSubstr("validation: baselines: 'fastest'"));
  spec.validation->every_steps = 0;
  EXPECT_THAT(ValidationProblem(spec), testing::HasSubstr("validation.every_steps: 0"));
  spec.policy = "llm";
  EXPECT_THAT(ValidationProblem(spec), testing::HasSubstr("llm policy has no weights"));
  spec.validation.reset();
  EXPECT_THAT(ValidationProblem(spec), testing::HasSubstr("both its settings and its suites"));
}

TEST(HeldOutTasks, EachHasTheSameSeedInEveryRound) {
  const RunSpec spec;
  EXPECT_EQ(SeedOfGroup(spec, ValidationGroup(1, 5)), SeedOfGroup(spec, ValidationGroup(9, 5)));
  EXPECT_NE(SeedOfGroup(spec, ValidationGroup(1, 5)), SeedOfGroup(spec, ValidationGroup(1, 6)));
  EXPECT_NE(SeedOfGroup(spec, ValidationGroup(1, 5)), SeedOfGroup(spec, GroupId(5)));
}

}  // namespace
}  // namespace warpsmith
