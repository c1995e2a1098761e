// The cache of task packs, and runs whose tasks are in packs.
#include "coordinator/core/task_pack_cache.h"

#include <gmock/gmock.h>

#include "common/model/tasks/task_packs.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

// Each letter of a fake pack is a task, and the letters are also its digest.
TaskPack LetterPack(const std::string& letters) { return {letters, letters.size(), letters}; }

Result<Suite> OpenLetterPack(const TaskPack& pack) {
  if (pack.digest != pack.compressed) return Fail(ErrorCode::kInvalidInput, "wrong digest");
  Suite suite{.name = "small"};
  for (const char letter : pack.compressed) {
    suite.tasks.push_back(SmallSuite().tasks[0]);
    suite.tasks.back().id = TaskId(std::string("small/") + letter);
  }
  return suite;
}

RunSpec WithPacks(RunSpec spec, const std::vector<std::string>& packs) {
  spec.suites[0].tasks.clear();
  spec.task_packs = packs;
  for (const std::string& letters : packs) spec.packed_tasks += letters.size();
  return spec;
}

std::vector<std::string> MissingPacks(TaskPackCache& cache, std::vector<std::string> digests) {
  return std::get<TaskPacksFound>(cache.Answer(FindTaskPacks{std::move(digests)})).missing;
}

TEST(TaskPackCache, EvictsTheLeastRecentlyUsedPack) {
  const size_t bytes = (*IndexPack(LetterPack("a"), OpenLetterPack))->bytes();
  TaskPackCache cache(2 * bytes, OpenLetterPack);
  PutTaskPacks first{{LetterPack("a"), LetterPack("b")}};
  PutTaskPacks second{{LetterPack("c")}};
  ASSERT_TRUE(std::holds_alternative<TaskPacksFound>(cache.Answer(first)));
  EXPECT_THAT(MissingPacks(cache, {"a", "c"}), testing::ElementsAre("c"));
  ASSERT_TRUE(std::holds_alternative<TaskPacksFound>(cache.Answer(second)));
  EXPECT_THAT(MissingPacks(cache, {"a", "b", "c"}), testing::ElementsAre("b"));
}

TEST(TaskPackCache, RejectsInvalidAndOversizedUploads) {
  TaskPackCache cache(1 << 20, OpenLetterPack);
  PutTaskPacks forged{{{"a", 1, "b"}}};
  PutTaskPacks oversized{{{"a", ~uint64_t{0}, "a"}, LetterPack("b")}};
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(cache.Answer(forged)));
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(cache.Answer(oversized)));
  EXPECT_THAT(MissingPacks(cache, {"a", "b"}), testing::ElementsAre("a", "b"));
}

class PackedRunTest : public CoordinatorTest {
 protected:
  PackedRunTest() {
    settings.open_task_pack = OpenLetterPack;
    Restart();
    Ask(PutTaskPacks{{LetterPack("abc"), LetterPack("de")}});
  }

  // Each group is one episode of two turns.
  static RunSpec FiveTasks(int64_t groups) {
    RunSpec spec = WithPacks(Episodes(groups), {"abc", "de"});
    spec.algorithm.group = 1;
    return spec;
  }
  RequestFailed Refusal(RunSpec spec) {
    return std::get<RequestFailed>(Ask(SubmitRun{"refused", std::move(spec)}));
  }
  bool Linted(std::vector<std::string> digests, const std::string& lint) {
    return std::get<TaskPacksFound>(Ask(FindTaskPacks{std::move(digests), lint})).linted;
  }
};

TEST_F(PackedRunTest, EvaluatesAndConfirmsEveryTaskAcrossARestart) {
  judges_again = true;
  settings.confirmed_at_once = 2;
  const RunId run = Submit(FiveTasks(5));
  Restart();
  Registers(kAnna);
  std::set<TaskId> evaluated;
  std::vector<std::string> confirmed;
  for (int i = 0; i < 10; ++i) {
    const auto jobs = Heard<AssignJob>(kAnna);
    for (const AssignJob& job : jobs) {
      if (std::holds_alternative<EpisodeJob>(job.body)) {
        evaluated.insert(TaskOf(job).id);
        Finishes(kAnna, job);
        continue;
      }
      EXPECT_LE(core->runs().at(run).finals.jobs.size(), 2U);
      confirmed.push_back(TaskOf(job).id.value());
      Says(kAnna,
           EvaluationResult{job.job, job.fence, 0, Record(job, Correct{{}, 1.1}, Depth::kConfirm)});
    }
  }
  EXPECT_EQ(evaluated.size(), 5U);
  EXPECT_THAT(confirmed,
              testing::ElementsAre("small/a", "small/b", "small/c", "small/d", "small/e"));
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(PackedRunTest, RejectsMissingPacksDuplicateTasksAndWrongCounts) {
  EXPECT_EQ(Refusal(WithPacks(RandomSpec(), {"abc", "x"})).code, ToString(ErrorCode::kMissing));
  EXPECT_THAT(Refusal(WithPacks(RandomSpec(), {"de", "de"})).why, testing::HasSubstr("twice"));
  RunSpec spec = FiveTasks(1);
  spec.packed_tasks = 4;
  EXPECT_THAT(Refusal(spec).why, testing::HasSubstr("the packs hold 5 tasks"));
  spec = FiveTasks(1);
  spec.suites[0].name = "other";
  EXPECT_THAT(Refusal(spec).why, testing::HasSubstr("name the packed suite small"));
  EXPECT_THAT(Refusal(WithPacks(RandomSpec(), std::vector<std::string>(50'001, "de"))).why,
              testing::HasSubstr("has 100002 tasks, and the limit is 100000"));
}

TEST_F(PackedRunTest, RemembersWhichLintEachPackHasPassed) {
  Ask(SubmitRun{"unlinted", FiveTasks(1)});
  EXPECT_FALSE(Linted({"abc"}, ""));
  Ask(SubmitRun{"linted", WithPacks(RandomSpec(), {"abc"}), "0.3 host"});
  EXPECT_TRUE(Linted({"abc"}, "0.3 host"));
  EXPECT_FALSE(Linted({"abc"}, "0.3 cuda"));
  EXPECT_FALSE(Linted({"abc", "de"}, "0.3 host"));
}

TEST_F(PackedRunTest, ALearnerFetchesThePacks) {
  const RunSpec spec = WithPacks(GrammarSpec(), {"abc", "de"});
  const RunId run = Submit(spec);
  LearnerJoins("current");
  EXPECT_EQ(LearnerHeard<TrainRun>("current").at(0).spec, spec);
  LearnerSays("current", AskTaskPacks{run, 1});
  EXPECT_THAT(LearnerHeard<TaskPacksPage>("current").at(0).packs,
              testing::ElementsAre(LetterPack("de")));
}

TEST_F(PackedRunTest, ARestartKeepsTheLearningProgress) {
  RunSpec spec = FiveTasks(100);
  spec.task_order = TaskOrder::kLearningProgress;
  const RunId run = Submit(spec);
  Registers(kAnna);
  for (int i = 0; i < 12; ++i) Finishes(kAnna, Assigned(kAnna));
  const auto draws = [](TrainingRun copy) {
    std::vector<TaskId> tasks;
    while (const auto plan = copy.NextGroup(DeviceKind::kHost)) {
      tasks.push_back(plan->task);
      copy.Admit(*plan, DeviceKind::kHost);
    }
    return tasks;
  };
  RunSnapshot stored = image.BeginEpoch().runs.at(0);
  EXPECT_EQ(draws(TrainingRun(stored)), draws(core->runs().at(run)));
  stored.trends.clear();
  EXPECT_NE(draws(TrainingRun(stored)), draws(core->runs().at(run)));
}

}  // namespace
}  // namespace warpsmith
