#include "evaluator/source/host_skeleton.h"

#include <gtest/gtest.h>

#include <string>

namespace warpsmith {
namespace {

std::string SolutionWith(const std::string& function, const std::string& body) {
  return "source = '''\n" + function + " {\n" + body + "\n}\n'''\nlaunch(source)\n";
}

bool HaveOneSkeleton(const std::string& function, const std::string& one,
                     const std::string& other) {
  return HostSkeletonOf(SolutionWith(function, one)).text ==
         HostSkeletonOf(SolutionWith(function, other)).text;
}

TEST(HostSkeleton, IgnoresTheBodiesOfDeviceFunctions) {
  EXPECT_TRUE(HaveOneSkeleton("__global__ void k(int* x)", "*x = 1;", "if (x) { *x = 2; }"));
  EXPECT_TRUE(HaveOneSkeleton("__device__ int f()", "return 1;", "#pragma unroll\nreturn 2;"));
}

TEST(HostSkeleton, KeepsEveryBodyThatHostCodeCanDependOn) {
  for (const char* function :
       {"int f()", "__host__ __device__ int f()", "__device__ constexpr int f()"})
    EXPECT_FALSE(HaveOneSkeleton(function, "return 1;", "return 2;")) << function;
  EXPECT_FALSE(HaveOneSkeleton("__global__ void k()", "#define N 1", "#define N 2"));
  EXPECT_FALSE(HaveOneSkeleton("__global__ void k()", "'''; n = 1; '''", "'''; n = 2; '''"));
}

TEST(HostSkeleton, MovesTheLinesAfterALongerBody) {
  const HostSkeleton from = HostSkeletonOf(SolutionWith("__global__ void k()", "f();"));
  const HostSkeleton to = HostSkeletonOf(SolutionWith("__global__ void k()", "f();\ng();\nh();"));
  EXPECT_EQ(MovedLine(6, from, to), 8U);
  EXPECT_EQ(MovedLine(1, from, to), 1U);
}

}  // namespace
}  // namespace warpsmith
