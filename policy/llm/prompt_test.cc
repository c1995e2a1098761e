// What a model reads, as files to look at: golden/*.md. WARPSMITH_WRITE_GOLDEN=1 writes them anew.
#include <gmock/gmock.h>

#include <cstdlib>

#include "common/model/candidates/reply.h"
#include "common/runtime/files.h"
#include "common/suite/plan_file.h"
#include "policy/grammar/shipped_tasks.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/prompt_renderer.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

Task Softmax() { return ShippedTasks().at(3); }

DeviceFacts H200() {
  return {.kind = DeviceKind::kCuda,
          .name = "NVIDIA H200",
          .architecture = "sm_90a",
          .sm_count = 132,
          .max_shared_bytes = 232448};
}

void Play(Attempts& attempts, const std::string& candidate, Outcome outcome) {
  attempts.Add(Generation{.next = Candidate{candidate}});
  attempts.Add(Judged{{.outcome = std::move(outcome)}});
}

class PromptTest : public ::testing::Test {
 protected:
  std::string Render(const DeviceFacts& device, Detail detail = Detail::kAll,
                     const std::string& name = "user.jinja", const Task& task = Softmax()) {
    const auto page = PromptRenderer::PreludePage();
    EXPECT_TRUE(page) << page.error().message;
    const auto text =
        renderer_.Render(name, PromptData(task, device, attempts_, *page, {0, 3, 4096}, detail));
    EXPECT_TRUE(text) << text.error().message;
    return text.value_or("");
  }
  static void ExpectGolden(const std::string& name, const std::string& text) {
    const auto file = std::filesystem::path(WARPSMITH_GOLDEN) / name;
    if (std::getenv("WARPSMITH_WRITE_GOLDEN")) {
      ASSERT_TRUE(WriteFileAtomically(file, text));
    }
    EXPECT_EQ(ReadFile(file).value_or(""), text);
  }

  Attempts attempts_;
  PromptRenderer renderer_{""};
};

TEST_F(PromptTest, ShowsTheStarterOnRequestUntilTheModelHasACorrectKernel) {
  Task task = Softmax();
  task.starter = "// the starter kernel";
  const auto prompt = [&](bool shows_starter) {
    const auto data = PromptData(task, H200(), attempts_, "", {}, Detail::kAll, shows_starter);
    return renderer_.Render("user.jinja", data).value_or("");
  };
  EXPECT_THAT(prompt(false), Not(HasSubstr(task.starter)));
  EXPECT_THAT(prompt(true), HasSubstr(task.starter));
  Play(attempts_, "// wrong", Rejected{"no plan"});
  EXPECT_THAT(prompt(true), HasSubstr(task.starter));
  Play(attempts_, "// right", Correct{.speedup = 2});
  EXPECT_THAT(prompt(true), Not(HasSubstr(task.starter)));
}

TEST_F(PromptTest, ShowsTheArchiveWithTimingsAndShrinksItToFit) {
  const Case timed{.role = CaseRole::kTrain, .dims = {{"rows", 64}, {"cols", 512}}};
  const Measurement time{.timed_case = timed, .candidate_us = 40, .baseline_us = 120};
  const std::vector<ArchivedKernel> archive = {
      {"// the fastest", {.outcome = Correct{.measurements = {time}, .speedup = 3}}},
      {"// another method", {.outcome = Correct{.speedup = 2}}}};
  const auto prompt = [&](Detail detail) {
    const auto data = PromptData(Softmax(), H200(), attempts_, "", {}, detail, false, "plan",
                                 {archive, "// the generator's"});
    return renderer_.Render("user.jinja", data).value_or("");
  };
  for (const char* shown : {"## Kernel 1\n```cuda\n// the fastest", "40.0 us, eager PyTorch 120.0",
                            "## Kernel 2\n```cuda\n// another method", "// the generator's"})
    EXPECT_THAT(prompt(Detail::kShortLogs), HasSubstr(shown));
  EXPECT_THAT(prompt(Detail::kFastestOfArchive), Not(HasSubstr("// another method")));
  EXPECT_THAT(prompt(Detail::kNoBestText), HasSubstr("// the fastest"));
  EXPECT_THAT(prompt(Detail::kNoBestText), Not(HasSubstr("// the generator's")));
  EXPECT_THAT(prompt(Detail::kNoTexts), Not(HasSubstr("// the fastest")));
  Play(attempts_, "// my own", Correct{.speedup = 1});
  EXPECT_THAT(prompt(Detail::kAll), HasSubstr("// the fastest"));
  EXPECT_THAT(prompt(Detail::kAll), Not(HasSubstr("// the generator's")));
  EXPECT_THAT(prompt(Detail::kNoBestText), Not(HasSubstr("// the fastest")));
  EXPECT_THAT(prompt(Detail::kNoBestText), HasSubstr("// my own"));
}

TEST_F(PromptTest, ShowsTheTasksDescription) {
  Task task = Softmax();
  task.description = "Normalizes attention scores.\n";
  EXPECT_THAT(Render(H200(), Detail::kNoTexts, "user.jinja", task),
              HasSubstr("\nNormalizes attention scores.\n\nWrite a kernel"));
}

TEST_F(PromptTest, DescribesStridesOptionalInputsAndQuantizedOutputs) {
  Task task = Softmax();
  task.inputs[0].strides = {"1", "rows"};
  task.inputs.push_back({.name = "bias", .shape = {"cols"}, .present = "has_bias"});
  task.outputs[0].dtype = Dtype::kFloat8E4m3fn;
  task.outputs[0].compare = CompareKind::kQuantized;
  const std::string prompt = Render(H200(), Detail::kAll, "user.jinja", task);
  EXPECT_THAT(prompt,
              HasSubstr("strides in elements are [1, rows], which the plan names `x_stride0`"));
  EXPECT_THAT(prompt,
              HasSubstr("\n- input `bias`: float32 [cols], optional: where `has_bias` is 0"));
  EXPECT_THAT(prompt, HasSubstr("compared by quantized: round to nearest"));
  EXPECT_THAT(prompt, HasSubstr("`__nv_fp8_e4m3`"));
}

TEST_F(PromptTest, LibraryStepsAreToldOfWhereTheyHelpAndAreAllowed) {
  Task task = Softmax();
  const auto told = [&] { return Render(H200(), Detail::kAll, "user.jinja", task); };
  EXPECT_THAT(told(), Not(HasSubstr("{op:")));
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.mm(x, x)\n";
  EXPECT_THAT(told(), HasSubstr("{op: conv2d"));
  task.ops = LibraryUse::kNone;
  EXPECT_THAT(told(), Not(HasSubstr("{op:")));
}

TEST_F(PromptTest, StatesTheModulesModeTheAllowedCallsAndThatWorkOnWeightsIsFree) {
  Task task = Softmax();
  const auto prompt = [&](const char* form) {
    const auto data = PromptData(task, H200(), attempts_, "", {}, Detail::kAll, false, form);
    const auto text = renderer_.Render("user.jinja", data);
    return text ? *text : text.error().message;
  };
  task.problem = {.source = "class Model: ...", .binding = R"({"eval": false})"};
  for (const char* form : {"model_new", "triton_model_new"})
    EXPECT_THAT(prompt(form),
                AllOf(HasSubstr("in training mode"), HasSubstr("weights alone is free"),
                      HasSubstr("leave some operations to PyTorch")));
  task.problem->binding = R"({"eval": true, "dtype": "float16"})";
  task.ops = LibraryUse::kLibraries;
  EXPECT_THAT(prompt("model_new"),
              AllOf(HasSubstr("in evaluation mode"), HasSubstr("cast to float16"),
                    HasSubstr("cuBLAS or cuDNN must compute the rest"), HasSubstr("cublasGemmEx")));
  EXPECT_THAT(prompt("launcher"), AllOf(HasSubstr("cublasGemmEx"), Not(HasSubstr("is free"))));
  task.ops = LibraryUse::kNone;
  EXPECT_THAT(prompt("model_new"),
              AllOf(HasSubstr("cuBLAS and cuDNN are forbidden"), Not(HasSubstr("cublasGemmEx"))));
}

TEST_F(PromptTest, WhatIsUpdatedInPlaceIsSaidToBe) {
  Task task = Softmax();
  const auto told = [&] { return Render(H200(), Detail::kAll, "user.jinja", task); };
  EXPECT_THAT(told(), Not(HasSubstr("update it in place")));
  task.outputs[0].name = task.inputs[0].name;
  EXPECT_THAT(told(), HasSubstr("update it in place"));
}

TEST_F(PromptTest, FirstTurn) {
  const std::string text = Render({.name = "a CPU"});
  ExpectGolden("first.md", text);
  EXPECT_TRUE(ParsePlan(CandidateIn(text))) << "the example is one";
  EXPECT_THAT(Render(H200()), HasSubstr("wgmma_fence"));
  EXPECT_THAT(text, Not(HasSubstr("wgmma_fence"))) << "a CPU has none";
}

TEST_F(PromptTest, LaterTurns) {
  const Case timed{.role = CaseRole::kTrain, .dims = {{"rows", 64}, {"cols", 512}}};
  Measurement m{.timed_case = timed, .candidate_us = 80, .baseline_us = 120, .speedup = 1.5};
  m.floor_us = 20;
  Play(attempts_, "the best one", Correct{.measurements = {m}, .speedup = 1.5});
  Play(attempts_, "a wrong one",
       WrongOutput{{.output = "y",
                    .failed_case = timed,
                    .wrong_elements = 64,
                    .elements = 32768,
                    .first_index = {0, 511},
                    .expected = 0.25,
                    .got = 0,
                    .worst_index = {3, 511},
                    .worst_expected = 0.5,
                    .pattern = "last column"}});
  ExpectGolden("wrong.md", Render(H200()));
  Play(attempts_, "one that does not compile", CompileError{"line 7: error: no `;`"});
  const std::string text = Render(H200());
  for (const char* said : {"no `;`", "the best one", "one that does not compile"})
    EXPECT_THAT(text, HasSubstr(said));
  EXPECT_THAT(text, Not(HasSubstr("a wrong one")));
  EXPECT_THAT(Render(H200(), Detail::kNoTexts), Not(HasSubstr("the best one")));
}

TEST_F(PromptTest, NamesThePlanFormatTheRulesAndTheLimits) {
  const std::string text = Render(H200());
  for (const char* said :
       {"`shared`", "`zero:", "`let:", "`temps:", "`sm_count`", "bitwise identical", "float64",
        "at most 4096 tokens", "including this one: 3", "Coalesce"})
    EXPECT_THAT(text, HasSubstr(said));
  EXPECT_THAT(Render(H200(), Detail::kNoGuide), Not(HasSubstr("Coalesce")));
}

TEST_F(PromptTest, FeedbackHasTheCompileTimeTheModelsNoteAndACutOff) {
  const Case timed{.role = CaseRole::kTrain, .dims = {{"rows", 64}, {"cols", 512}}};
  const Measurement eager{.timed_case = timed, .candidate_us = 80, .baseline_us = 120};
  const Measurement compiled{.timed_case = timed, .baseline = "compile", .baseline_us = 61};
  attempts_.Add(
      Generation{.next = Candidate{"kernel"},
                 .stop = GenerationStop::kLength,
                 .text = "<think>a draft</think>\nI use\nfloat4 loads.\n```cuda\nkernel"});
  attempts_.Add(Judged{{.outcome = Correct{.measurements = {eager, compiled}, .speedup = 1.5}}});
  const std::string text = Render(H200());
  for (const char* said : {"torch.compile 61.0 us", "(your note: I use float4 loads.)", "cut off"})
    EXPECT_THAT(text, HasSubstr(said));
  EXPECT_THAT(text, Not(HasSubstr("a draft")));
}

TEST_F(PromptTest, ToolsAreToldOfWhereThereAreSome) {
  const auto system = [&](int64_t tools) {
    const std::string data = PromptData(Softmax(), H200(), attempts_, "", {tools}, Detail::kAll);
    return renderer_.Render("system.jinja", data).value_or("");
  };
  EXPECT_THAT(system(30), HasSubstr("call tools, 30 times in all"));
  EXPECT_THAT(system(0), Not(HasSubstr("tools")));
  EXPECT_THAT(system(0), HasSubstr("one whole candidate"));
}

TEST_F(PromptTest, ATemplateOfOnesOwnCountsAndItsFaultsAreNamed) {
  const TempDirectory folder = std::move(*TempDirectory::Make("prompts"));
  const auto write = [&](const char* text) {
    ASSERT_TRUE(WriteFileAtomically(folder.path() / "user.jinja", text));
  };
  PromptRenderer renderer(folder.path());
  const auto error = [&](const char* name) { return renderer.Render(name, "{}").error(); };
  write("{{ tsk }}");
  EXPECT_THAT(error("user.jinja").message, HasSubstr("'tsk' is undefined"));
  write("one\n{% if %}");
  EXPECT_THAT(error("user.jinja").message, HasSubstr("user.jinja:2"));
  EXPECT_EQ(error("user.jinja").code, ErrorCode::kInvalidInput);
  write("{{ ''.__class__.__mro__ }}");
  EXPECT_THAT(error("user.jinja").message, HasSubstr("unsafe"));
  EXPECT_THAT(error("none.jinja").message, HasSubstr("no template none.jinja"));
  write("mine {{ turn }}");
  EXPECT_EQ(*renderer.Render("user.jinja", R"({"turn": 3})"), "mine 3");
}

}  // namespace
}  // namespace warpsmith
