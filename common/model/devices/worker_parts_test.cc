#include "common/model/devices/worker_parts.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(WorkerParts, EachFormOfCandidateNeedsItsOwnParts) {
  EXPECT_THAT(PartsOfCandidate("/* warpsmith\nlaunches: []\n*/ __global__ void f() {}"), IsEmpty());
  EXPECT_THAT(PartsOfCandidate("void solve(float* x) { f<<<1, 1>>>(x); }"),
              ElementsAre("launchers"));
  EXPECT_THAT(PartsOfCandidate("#include <cute/tensor.hpp>\n"), ElementsAre("cutlass"));
  EXPECT_THAT(PartsOfCandidate("import triton\ndef solve(x): ..."),
              ElementsAre("launchers", "pytorch"));
  EXPECT_THAT(PartsOfCandidate("from torch.utils.cpp_extension import load_inline"),
              ElementsAre("extensions", "launchers", "pytorch"));
}

TEST(WorkerParts, AJobNeedsThePartsOfAllCandidatesAndOfItsReward) {
  const EvaluationJob job{.candidates = {"plan", "f<<<1, 1>>>();"},
                          .reward_formula = "speedup_compile"};
  EXPECT_THAT(PartsOfJob(job), ElementsAre("baselines", "launchers"));
}

TEST(WorkerParts, ARunNeedsThePartsOfItsPolicy) {
  RunSpec spec;
  EXPECT_THAT(PartsOfRun(spec), IsEmpty());
  spec.policy = "search";
  EXPECT_THAT(PartsOfRun(spec), ElementsAre("pytorch"));
  spec.policy = "llm";
  spec.policy_settings = {{"form", "model_new"}, {"agent", "codex"}};
  spec.baselines = {"compile"};
  EXPECT_THAT(PartsOfRun(spec),
              ElementsAre("agents", "baselines", "extensions", "launchers", "pytorch"));
}

}  // namespace
}  // namespace warpsmith
