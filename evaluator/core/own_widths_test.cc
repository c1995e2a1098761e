#include "evaluator/core/own_widths.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

// The constructor gets `width`, and the module has a square weight of that size.
Task SquareLayerTask(int64_t width) {
  return {.inputs = {{.name = "x", .shape = {"batch", "width"}},
                     {.name = "w", .shape = {"width", "width"}}},
          .cuda_cases = {{CaseRole::kTrain, {{"batch", 4096}, {"width", width}}}},
          .host_cases = {{CaseRole::kTrain, {{"batch", 8}, {"width", 40}}},
                         {CaseRole::kEdge, {{"batch", 3}, {"width", 7}}}},
          .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
}

TEST(CaseLikeOwnSizes, KeepsTheConstructorsSizesAndWholeTilesOfTheOthers) {
  const Dims failed{{"batch", 3}, {"width", 7}};
  EXPECT_EQ(CaseLikeOwnSizes(SquareLayerTask(256), failed),
            (Case{CaseRole::kTrain, {{"batch", 256}, {"width", 256}}}));
  EXPECT_EQ(CaseLikeOwnSizes(SquareLayerTask(8192), failed)->dims.at("width"), 1024);
  EXPECT_EQ(CaseLikeOwnSizes(SquareLayerTask(8191), failed)->dims.at("width") % 256, 255);
}

TEST(CaseLikeOwnSizes, IsNotNeededAfterAFailureWithAnAxisAtItsOwnSize) {
  EXPECT_FALSE(CaseLikeOwnSizes(SquareLayerTask(16), {{"batch", 4096}, {"width", 16}}));
  EXPECT_FALSE(CaseLikeOwnSizes(SquareLayerTask(8192), {{"batch", 2}, {"width", 8192}}));
}

TEST(CaseLikeOwnSizes, BoundsTheArithmeticOnlyOfWidthsThatMustChange) {
  const auto widths_for = [](int64_t size) {
    const Task product{.inputs = {{.name = "a", .shape = {"m", "k"}}},
                       .cuda_cases = {{CaseRole::kTrain, {{"m", size}, {"n", size}, {"k", size}}}},
                       .host_cases = {{CaseRole::kTrain, {{"m", 8}, {"n", 8}, {"k", 8}}}},
                       .problem = KernelBenchProblem{"def get_init_inputs(): return [m, n, k]"}};
    return CaseLikeOwnSizes(product, product.host_cases.front().dims)->dims;
  };
  EXPECT_EQ(widths_for(1024).at("k"), 1024);
  EXPECT_EQ(widths_for(8192).at("k"), 512);
}

TEST(CaseLikeOwnSizes, DropsMatricesBeforeItCutsATile) {
  const auto widths_for = [](int64_t host_experts, const std::string& output_width) {
    const Task experts{
        .inputs = {{.name = "w", .shape = {"experts", "k", "n"}}},
        .outputs = {{.name = "y", .shape = {"1", output_width}}},
        .cuda_cases = {{CaseRole::kTrain, {{"experts", 128}, {"k", 4096}, {"n", 1536}}}},
        .host_cases = {{CaseRole::kTrain, {{"experts", host_experts}, {"k", 8}, {"n", 8}}}},
        .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
    return CaseLikeOwnSizes(experts, experts.host_cases.front().dims)->dims;
  };
  EXPECT_EQ(widths_for(4, "n"), (Dims{{"experts", 32}, {"k", 256}, {"n", 256}}));
  const Dims with_all_experts{{"experts", 128}, {"k", 128}, {"n", 128}};
  EXPECT_EQ(widths_for(128, "n"), with_all_experts);
  EXPECT_EQ(widths_for(4, "experts"), with_all_experts);
}

TEST(CaseLikeOwnSizes, KeepsAMultipleOfTheLargestTile) {
  const Dims failed{{"batch", 3}, {"width", 7}};
  EXPECT_EQ(CaseLikeOwnSizes(SquareLayerTask(2816), failed)->dims.at("width"), 1280);
}

TEST(CaseLikeOwnSizes, BoundsTheElementsOfANarrowWeightThatMustChange) {
  const auto width_for = [](int64_t size) {
    const Task packed{.inputs = {{.name = "w", .dtype = Dtype::kUint8, .shape = {"2048", "n"}}},
                      .cuda_cases = {{CaseRole::kTrain, {{"n", size}}}},
                      .host_cases = {{CaseRole::kTrain, {{"n", 12}}}},
                      .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
    return CaseLikeOwnSizes(packed, packed.host_cases.front().dims)->dims.at("n");
  };
  EXPECT_EQ(width_for(4096), 4096);
  EXPECT_EQ(width_for(12288), 768);
}

TEST(CaseLikeOwnSizes, ShortensASequenceThatMustChangeIfTheReferenceIsInPython) {
  const auto widths_for = [](int64_t length, bool python_reference, int64_t host_length = 64) {
    const Task attention{
        .inputs = {{.name = "q", .shape = {"64", "length", "width"}}},
        .cuda_cases = {{CaseRole::kTrain, {{"length", length}, {"width", 256}}}},
        .host_cases = {{CaseRole::kTrain, {{"length", host_length}, {"width", 8}}}},
        .problem = KernelBenchProblem{"def get_init_inputs(): return [length, width]"},
        .python_reference = python_reference};
    return CaseLikeOwnSizes(attention, attention.host_cases.front().dims)->dims;
  };
  EXPECT_EQ(widths_for(4096, true), (Dims{{"length", 128}, {"width", 256}}));
  EXPECT_EQ(widths_for(4096, false).at("length"), 256);
  EXPECT_EQ(widths_for(256, true).at("length"), 256);
  EXPECT_EQ(widths_for(4096, true, 200).at("length"), 256);
}

}  // namespace
}  // namespace warpsmith
