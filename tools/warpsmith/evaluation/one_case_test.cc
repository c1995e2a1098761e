#include "tools/warpsmith/evaluation/one_case.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

Task ScaleTask() {
  Task task;
  task.id = TaskId("mine/scale");
  task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
  task.outputs = {{.name = "y", .shape = {"rows", "cols"}}};
  task.scalars = {{.name = "s", .value = 1.5},
                  {.name = "k", .dtype = Dtype::kInt32, .value = 3},
                  {.name = "n", .expression = "rows * cols"}};
  task.host_cases = {{CaseRole::kTrain, {{"rows", 64}, {"cols", 512}}},
                     {CaseRole::kEdge, {{"rows", 3}, {"cols", 17}}}};
  task.cuda_cases = {{CaseRole::kTrain, {{"rows", 8192}, {"cols", 512}}}};
  return task;
}

TEST(OneCase, WhatTheTaskHasNotIsNamedWithWhatToWrite) {
  for (const auto& [text, words] : std::vector<std::pair<std::string, std::string>>{
           {"rows=3", "it lacks cols"},
           {"", "it lacks cols"},
           {"rows=3 cols=17 depth=1", "no dim or constant scalar `depth`"},
           {"rows=3 cols=17 n=1", "no dim or constant scalar `n`"},
           {"rows=3 cols=-1", "cols=-1 is not a size"},
           {"rows=3 cols=", "cols= is not a size"},
           {"rows=3 cols=17 k=0.5", "k=0.5 is not a valid int32"},
           {"test rows=3 cols=17", "`test` is not train, holdout or edge"},
           {"rows=999999999 cols=999999999", "more than 1024 GiB"}}) {
    const auto task = WithOneCase(ScaleTask(), text);
    ASSERT_FALSE(task) << text;
    EXPECT_EQ(task.error().code, ErrorCode::kInvalidInput);
    EXPECT_THAT(task.error().message, HasSubstr(words));
    EXPECT_THAT(task.error().message, HasSubstr("\"train cols=512 rows=64\""));
  }
}

TEST(OneCase, AListedCaseKeepsItsRoleAndAnotherIsTimed) {
  const Case edge{CaseRole::kEdge, {{"rows", 3}, {"cols", 17}}},
      other{CaseRole::kTrain, {{"rows", 4}, {"cols", 17}}};
  EXPECT_THAT(WithOneCase(ScaleTask(), "rows=3, cols=17")->host_cases, ElementsAre(edge));
  EXPECT_THAT(WithOneCase(ScaleTask(), "cols=17 rows=4")->cuda_cases, ElementsAre(other));
  EXPECT_EQ(WithOneCase(ScaleTask(), "train rows=3 cols=17")->host_cases[0].role, CaseRole::kTrain);
}

TEST(OneCase, WhatACandidateFailedOnIsReadAsItWasWritten) {
  const Task task = ScaleTask();
  const Trial trial{.judged_case = {CaseRole::kEdge, {{"rows", 5}, {"cols", 19}}},
                    .scalars = {{"s", 1.5 * 0.7}, {"k", 3}, {"n", 95}}};
  const auto alone = WithOneCase(task, OneCase(task, trial));
  ASSERT_TRUE(alone) << alone.error().message;
  EXPECT_THAT(alone->host_cases, ElementsAre(trial.judged_case));
  EXPECT_EQ(alone->scalars[0].value, 1.5 * 0.7);
  EXPECT_EQ(alone->scalars[1], task.scalars[1]);
}

}  // namespace
}  // namespace warpsmith
