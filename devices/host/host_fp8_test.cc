// <cuda_fp8.h> on the host device. An oracle test holds common/model/tensors/float8.h against
// PyTorch.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>

#include "common/model/tensors/float8.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

// Each thread converts four bfloat16 numbers in every way, and counts the ways that disagree.
constexpr const char* kFloat8Conversions = R"(
#include <cuda_fp8.h>
template <typename One, typename Two, typename Four, __nv_fp8_interpretation_t kFormat>
__device__ int Convert(const __nv_bfloat16* x, One* y) {
  const float4 v = make_float4(x[0], x[1], x[2], x[3]);
  const __nv_bfloat162 low(x[0], x[1]), high(x[2], x[3]);
  for (int i = 0; i < 4; ++i) y[i] = One(x[i]);
  const unsigned all = y[0].__x | y[1].__x << 8 | y[2].__x << 16 | y[3].__x << 24;
  int wrong = (Four(v).__x != all) + (Four(low, high).__x != all) + (Two(high).__x != all >> 16);
  wrong += __nv_cvt_float2_to_fp8x2(make_float2(v.z, v.w), __NV_SATFINITE, kFormat) != all >> 16;
  wrong += __nv_cvt_bfloat16raw_to_fp8(x[0], __NV_SATFINITE, kFormat) != y[0].__x;
  if (v.w != v.w || v.y != v.y) return wrong;
  wrong += (float4(Four(v)).w != float(y[3])) + (float2(Two(low)).y != float(y[1]));
  wrong += (One(float(y[1])).__x != y[1].__x) + (One(__half(y[1])).__x != y[1].__x);
  wrong += float(__half(__nv_cvt_fp8_to_halfraw(y[1].__x, kFormat))) != float(y[1]);
  return wrong + (int(y[1]) != int(float(y[1]))) + (float(One(3)) != 3.0f);
}
__global__ void k(const __nv_bfloat16* x, __nv_fp8_e4m3* a, __nv_fp8_e5m2* b, int* wrong) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  x += 4 * i, a += 4 * i, b += 4 * i;
  wrong[i] = Convert<__nv_fp8_e4m3, __nv_fp8x2_e4m3, __nv_fp8x4_e4m3, __NV_E4M3>(x, a) +
             Convert<__nv_fp8_e5m2, __nv_fp8x2_e5m2, __nv_fp8x4_e5m2, __NV_E5M2>(x, b) +
             (__nv_cvt_float_to_fp8(465.0f, __NV_NOSAT, __NV_E4M3) != 0x7f) +
             (__nv_cvt_float_to_fp8(-61440.0f, __NV_NOSAT, __NV_E5M2) != 0xfc);
})";

TEST(HostFp8, ConvertsEveryBFloat16Number) {
  constexpr int kCount = 1 << 16;
  std::vector<uint16_t> x(kCount);
  for (int i = 0; i < kCount; ++i) x[i] = static_cast<uint16_t>(i);
  TestLane lane;
  lane.Input("x", Dtype::kBFloat16, x)
      .Output("a", Dtype::kFloat8E4m3fn, kCount)
      .Output("b", Dtype::kFloat8E5m2, kCount)
      .Output("wrong", Dtype::kInt32, kCount / 4);
  const Outcome outcome =
      lane.Run(CandidateText("k", "64", "256", "x, a, b, wrong", kFloat8Conversions));
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  EXPECT_THAT(lane.Get<int32_t>("wrong"), testing::Each(0));
  const auto a = lane.Get<uint8_t>("a"), b = lane.Get<uint8_t>("b");
  for (const uint16_t bits : x) {
    const auto value = std::bit_cast<float>(static_cast<uint32_t>(bits) << 16U);
    ASSERT_EQ(a[bits], std::isnan(value) ? 0x7F : ToFloat8<E4m3>(value)) << value;
    ASSERT_EQ(b[bits], std::isnan(value) ? 0x7F : ToFloat8<E5m2>(value)) << value;
  }
  EXPECT_EQ(a[0x7F80], 0x7E);  // Infinity saturates.
  EXPECT_EQ(b[0xFF80], 0xFB);
}

TEST(HostFp8, RejectsAPointerToTheOtherFormat) {
  TestLane lane;
  lane.Output("y", Dtype::kFloat8E4m3fn, 1);
  const Outcome outcome = lane.Run(
      CandidateText("k", "1", "1", "y",
                    "#include <cuda_fp8.h>\n__global__ void k(__nv_fp8_e5m2* y) { y->__x = 0; }"));
  EXPECT_THAT(Describe(outcome), testing::HasSubstr("take a pointer to float8_e4m3fn"));
}

}  // namespace
}  // namespace warpsmith
