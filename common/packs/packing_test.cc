#include "common/packs/packing.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "common/model/runs/run.h"
#include "common/model/tasks/task_packs.h"
#include "common/packs/testing.h"

namespace warpsmith {
namespace {

TEST(Packing, UnpackingRestoresTheSuitesAndTheirOrder) {
  RunSpec spec = RunOfManyTasks(1000);
  spec.suites.push_back({.name = "other", .tasks = {{.id = TaskId("other/last")}}});
  const PackedRun run = *PackRun(spec);
  EXPECT_TRUE(AllTasks(run.spec).empty());
  EXPECT_EQ(TaskCount(run.spec), 1001U);
  EXPECT_GT(run.packs.size(), 1000 / kMaxTasksOfPack);
  EXPECT_EQ(*UnpackRun(run.spec, run.packs), spec);
}

TEST(Packing, FindsEachTaskAsOpeningTheWholePackDoes) {
  const PackedRun run = *PackRun(RunOfManyTasks(200));
  for (const TaskPack& pack : run.packs) {
    const VerifiedPack verified = VerifiedPack::Of(pack).value();
    const Suite suite = OpenTaskPack(pack).value();
    for (const Task& task : suite.tasks) EXPECT_EQ(verified.Find(task.id).value(), task);
    EXPECT_EQ(verified.Find(TaskId("many/absent")).value(), std::nullopt);
  }
}

TEST(Packing, RemovingATaskChangesOnlyNearbyPacks) {
  RunSpec spec = RunOfManyTasks(2000);
  const auto before = PackRun(spec)->spec.task_packs;
  spec.suites[0].tasks.erase(spec.suites[0].tasks.begin() + 5);
  const auto after = PackRun(spec)->spec.task_packs;
  const auto is_new = [&](const std::string& digest) {
    return std::ranges::count(before, digest) == 0;
  };
  EXPECT_THAT(std::ranges::count_if(after, is_new), testing::AnyOf(1, 2));
}

TEST(Packing, RejectsAPackThatDoesNotMatchItsDigestOrSize) {
  const PackedRun run = *PackRun(RunOfManyTasks(200));
  const TaskPack& good = run.packs[0];
  ASSERT_TRUE(OpenTaskPack(good));
  EXPECT_FALSE(OpenTaskPack({run.packs[1].digest, good.size_bytes, good.compressed}));
  EXPECT_FALSE(OpenTaskPack({good.digest, good.size_bytes + 1, good.compressed}));
  EXPECT_FALSE(OpenTaskPack({good.digest, uint64_t{1} << 60, good.compressed}));
  EXPECT_FALSE(OpenTaskPack({good.digest, good.size_bytes, good.compressed.substr(0, 20)}));
  EXPECT_FALSE(OpenTaskPack({}));
  EXPECT_FALSE(UnpackRun(run.spec, std::span(run.packs).subspan(1)));
}

TEST(Packing, RejectsATaskOfALaterRelease) {
  RunSpec spec = RunOfManyTasks(1);
  spec.suites[0].tasks[0].precision = static_cast<Precision>(99);
  EXPECT_THAT(OpenTaskPack(PackRun(spec)->packs[0]).error().message,
              testing::HasSubstr("later release"));
}

TEST(Packing, NamesATaskThatIsTooLarge) {
  EXPECT_THAT(PackRun(RunOfManyTasks(1, kMaxTaskPackBytes)).error().message,
              testing::HasSubstr("task many/t0 exceeds 16 MiB"));
}

}  // namespace
}  // namespace warpsmith
