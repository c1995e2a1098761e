#include "coordinator/core/task_rests.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <numeric>
#include <set>

#include "coordinator/core/runs.h"
#include "coordinator/core/task_sampler.h"
#include "coordinator/core/testing.h"

namespace warpsmith {
namespace {

RunSpec ReplacingSpec() { return {.algorithm = {.max_replaced_groups = 8}, .seed = 5}; }

// Returns the cycles below `end` in which task 0 is drawn. A cycle has one group.
std::vector<uint64_t> CyclesAwake(const TaskRests& rests, uint64_t first, uint64_t end) {
  std::vector<uint64_t> cycles;
  for (uint64_t cycle = first; cycle < end; ++cycle)
    if (!rests.Rests(0, cycle, 1)) cycles.push_back(cycle);
  return cycles;
}

// Returns the tasks of 2,000 groups. The signal of each arrives once 32 more have been admitted.
std::vector<uint32_t> DrawWithSignals(const RunSpec& spec, size_t count,
                                      const std::function<bool(uint32_t, size_t)>& has_gradient) {
  std::vector<uint32_t> tasks(count);
  std::iota(tasks.begin(), tasks.end(), 0);
  TaskSampler sampler(spec, count);
  std::vector<uint32_t> drawn;
  std::deque<std::pair<uint32_t, uint64_t>> running;
  for (uint64_t group = 0; drawn.size() < 2000; ++group) {
    group = sampler.SkipResting(group, tasks);
    running.emplace_back(drawn.emplace_back(sampler.Draw(group, tasks)), group);
    if (running.size() <= 32) continue;
    const auto [task, finished] = running.front();
    running.pop_front();
    sampler.RecordSignal(task, finished, has_gradient(task, drawn.size()));
  }
  return drawn;
}

double ShareOfTasksBelow(uint32_t limit, std::span<const uint32_t> drawn) {
  const auto count = std::ranges::count_if(drawn, [&](uint32_t task) { return task < limit; });
  return static_cast<double>(count) / static_cast<double>(drawn.size());
}

TEST(TaskRests, GrowWithTheStreakUpToALimitAndEndWithAGradient) {
  TaskRests rests(ReplacingSpec());
  rests.Record(0, 0, false);
  EXPECT_THAT(CyclesAwake(rests, 1, 4), testing::ElementsAre(1, 2, 3));
  rests.Record(0, 1, false);
  EXPECT_THAT(CyclesAwake(rests, 2, 10), testing::ElementsAre(5, 9));
  rests.Record(0, 5, false);
  EXPECT_THAT(CyclesAwake(rests, 6, 40), testing::ElementsAre(21, 37));
  for (const uint64_t group : {21U, 53U, 85U}) rests.Record(0, group, false);
  EXPECT_THAT(CyclesAwake(rests, 86, 150), testing::ElementsAre(117, 149));
  rests.Record(0, 117, true);
  EXPECT_THAT(CyclesAwake(rests, 118, 120), testing::ElementsAre(118, 119));
}

TEST(TaskRests, DoNotDependOnTheOrderOrRepetitionOfSignals) {
  std::vector<uint64_t> groups = {0, 1, 2, 3, 3, 4};
  for (bool more = true; more; more = std::ranges::next_permutation(groups).found) {
    TaskRests rests(ReplacingSpec());
    for (const uint64_t group : groups) rests.Record(0, group, group == 2);
    ASSERT_THAT(CyclesAwake(rests, 5, 13), testing::ElementsAre(8, 12));
  }
}

TEST(TaskRests, NeedARunThatReplacesGroupsAndHasNoArchive) {
  RunSpec with_archive = ReplacingSpec();
  with_archive.policy = "trained_llm";
  with_archive.policy_settings["archive"] = "2";
  RunSpec supervised = ReplacingSpec();
  supervised.algorithm.objective = Objective::kSupervised;
  for (const RunSpec& spec : {RunSpec(), with_archive, supervised}) {
    TaskRests rests(spec);
    for (const uint64_t group : {0U, 1U, 2U}) rests.Record(0, group, false);
    EXPECT_FALSE(rests.Rests(0, 3, 1));
  }
}

TEST(TaskRests, UnsolvableTasksGetFewGroupsAndReturnOnceTheyAreSolvable) {
  for (const TaskOrder order : {TaskOrder::kShuffled, TaskOrder::kLearningProgress}) {
    RunSpec spec = ReplacingSpec();
    spec.task_order = order;
    const std::vector<uint32_t> drawn = DrawWithSignals(
        spec, 64, [](uint32_t task, size_t groups) { return task >= 26 || groups > 600; });
    EXPECT_LT(ShareOfTasksBelow(26, std::span(drawn).subspan(192, 400)), 0.15);
    if (order == TaskOrder::kShuffled) {
      EXPECT_NEAR(ShareOfTasksBelow(26, std::span(drawn).last(320)), 26.0 / 64, 0.03);
    }
  }
}

TEST(TaskRests, ARunWhoseTasksAllRestStillDrawsThemAll) {
  for (const size_t count : {1U, 3U, 64U}) {
    const std::vector<uint32_t> drawn =
        DrawWithSignals(ReplacingSpec(), count, [](uint32_t, size_t) { return false; });
    EXPECT_EQ(std::set(drawn.end() - 1000, drawn.end()).size(), count);
  }
}

TEST(TaskRests, ARunSkipsTheGroupsOfARestingTaskAndSpendsItsWholeBudget) {
  RunSpec spec = RandomSpec();
  spec.algorithm.max_replaced_groups = 1;
  spec.budget_evaluations = int64_t{12} * spec.algorithm.group * spec.algorithm.turns;
  TrainingRun run(RunAdded{RunId(1), "key", spec, 0});
  const TaskId hopeless = run.NextGroup(DeviceKind::kHost).value_or(GroupPlan{}).task;
  run.RecordSignals({{GroupId(900), hopeless, true}, {GroupId(0), TaskId("unknown"), false}});
  std::vector<TaskId> tasks;
  while (const auto plan = run.NextGroup(DeviceKind::kHost)) {
    run.Admit(*plan, DeviceKind::kHost);
    run.RecordSignals({{plan->group, plan->task, plan->task != hopeless}});
    tasks.push_back(plan->task);
  }
  EXPECT_EQ(tasks.size(), 12U);
  EXPECT_EQ(std::ranges::count(tasks, hopeless), 2);
  EXPECT_GT(run.next_group(), GroupId(12));
}

}  // namespace
}  // namespace warpsmith
