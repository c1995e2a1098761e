#include "devices/host/shim_parts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/runtime/install.h"

namespace warpsmith {
namespace {

using testing::Contains;
using testing::ElementsAre;

TEST(ShimParts, ATextGetsWhatItHasNamesOf) {
  const auto parts = ShimParts::Read(ShareDirectory() / "host/shim");
  ASSERT_TRUE(parts) << parts.error().message;
  EXPECT_THAT(parts->Needed("y[i] = fmaxf(x[i], 0.0f) * __half2float(h);"), ElementsAre());
  EXPECT_THAT(parts->Needed("atomicAdd(y, 1); y[0] = __fadd_ru(a, CUDART_PI_F);"),
              ElementsAre("atomics.h", "constants.h", "rounding.h"));
  for (const char* use : {"__nv_fp8_e4m3 q;", "__nv_fp8x4_e5m2 q;", "f<__NV_E4M3>();"})
    EXPECT_THAT(parts->Needed(use), ElementsAre("fp8.h")) << use;
  EXPECT_THAT(parts->Needed("namespace cg = cooperative_groups;"), ElementsAre("groups.h"));
  EXPECT_THAT(parts->Needed("const float norm = 2, y0 = norm;"), ElementsAre());
  EXPECT_THAT(parts->Needed("const float length = norm(2, p);"), ElementsAre("special.h"));
  EXPECT_THAT(parts->Needed("y[i] = tanhf(expf(x[i]) + logf(x[i]));"), ElementsAre());
  EXPECT_THAT(parts->Needed("y[i] = std::pow (apply(sinf, x[i]), 2);"),
              ElementsAre("vector_powers.h", "vector_trigonometry.h"));
  EXPECT_THAT(parts->Needed("#define ADD(kind) __h##kind"), Contains("halves.h"));
  EXPECT_FALSE(ShimParts::Read("/nonexistent"));
}

}  // namespace
}  // namespace warpsmith
