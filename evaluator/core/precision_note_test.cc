#include "evaluator/core/precision_note.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

Task TaskThatComputesIn(Dtype dtype) {
  return {.inputs = {{.name = "x", .dtype = dtype}}, .outputs = {{.name = "y", .dtype = dtype}}};
}

TEST(PrecisionNote, NamesEachTypeThatIsNarrowerThanTheTasks) {
  PrerecordedCases product;
  product.cases.emplace_back().recording.steps.emplace_back().results = {
      {.dtype = Dtype::kFloat16}};
  const PrerecordedCases triton{.triton_types = {Dtype::kBFloat16}, .uses_tf32 = true};
  const std::string cuda = "__global__ void k(float* y) { *y = __half2float(__float2half(*y)); }";

  const Task wide = TaskThatComputesIn(Dtype::kFloat32);
  EXPECT_THAT(PrecisionNote(wide, "", product), testing::HasSubstr("in float16,"));
  EXPECT_THAT(PrecisionNote(wide, "", triton), testing::HasSubstr("in bfloat16 and TF32,"));
  EXPECT_THAT(PrecisionNote(wide, cuda, {}), testing::HasSubstr("in float16,"));
  EXPECT_EQ(PrecisionNote(wide, "// __float2half", {}), "");

  const Task narrow = TaskThatComputesIn(Dtype::kFloat16);
  EXPECT_EQ(PrecisionNote(narrow, cuda, product) + PrecisionNote(narrow, "", triton), "");
}

}  // namespace
}  // namespace warpsmith
