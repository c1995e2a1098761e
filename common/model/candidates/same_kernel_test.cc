#include "common/model/candidates/same_kernel.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/model/candidates/renamed_copy.h"

namespace warpsmith {
namespace {

TEST(SameKernel, IgnoresWhiteSpaceAndComments) {
  EXPECT_TRUE(IsSameKernel("y[i] = x[i];", "// Faster!\ny[i]=x[i]; /* new */\n/* open"));
  EXPECT_TRUE(IsSameKernel("import torch\na = b", "import torch\n# Faster!\na = b  # new"));
}

TEST(SameKernel, SeesThePlanDirectivesAndPythonsDivision) {
  EXPECT_FALSE(IsSameKernel("/* warpsmith\nblock: 32 */ f();", "/* warpsmith\nblock: 64 */ f();"));
  EXPECT_FALSE(IsSameKernel("import torch\nfor i in n:\n  f()\n  g()",
                            "import torch\nfor i in n:\n  f()\ng()"));
  EXPECT_FALSE(IsSameKernel("import torch\n#if 0", "import torch\n#if 1"));
  EXPECT_FALSE(IsSameKernel("f();", "#pragma unroll\nf();"));
  EXPECT_FALSE(IsSameKernel("import torch\n#define N 1", "import torch\n#define N 2"));
  EXPECT_FALSE(IsSameKernel("import torch\na = n // 2", "import torch\na = n // 4"));
  EXPECT_FALSE(
      IsSameKernel("from torch import nn\na = n // 2", "from torch import nn\na = n // 4"));
}

TEST(RenamedCopy, DiffersOnlyInDeclaredNames) {
  const auto cuda = [](const char* kernel, const char* input, const char* index, const char* call) {
    return fmt::format(
        "/* warpsmith\nlaunches: [{{kernel: {0}, args: x y}}] */\n"
        "__global__ void {0}(const float* {1}, float* y) {{\n"
        "  const int {2} = blockIdx.x * blockDim.x + threadIdx.x;\n"
        "  y[{2}] = {1}[{2}] * {3}({1}[{2}]);\n}}",
        kernel, input, index, call);
  };
  EXPECT_TRUE(IsCopyOfKernel(cuda("k", "x", "i", "expf"), cuda("fast", "in", "at", "expf")));
  EXPECT_FALSE(IsCopyOfKernel(cuda("k", "x", "i", "expf"), cuda("k", "x", "i", "__expf")));
  EXPECT_FALSE(IsCopyOfKernel("unsigned int i; f(i);", "unsigned long i; f(i);"));
  EXPECT_FALSE(IsCopyOfKernel("int a; int b; f(a, b);", "int a; int b; f(b, a);"));
  const auto python = [](const char* row, const char* input, const char* option) {
    return fmt::format(
        "import triton\ndef kernel({1}, n):\n    {0}, j = tl.program_id(0), 1\n"
        "    tl.load({1} + {0},\n            {2}=2)\n",
        row, input, option);
  };
  EXPECT_TRUE(IsCopyOfKernel(python("row", "x", "other"), python("r", "pointer", "other")));
  EXPECT_FALSE(IsCopyOfKernel(python("row", "x", "other"), python("row", "x", "mask")));
}

}  // namespace
}  // namespace warpsmith
