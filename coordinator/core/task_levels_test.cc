#include "coordinator/core/task_levels.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "coordinator/core/change_detector.h"

namespace warpsmith {
namespace {

GroupRollouts GroupOn(const std::string& task, double correct, double cut_off) {
  return {TaskId(task),
          {.correct = {1, correct, correct * correct}, .cut_off = {1, cut_off, cut_off * cut_off}}};
}

TEST(TaskLevels, AChangeOfTheMixIsNoChangeButOneOfThePolicyIs) {
  TaskLevels levels;
  const auto step = [&](const std::vector<GroupRollouts>& groups) {
    const RolloutSignals signals = levels.Standardize(groups);
    return std::pair(MeanOfGroups(signals.correct), MeanOfGroups(signals.cut_off));
  };
  const GroupRollouts easy = GroupOn("easy", 1, 0), hard = GroupOn("hard", 0.25, 0.5);
  EXPECT_EQ(step({easy, hard}), std::pair(0.625, 0.25));
  for (int i = 0; i < 10; ++i) EXPECT_EQ(step({hard, hard}), std::pair(0.625, 0.25));
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(step({GroupOn("hard", 0.0625, 0.75)}), std::pair(0.15625, 0.5));
  EXPECT_EQ(step({GroupOn("new", 0.125, 1)}), std::pair(0.125, 1.0));
}

}  // namespace
}  // namespace warpsmith
