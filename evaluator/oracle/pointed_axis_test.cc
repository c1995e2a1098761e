#include "evaluator/oracle/pointed_axis.h"

#include <gtest/gtest.h>

#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/testing_tasks.h"

namespace warpsmith {
namespace {

using Shape = std::vector<std::string>;

int64_t Axis(const Shape& input, const Shape& output) {
  return PointedAxis(FloatInput("x", input), FloatOutput("i", output));
}

TEST(PointedAxis, IsWhatTheOutputLacksOrHasAnotherSizeOf) {
  EXPECT_EQ(Axis({"b", "d", "63"}, {"b", "63"}), 1);
  EXPECT_EQ(Axis({"b", "d", "c"}, {"b", "d"}), 2);
  EXPECT_EQ(Axis({"b", "d", "c"}, {"1", "d", "c"}), 0);
  EXPECT_EQ(Axis({"b", "d", "c"}, {"b", "k", "c"}), 1);
  EXPECT_EQ(Axis({"b", "d"}, {"b", "d"}), kLastAxis) << "argsort";
  EXPECT_EQ(Axis({"n", "n"}, {"n"}), 1) << "nobody can tell";
  EXPECT_EQ(Axis({"b", "d"}, {}), kAllAxes);
  EXPECT_EQ(Axis({"b", "d"}, {"1"}), kAllAxes);
  EXPECT_EQ(Axis({"n"}, {"1"}), 0);
}

// x[2, 3, 2]: along the middle axis the largest stand at 1 and 1, at 2 and 0; of the last, 0 and 2
// are equal.
TEST(Comparator, IndicesCountAlongTheirAxis) {
  std::vector<float> x{0, 1, 5, 4, 2, 3, 8, 7, 6, 1, 9, 7};
  std::vector<int64_t> expected{1, 1, 2, 0}, tie{1, 1, 2, 2}, wrong{1, 1, 2, 1};
  const OutputSpec spec{.name = "i", .dtype = Dtype::kInt64, .compare = CompareKind::kIndexByValue};
  for (const std::vector<int64_t>& shape : {std::vector<int64_t>{2, 2}, {2, 1, 2}}) {
    for (auto* got : {&expected, &tie, &wrong}) {
      const TensorView views[] = {{expected.data(), Dtype::kInt64, shape},
                                  {got->data(), Dtype::kInt64, shape},
                                  {x.data(), Dtype::kFloat32, {2, 3, 2}}};
      const Values values = ViewOf(views, DeviceKind::kHost, 0);
      const Comparand c{.spec = &spec,
                        .timed_case = {},
                        .rule = MakeRule(spec, 1, {}),
                        .expected = &values,
                        .got = &values,
                        .expected_index = 0,
                        .got_index = 1,
                        .pointed = &values,
                        .pointed_index = 2,
                        .pointed_axis = 1};
      EXPECT_EQ(*Passes(c), got != &wrong);
      EXPECT_EQ(*PassesByTensors(c), got != &wrong);
    }
  }
}

}  // namespace
}  // namespace warpsmith
