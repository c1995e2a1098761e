#include "evaluator/compiler/triton_compiler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/model/outcomes/outcome.h"
#include "evaluator/sandbox/sandbox.h"
#include "tests/support/machine_features.h"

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

TEST(TritonCompiler, ItsFilesFitInAPrivateRoot) {
  if (!MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  // As for the system's Python, the interpreter lies in a folder that is readable already.
  const TritonCompiler compiler(TritonInstallation{.interpreter = "/usr/bin/env",
                                                   .packages = "/usr/share",
                                                   .standard_library = "/usr/lib/python3"});
  const pid_t child = fork();
  if (child == 0) _exit(ApplyPrivateRoot({.readable = compiler.Files()}).empty() ? 0 : 1);
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

TEST(TritonCompiler, ScreensTheTextBeforeTritonReadsIt) {
  TritonCompiler compiler(TritonInstallation{.interpreter = "/nonexistent"});
  const CompileReply reply =
      compiler.Compile({.architecture = "sm_90a", .triton = TritonKernel{.ir = "llvm.func @f()"}});
  EXPECT_TRUE(std::holds_alternative<Rejected>(std::get<Outcome>(reply.result)));
}

}  // namespace
}  // namespace warpsmith
