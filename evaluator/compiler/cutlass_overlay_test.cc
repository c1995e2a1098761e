#include "evaluator/compiler/cutlass_overlay.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(CutlassOverlay, RewritesLaunchesOutsideComments) {
  EXPECT_EQ(RewriteCutlassHeader("/// k<<<1, 1>>>(a);\n"
                                 "if (go) ns::Kernel<Op<A>><<< grid, block >>>(params_);\n"),
            "/// k<<<1, 1>>>(a);\n"
            "if (go) WARPSMITH_LAUNCH( grid, block ) ns::Kernel<Op<A>>(params_);\n");
}

TEST(CutlassOverlay, ReplacesKernelBodiesAndKeepsLineNumbers) {
  EXPECT_EQ(RewriteCutlassHeader("#define CUTLASS_GLOBAL static\ntemplate <class Op>\n"
                                 "CUTLASS_GLOBAL\nvoid Kernel(Params params) {\n  { Op(); }\n}\n"),
            "#define CUTLASS_GLOBAL static\ntemplate <class Op>\n"
            "CUTLASS_GLOBAL\nvoid Kernel(Params params) { WARPSMITH_KERNEL_BODY(params);\n\n}\n");
}

}  // namespace
}  // namespace warpsmith
