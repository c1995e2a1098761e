// Races show on one core, and what is free of them is right however it is preempted.
#include <gtest/gtest.h>

#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

// What 8 blocks of 64 threads leave in y[0]. All 16 words of y begin as 0.
int Counted(TestLane lane, const std::string& body, int runs = 1) {
  lane.Output("y", Dtype::kInt32, 16);
  const Outcome outcome = lane.Run(
      "/* warpsmith\nlaunches: [{kernel: k, grid: 8, block: 64, args: y}]\nzero: [y]\n*/\n"
      "__global__ void k(int* y) {\n  const int t = threadIdx.x, b = blockIdx.x;\n" +
          body + "\n}",
      runs);
  EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  return IsCorrect(outcome) ? lane.Get<int>("y")[0] : -1;
}

TEST(HostRaces, AnUpdateThatIsNotAtomicIsLost) {
  for (const char* racy :
       {"++*y;", "atomicExch(y, atomicAdd(y, 0) + 1);",
        "const int seen = y[y[1]]; __threadfence(); y[y[1]] = seen + 1;",
        "struct S { __noinline__ static void Put(int* p, int v) { *p = v; } }; S::Put(y, *y + 1);",
        "if (b == 0) *y += 8;",                  // among the threads of a block
        "if (t == 0) *y += 64;",                 // among blocks
        "if (t == 0 && b % 7 == 0) *y += 256;",  // that are far apart
        "if (t == 0 && *y < 505 + b) *y = 505 + b;",
        // After an update that is its own.
        "if (t == 0) y[1 + b] += 1; __syncthreads(); if (t == 0) *y += 64;",
        // Too large for a fiber.
        "int big[50000]; for (int i = 0; i < 50000; ++i) big[i] = i; if (t == "
        "0) *y += big[64 + y[1]];"}) {
    EXPECT_EQ(Counted(TestLane(), racy), 512) << racy;
    EXPECT_LT(Counted(TestLane().AsVerified(), racy), 512) << racy;
  }
}

TEST(HostRaces, ABlockCannotCountOnTheOneBeforeItWithoutWaiting) {
  const std::string racy = "if (t == 0) y[7 - b] = y[8 - b] + 64;";
  EXPECT_EQ(Counted(TestLane(), racy), 512);
  EXPECT_LT(Counted(TestLane(), racy, 2), 512);
}

TEST(HostRaces, WhoWaitsForOneThatIsHeldLetsItGoOn) {
  for (const char* fair :
       {// A lock.
        R"(while (atomicCAS(y + 1, 0, 1) != 0) {}
              __threadfence(); ++*y; __threadfence();
              atomicExch(y + 1, 0);)",
        // By tickets, all threads having begun.
        R"(__syncthreads();
              const int ticket = atomicAdd(y + 1, 1);
              while (*(volatile int*)(y + 2) != ticket) {}
              __threadfence(); ++*y; __threadfence();
              atomicAdd(y + 2, 1);)",
        // Each block after the one before it.
        "if (t == 0) { while (__ldcv(y + 1) != b) {} *y += 64; __threadfence(); y[1] = b + 1; }"})
    for (const int workers : {1, 2})
      EXPECT_EQ(Counted(TestLane(workers).AsVerified(), fair), 512) << fair;
}

TEST(HostRaces, AThreadThatWasHeldHasItsRegistersAndItsSharedMemory) {
  const std::string text = CandidateText("k", "4", "32", "y, n", R"(
__global__ void k(float* y, int n) {
  __shared__ float steps[32];
  const int me = blockIdx.x * 32 + threadIdx.x;
  steps[threadIdx.x] = me;
  for (int i = 0; i < n; ++i) y[me * n + i] = i;
  __syncthreads();
  const float step = steps[threadIdx.x];
  for (int i = 0; i < n; ++i) y[me * n + i] += step;
  long double wide = me;
  for (int i = 0; i < n; ++i) y[me * n + i] += steps[threadIdx.x] + float(wide++);
})");
  TestLane lane;
  lane.AsVerified().Dim("n", 50).Output("y", Dtype::kFloat32, 128 * 50);
  ASSERT_TRUE(IsCorrect(lane.Run(text)));
  const std::vector<float> y = lane.Floats("y");
  for (size_t i = 0; i < y.size(); ++i) ASSERT_EQ(y[i], 2 * (i % 50) + 3 * (i / 50)) << i;
}

}  // namespace
}  // namespace warpsmith
