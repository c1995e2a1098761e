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

TEST(CasesAtOwnWidths, ChangesOnlyTheConstructorsSizes) {
  const Dims failed{{"batch", 3}, {"width", 7}};
  EXPECT_THAT(*CasesAtOwnWidths(SquareLayerTask(16), failed),
              ::testing::ElementsAre(Case{CaseRole::kTrain, {{"batch", 8}, {"width", 16}}},
                                     Case{CaseRole::kEdge, {{"batch", 3}, {"width", 16}}}));
  EXPECT_EQ(CasesAtOwnWidths(SquareLayerTask(8192), failed)->front().dims.at("width"), 1024);
  EXPECT_FALSE(CasesAtOwnWidths(SquareLayerTask(8191), failed));
  EXPECT_FALSE(CasesAtOwnWidths(SquareLayerTask(7), failed));

  Task weightless = SquareLayerTask(16);
  weightless.problem = {"def get_inputs(): return [batch, width]\n", "damaged"};
  EXPECT_FALSE(CasesAtOwnWidths(weightless, failed));
  weightless.problem->source += "def get_init_inputs(): return [width]\n";
  EXPECT_EQ(CasesAtOwnWidths(weightless, failed)->front().dims.at("width"), 16);
}

TEST(CasesAtOwnWidths, BoundsTheArithmeticOnlyOfWidthsThatMustChange) {
  const auto widths_for = [](int64_t size) {
    const Task product{.inputs = {{.name = "a", .shape = {"m", "k"}}},
                       .cuda_cases = {{CaseRole::kTrain, {{"m", size}, {"n", size}, {"k", size}}}},
                       .host_cases = {{CaseRole::kTrain, {{"m", 8}, {"n", 8}, {"k", 8}}}},
                       .problem = KernelBenchProblem{"def get_init_inputs(): return [m, n, k]"}};
    return CasesAtOwnWidths(product, product.host_cases.front().dims)->front().dims;
  };
  EXPECT_EQ(widths_for(1024).at("k"), 1024);
  EXPECT_EQ(widths_for(8192).at("k"), 512);
}

TEST(CasesAtOwnWidths, DropsMatricesBeforeItCutsATile) {
  const auto widths_for = [](int64_t host_experts, const std::string& output_width) {
    const Task experts{
        .inputs = {{.name = "w", .shape = {"experts", "k", "n"}}},
        .outputs = {{.name = "y", .shape = {"1", output_width}}},
        .cuda_cases = {{CaseRole::kTrain, {{"experts", 128}, {"k", 4096}, {"n", 1536}}}},
        .host_cases = {{CaseRole::kTrain, {{"experts", host_experts}, {"k", 8}, {"n", 8}}}},
        .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
    return CasesAtOwnWidths(experts, experts.host_cases.front().dims)->front().dims;
  };
  EXPECT_EQ(widths_for(4, "n"), (Dims{{"experts", 32}, {"k", 256}, {"n", 256}}));
  const Dims with_all_experts{{"experts", 128}, {"k", 128}, {"n", 128}};
  EXPECT_EQ(widths_for(128, "n"), with_all_experts);
  EXPECT_EQ(widths_for(4, "experts"), with_all_experts);
}

TEST(CasesAtOwnWidths, KeepsAMultipleOfTheLargestTile) {
  const Dims failed{{"batch", 3}, {"width", 7}};
  EXPECT_EQ(CasesAtOwnWidths(SquareLayerTask(2816), failed)->front().dims.at("width"), 1280);
}

TEST(CasesAtOwnWidths, BoundsTheElementsOfANarrowWeightThatMustChange) {
  const auto width_for = [](int64_t size) {
    const Task packed{.inputs = {{.name = "w", .dtype = Dtype::kUint8, .shape = {"2048", "n"}}},
                      .cuda_cases = {{CaseRole::kTrain, {{"n", size}}}},
                      .host_cases = {{CaseRole::kTrain, {{"n", 12}}}},
                      .problem = KernelBenchProblem{"", R"({"state": {"weight": "w"}})"}};
    return CasesAtOwnWidths(packed, packed.host_cases.front().dims)->front().dims.at("n");
  };
  EXPECT_EQ(width_for(4096), 4096);
  EXPECT_EQ(width_for(12288), 768);
}

TEST(CasesAtOwnWidths, ShortensASequenceThatMustChangeIfTheReferenceIsInPython) {
  const auto widths_for = [](int64_t length, bool python_reference, int64_t host_length = 64) {
    const Task attention{
        .inputs = {{.name = "q", .shape = {"64", "length", "width"}}},
        .cuda_cases = {{CaseRole::kTrain, {{"length", length}, {"width", 256}}}},
        .host_cases = {{CaseRole::kTrain, {{"length", host_length}, {"width", 8}}}},
        .problem = KernelBenchProblem{"def get_init_inputs(): return [length, width]"},
        .python_reference = python_reference};
    return CasesAtOwnWidths(attention, attention.host_cases.front().dims)->front().dims;
  };
  EXPECT_EQ(widths_for(4096, true), (Dims{{"length", 128}, {"width", 256}}));
  EXPECT_EQ(widths_for(4096, false).at("length"), 256);
  EXPECT_EQ(widths_for(256, true).at("length"), 256);
  EXPECT_EQ(widths_for(4096, true, 200).at("length"), 256);
}

}  // namespace
}  // namespace warpsmith
