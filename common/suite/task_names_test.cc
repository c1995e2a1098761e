#include "common/suite/task_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/edit_distance.h"

namespace warpsmith {
namespace {

std::vector<std::string_view> ExampleTaskIds() {
  return {"a/softmax_rows", "a/swiglu", "a/transpose", "a/transpose_odd", "b/swiglu"};
}

TEST(EditDistance, CountsEachKindOfTypoOnce) {
  EXPECT_EQ(EditDistance("rows", "rows"), 0U);
  for (const char* typo : {"row", "rrows", "raws", "rwos", "orws", "rosw"})
    EXPECT_EQ(EditDistance(typo, "rows"), 1U) << typo;
  EXPECT_EQ(EditDistance("", "rows"), 4U);
  EXPECT_EQ(EditDistance("kitten", "sitting"), 3U);
}

TEST(SuggestTasks, CorrectsTyposCaseSeparatorsAndSuites) {
  for (const char* name : {"sofmtax_rows", "Softmax-Rows", "softmax", "sofmax", "c/softmax_rows",
                           "a-softmax_rows", "softmax_rows.cu"})
    EXPECT_EQ(SuggestTasks(name, ExampleTaskIds()), "did you mean a/softmax_rows?") << name;
}

TEST(SuggestTasks, PutsTheNearestTaskFirst) {
  EXPECT_EQ(SuggestTasks("transpos", ExampleTaskIds()),
            "did you mean a/transpose or a/transpose_odd?");
  EXPECT_EQ(SuggestTasks("b/swigl", ExampleTaskIds()), "did you mean b/swiglu or a/swiglu?");
}

TEST(SuggestTasks, ListsASmallSuiteWhenNothingIsNear) {
  EXPECT_EQ(SuggestTasks("matmul", {"a/relu", "a/gelu"}), "there are: a/relu, a/gelu");
  EXPECT_EQ(SuggestTasks("", {}), "there are no tasks");
}

TEST(SuggestTasks, StaysShortForALargeSuite) {
  std::vector<std::string> names(6000);
  for (size_t i = 0; i < names.size(); ++i) names[i] = "big/norm_" + std::to_string(i);
  const std::vector<std::string_view> ids(names.begin(), names.end());
  EXPECT_THAT(NearestTasks("nrom_4711", ids),
              testing::ElementsAre("big/norm_4711", testing::_, testing::_));
  for (const std::string& name : {std::string("attention"), std::string(size_t{1} << 20, 'x')})
    EXPECT_EQ(SuggestTasks(name, ids),
              "there are 6000 tasks, such as big/norm_0, big/norm_1 or big/norm_2");
}

}  // namespace
}  // namespace warpsmith
