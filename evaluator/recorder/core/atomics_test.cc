#include "evaluator/recorder/core/atomics.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(MayUseAtomics, FindsOperationsAndIgnoresNames) {
  for (const char* code :
       {"atomicAdd(y, 1);", "atomicCAS_block(y, 0, 1);", "cuda::atomic_ref<int> a(*y);",
        "cute::copy(a, b);", R"(asm volatile("red.global.add.f32 [%0], %1;" ::"l"(y), "f"(x));)"})
    EXPECT_TRUE(CudaMayUseAtomics(code)) << code;
  for (const char* code :
       {"void execute_term(int plasma, int ptx);", "void add_without_atomics();", "int atomic = 1;",
        R"(asm("mov.u32 %0, %laneid;" : "=r"(lane));)", R"(printf("squared. atom.");)"})
    EXPECT_FALSE(CudaMayUseAtomics(code)) << code;
  EXPECT_TRUE(TritonMayUseAtomics("%3 = tt.atomic_rmw fadd, acq_rel, gpu, %1, %2"));
  EXPECT_FALSE(TritonMayUseAtomics("tt.func public @execute_atomic_term() {"));
}

}  // namespace
}  // namespace warpsmith
