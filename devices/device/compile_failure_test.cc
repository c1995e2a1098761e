#include "devices/device/compile_failure.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// What is said of a plan that names `kernel` of this text, where the compiler tripped over the
// name.
std::string Named(const std::string& kernel, const std::string& text) {
  return ExplainFailure(
             "launch plan: In function 'void warpsmith_bound_0(void* const*)':\n"
             "shim/entry.h:128:34: error: unable to deduce 'auto' from 'k'\n"
             "  128 |     warpsmith_entry<(__VA_ARGS__)>::warpsmith_thread\n"
             "launch plan:1:1: note: in expansion of macro 'WARPSMITH_BOUND'\n",
             text, {kernel})
      .log;
}

TEST(ExplainFailure, APlanThatNamesATemplateIsToldWhatToWrite) {
  EXPECT_EQ(Named("k", "template <int N> __global__ void k(float* y) { y[0] = N; }"),
            "launch plan: kernel `k` is a template; write its arguments, as k<8>");
  EXPECT_EQ(
      Named("ns::k",
            "#include <cmath>\nnamespace ns {\ntemplate <typename T, int N = f(1, 2), bool B>\n"
            "__global__ __launch_bounds__(256) void k(T* y) { y[0] = N; } }"),
      "launch plan: kernel `ns::k` is a template; write its arguments, as ns::k<float, 8, "
      "true>");
  EXPECT_EQ(Named("k<float>", "template <int N> __global__ void k(float* y) { y[0] = N; }"),
            "launch plan: `k<float>` does not fit the template k<int N>; write arguments such as "
            "k<8>");
  EXPECT_EQ(Named("k<8>", "__global__ void k(float* y) {}"),
            "launch plan: kernel `k<8>` is not a template; write k");
}

TEST(ExplainFailure, APlanThatNamesSeveralFunctionsOrNoneIsToldWhich) {
  EXPECT_EQ(Named("k", "__global__ void k(float* y) {}\n__global__ void k(int* y) {}"),
            "launch plan: `k` has 2 overloads; give the kernel a unique name");
  EXPECT_EQ(Named("k",
                  "__global__ void one(float*);\n__global__ void one(float* y) {}\n"
                  "__device__ int f() { return 1; } __global__ void two() {}"),
            "launch plan: the source defines no kernel `k`; it defines one, two");
  EXPECT_EQ(Named("f", "__device__ int f() { return 1; }"),
            "launch plan: `f` is a __device__ function, not a kernel; write __global__");
}

TEST(ExplainFailure, AKernelInAnotherNamespaceIsNamedInFull) {
  const std::string two =
      "namespace a { struct S {}; __global__ void k(float* y) { if (y) {} } }\n"
      "namespace b::c { namespace { inline namespace v1 { __global__ void k(int* y) {} } } }\n"
      "__global__ void outer() {}";
  EXPECT_EQ(Named("k", two),
            "launch plan: kernel `k` is in another namespace; write `a::k` or `b::c::k`");
  EXPECT_EQ(Named("a::outer", two),
            "launch plan: kernel `a::outer` is in another namespace; write `outer`");
  EXPECT_EQ(Named("q", two),
            "launch plan: the source defines no kernel `q`; it defines a::k, b::c::k, outer");
  EXPECT_THAT(Named("a::k", two), Not(HasSubstr("overloads")));
  const std::string one = "namespace a { template <int N> __global__ void k() {} }\n";
  EXPECT_THAT(Named("k<4>", one), HasSubstr("write `a::k<4>`"));
  EXPECT_THAT(Named("k", one + "using namespace a;"), HasSubstr("is a template"));
}

TEST(ExplainFailure, WhatTheTextDoesNotShowIsSaidByTheCompilersWords) {
  EXPECT_EQ(Named("k", "#define KERNEL(name) __global__ void name(float* y)\nKERNEL(k) {}"),
            "launch plan: error: unable to deduce 'auto' from 'k'");
}

TEST(ExplainFailure, TheFirstLineSaysWhatIsWrong) {
  EXPECT_EQ(ExplainFailure("candidate.cu: In function 'void k(float*)':\n"
                           "candidate.cu:5:66: error: 'a' was not declared in this scope\n"
                           "    5 | a\n"
                           "launch plan:1:1: error: 'k' was not declared in this scope\n"
                           "    1 | WARPSMITH\n",
                           "", {"k"})
                .log,
            "candidate.cu:5:66: error: 'a' was not declared in this scope\n    5 | a");
  const std::string later =
      ExplainFailure(
          "candidate.cu(3): warning #177-D: variable \"n\" was declared\n  int n;\n\n"
          "candidate.cu(4): error: identifier \"a\" is undefined\n  a\n",
          "", {"k"})
          .log;
  EXPECT_THAT(later, AllOf(StartsWith("candidate.cu(4): error: identifier \"a\" is undefined\n"),
                           HasSubstr("warning #177-D")));
}

}  // namespace
}  // namespace warpsmith
