#include "common/model/candidates/same_kernel.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace warpsmith
