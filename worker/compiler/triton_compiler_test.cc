#include "worker/compiler/triton_compiler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcome.h"

namespace warpsmith {
namespace {

TEST(TritonErrors, KeepsErrorsWithTheAuthorsLinesAndDropsDumps) {
  EXPECT_EQ(TritonErrors("/solution/solution.py:12:8: error: failed to legalize 'tt.dot'\n"
                         "/solution/solution.py:12:8: note: see current operation\n"
                         "  %0 = tt.load %error\n"
                         "#loc = loc(\"error\")\n"
                         "RuntimeError: PassManager::run failed"),
            "line 12: error: failed to legalize 'tt.dot'\nRuntimeError: PassManager::run failed");
}

TEST(TritonCompiler, DoesNotBlameTheKernelIfTritonIsMissing) {
  TritonCompiler compiler(Fail(ErrorCode::kMissing, "install it"));
  const CompileReply reply = compiler.Compile({.architecture = "sm_90a", .triton = TritonKernel{}});
  EXPECT_EQ(std::get<Outcome>(reply.result),
            Outcome(Infrastructure{InfrastructureKind::kInternal, "install it"}));
}

TEST(TritonCompiler, ScreensTheTextBeforeTritonReadsIt) {
  TritonCompiler compiler(TritonInstallation{.interpreter = "/nonexistent"});
  const CompileReply reply =
      compiler.Compile({.architecture = "sm_90a", .triton = TritonKernel{.ir = "llvm.func @f()"}});
  EXPECT_TRUE(std::holds_alternative<Rejected>(std::get<Outcome>(reply.result)));
}

}  // namespace
}  // namespace warpsmith
