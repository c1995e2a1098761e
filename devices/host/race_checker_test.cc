#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "devices/host/host_binary.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

// Returns the verdict on 5 blocks of 64 threads. The body starts in line 8.
std::string RaceVerdict(const std::string& body) {
  TestLane lane;
  lane.Output("y", Dtype::kInt32, 64);
  const Outcome outcome = lane.Run(
      "/* warpsmith\nlaunches: [{kernel: k, grid: 5, block: 64, shared: 256, args: y}]\nzero: [y]\n"
      "*/\n__global__ void k(int* y) {\n__shared__ int s[64], flag; extern __shared__ int d[];\n"
      "const int t = threadIdx.x; if (t == 0) flag = 0; __syncthreads();\n" +
      body + "\n}");
  return IsCorrect(outcome) ? "correct" : Describe(outcome);
}

TEST(RaceChecker, NamesBothLinesAndThreads) {
  EXPECT_THAT(RaceVerdict("s[t] = t;\n__syncthreads();\nconst int v = s[63 - t];\ns[t] = v + 99;"
                          "__syncthreads(); y[t] = s[t];"),
              ::testing::ContainsRegex(
                  "shared-memory race: no __syncthreads\\(\\) orders the write in line 11 by "
                  "thread \\([0-9]+,0,0\\) and the read in line 10 by thread \\([0-9]+,0,0\\)"));
}

TEST(RaceChecker, ReportsConflictsThatNothingOrders) {
  for (const char* racy : {
           "d[t] = t; y[t] = d[t ^ 32];",
           "s[t] = t; y[t] = s[t ^ 1];",
           "s[t] = t; __syncwarp(); y[t] = s[t ^ 32];",
           "s[t] = t; __syncwarp(t & 16 ? 0xffff0000 : 0xffff); y[t] = s[t ^ 16];",
           "s[0] = t; __syncthreads(); y[t] = s[0];",
           "atomicAdd(&flag, 1); y[t] = flag;",
           "if (t == 0) s[0] = 0; atomicAdd(s, 1); __syncthreads(); y[t] = s[0];",
           "if (t % 32 == 0) flag += 1; __syncthreads(); y[t] = flag;",
           "if (blockIdx.x == 4) { s[t] = t; y[t] = s[t ^ 32]; }",
           "s[t] = t; y[t] = reinterpret_cast<int4*>(s)[t / 4].x;",
           ("struct S { __noinline__ static void Put(int* p, int v) { *p = v; } };"
            "S::Put(s + t, t); y[t] = s[63 - t];"),
       })
    EXPECT_THAT(RaceVerdict(racy), ::testing::HasSubstr("shared-memory race")) << racy;
}

TEST(RaceChecker, AcceptsEveryOrderThatCudaGuarantees) {
  for (const char* ordered : {
           "s[t] = t; __syncthreads(); y[t] = s[63 - t];",
           "d[t] = t; __syncwarp(); y[t] = d[t ^ 1]; __syncwarp(); d[t] = 0;",
           "s[t] = t; __syncwarp(t & 16 ? 0xffff0000 : 0xffff); y[t] = s[t ^ 8];",
           // Lane 1 passes lane 0's write on to lane 2.
           "if (t == 0) s[0] = 7; if (t < 2) __syncwarp(3); if (t == 1 || t == 2) __syncwarp(6);"
           "if (t == 2) y[0] = s[0];",
           "s[t] = t; if (t >= 32) return; __syncthreads(); y[t] = s[t + 32];",
           "atomicAdd(&flag, t); atomicMax(&flag, 3); __syncthreads(); y[t] = flag;",
           "reinterpret_cast<char*>(s)[t] = t; __syncthreads(); y[t] = s[t / 4];",
           // Only thread 0 uses the value, so the others do not load it.
           "s[t] = t; __syncthreads(); const int v = s[0]; if (t == 0) s[0] = v + 9;"
           "__syncthreads(); y[t] = s[0];",
           "s[t] = t; __syncthreads(); for (int i = 0; i < y[0]; ++i) if (t == 63) y[1] += s[0];"
           "if (t == 63) s[0] = 1; __syncthreads(); y[t] = s[0];",
           // All threads store the same value.
           "s[0] = 5; __syncwarp(); y[t] = s[0];",
           "while (atomicCAS(&flag, 0, 1) != 0) {} __threadfence_block(); y[0] = s[0]; s[0] = t;"
           "__threadfence_block(); atomicExch(&flag, 0);",
           "s[t] = t; __threadfence_block(); if (atomicAdd(&flag, 1) == 63) y[0] = s[0] + s[40];",
       })
    EXPECT_EQ(RaceVerdict(ordered), "correct") << ordered;
}

TEST(RaceChecker, LeavesTheBuffersAndTheTimedExecutableAlone) {
  const std::string plan =
      "/* warpsmith\nlaunches: [{kernel: k, grid: 1, block: 1, args: y}, "
      "{kernel: k, grid: 1, block: 1, args: y}]\nzero: [y]\n*/\n";
  const CompiledCandidate shared =
      MustCompile(plan +
                  "__global__ void k(int* y) { __shared__ int s; s = *y; __syncthreads(); "
                  "*y = s + 1; }");
  TestLane lane;
  lane.Output("y", Dtype::kInt32, 1);
  ASSERT_TRUE(IsCorrect(lane.Run(shared)));
  EXPECT_EQ(lane.Get<int>("y")[0], 2);
  EXPECT_FALSE(ExecutablesOf(shared.binary).racecheck.empty());
  EXPECT_TRUE(ExecutablesOf(MustCompile(plan + "__global__ void k(int* y) { ++*y; }").binary)
                  .racecheck.empty());
}

}  // namespace
}  // namespace warpsmith
