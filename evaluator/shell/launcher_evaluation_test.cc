// Evaluates plain launchers on the host device, with the real compiler, recorder, oracle and
// runner.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "common/runtime/files.h"
#include "common/suite/suite_file.h"
#include "evaluator/shell/process_evaluator.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;

constexpr const char* kScaleSuite = R"yaml(suite: launchers
tasks:
  - id: scale
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    scalars: {a: {dtype: float32, value: 1.5}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-5}}
    reference: |
      def reference(x: Tensor, a: float) -> Tensor:
          return a * x
    cases:
      gpu: {train: [{n: 1048576}]}
      host: {train: [{n: 4096}], edge: [{n: 0}, {n: 1}, {n: 301}]}
)yaml";

// The launcher's body starts on line 6.
std::string ScaleLauncher(const std::string& body) {
  return R"cuda(__global__ void scale(const float* x, float* y, int n, float a) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = a * x[i];
}
extern "C" void solve(const float* x, float* y, int n, float a) {
)cuda" + body +
         "\n}\n";
}

class LauncherEvaluation : public ::testing::Test {
 public:
  void Start(EvaluationLimits limits = {}) {
    const auto suite = ParseSuite(kScaleSuite, "launchers.yaml", {});
    ASSERT_TRUE(suite) << suite.error().message;
    task = std::make_shared<const Task>(suite->tasks.at(0));
    auto started = ProcessEvaluator::Start(
        {.device = "host", .log_directory = folder.path(), .limits = limits});
    ASSERT_TRUE(started) << started.error().message;
    evaluator = std::move(*started);
  }

  Evaluation Evaluate(const std::string& text, bool compile_only = false) const {
    std::promise<Evaluation> done;
    evaluator->Submit(
        {.task = task, .candidate = text, .depth = Depth::kVerify, .compile_only = compile_only},
        [&](Evaluation evaluation) { done.set_value(std::move(evaluation)); });
    return done.get_future().get();
  }
  std::string Verdict(const std::string& text, bool compile_only = false) const {
    const Outcome outcome = Evaluate(text, compile_only).outcome;
    return OutcomeLabel(outcome) + ": " + Describe(outcome);
  }

  TempDirectory folder = TempDirectory::Make("launcher-evaluation").value();
  SharedTask task;
  std::unique_ptr<ProcessEvaluator> evaluator;
};

// Finite host code must end within the time limit that stops an endless loop.
using TimedLauncherEvaluation = LauncherEvaluation;

TEST_F(LauncherEvaluation, FindsAnOverrunAmongMoreAllocationsThanBuffers) {
  ASSERT_NO_FATAL_FAILURE(Start());
  const auto writing = [](const std::string& elements) {
    return ScaleLauncher(R"cuda(float* temps[80];
  for (float*& temp : temps) cudaMalloc(&temp, 64 * sizeof(float));
  for (int pass = 0; pass < 2 && n > 256; ++pass)
    for (float* temp : temps) scale<<<1, 128>>>(x, temp, temp == temps[9] ? )cuda" +
                         elements + R"cuda( : 64, a);
  if (n > 0) scale<<<(n + 127) / 128, 128>>>(x, y, n, a);)cuda");
  };
  EXPECT_THAT(Verdict(writing("64")), ::testing::StartsWith("correct"));
  EXPECT_THAT(Verdict(writing("65")), HasSubstr("between two allocations"));
}

TEST_F(LauncherEvaluation, RunsEveryKindOfStepAndVariesUnlistedCases) {
  ASSERT_NO_FATAL_FAILURE(Start());
  const Evaluation record = Evaluate(R"cuda(#include <cstdio>
__constant__ float factors[2];
struct alignas(32) Job { char tag; const float* from; float* const* to; const float* bias; int n; };
__global__ void accumulate(bool enabled, Job job) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (enabled && job.tag == 'j' && !job.bias && i < job.n) (*job.to)[i] += factors[1] * job.from[i];
}
struct Large { char bytes[4000]; };
__global__ void idle(Large) {}
extern "C" void solve(const float* x, float* y, int n, float a) {
  // The recordings exceed one message, so the oracle has to ask for the last cases.
  for (int i = 0; i < 600; ++i) idle<<<1, 1>>>(Large{});
  float *sums, **table;
  cudaMalloc(&sums, (n + 3) * sizeof(float));
  cudaMalloc(&table, sizeof(float*));
  float* start = sums + 3;
  cudaMemcpy(table, &start, sizeof(start), cudaMemcpyHostToDevice);
  cudaMemset(start, 0, n * sizeof(float));
  const float part = a / 2;
  cudaMemcpyToSymbol(factors, &part, sizeof(part), sizeof(float));
  for (int i = 0; i < 2; ++i)
    accumulate<<<(n + 127) / 128, 128>>>(true, Job{'j', x, table, nullptr, n});
  cudaMemcpy2D(y, sizeof(float), start, sizeof(float), sizeof(float), n, cudaMemcpyDeviceToDevice);
  printf("recorded\n");
}
)cuda");
  EXPECT_EQ(OutcomeLabel(record.outcome), "correct") << Describe(record.outcome);
  EXPECT_EQ(record.form, CandidateForm::kLauncher);
  EXPECT_THAT(record.log, HasSubstr("recorded"));

  EXPECT_THAT(Verdict(ScaleLauncher("scale<<<(n + 127) / 128, 128>>>(x, y, n, 1.5f);")),
              ::testing::StartsWith("wrong_output"));
}

TEST_F(TimedLauncherEvaluation, BoundsHostCodeAndNamesWhatItCannotRun) {
  ASSERT_NO_FATAL_FAILURE(Start({.record = std::chrono::seconds(2)}));
  EXPECT_THAT(Verdict(ScaleLauncher("scale<<<1, 128>>>(&a, y, n, a);"), true),
              HasSubstr("line 6: launch 1 (scale): argument 1 is not a device pointer"));
  EXPECT_THAT(Verdict(ScaleLauncher("void* args[] = {&x, &y, &n, &a};\n"
                                    "cudaLaunchCooperativeKernel((void*)scale, 32, 128, args);")),
              HasSubstr("unsupported on the host device: cooperative launches"));
  EXPECT_THAT(Verdict(ScaleLauncher("for (volatile int i = 0; i == 0;) {}\n"
                                    "scale<<<32, 128>>>(x, y, n, a);")),
              ::testing::StartsWith("resource_error"));
}

}  // namespace
}  // namespace warpsmith
