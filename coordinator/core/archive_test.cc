#include "coordinator/core/archive.h"

#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

ArchivedKernel KernelAt(std::string source, double speedup) {
  return {std::move(source), {.outcome = Correct{.speedup = speedup}, .log = "a long log"}};
}

std::vector<double> SpeedupsOf(const std::vector<ArchivedKernel>& archive) {
  std::vector<double> speedups;
  speedups.reserve(archive.size());
  for (const ArchivedKernel& kernel : archive)
    speedups.push_back(SpeedupOf(kernel.evaluation.outcome));
  return speedups;
}

TEST(ChooseArchive, PrefersAnotherMethodToAVariantOfTheFastest) {
  const std::string loop = "for (int i = threadIdx.x; i < n; i += blockDim.x) y[i] = x[i] * ";
  const std::vector pool = {KernelAt(loop + "2;", 3), KernelAt(loop + "2.f;", 2.9),
                            KernelAt("float4 v = load4(x); store4(y, twice(v));", 2),
                            KernelAt("cooperative::copy_and_scale<2>(x, y);", 0.1)};
  EXPECT_THAT(SpeedupsOf(ChooseArchive(pool, 1)), ElementsAre(3));
  EXPECT_THAT(SpeedupsOf(ChooseArchive(pool, 2)), ElementsAre(3, 2));
  EXPECT_THAT(SpeedupsOf(ChooseArchive(pool, 3)), ElementsAre(3, 2.9, 2));
  EXPECT_EQ(ChooseArchive(pool, 1)[0].evaluation.log, "");
}

TEST(ChooseArchive, LeavesOutCopiesAndOversizedKernels) {
  const std::vector pool = {KernelAt(std::string(kMaxArchivedKernelBytes + 1, 'x'), 4),
                            KernelAt("y[i] = x[i];", 3), KernelAt("y[i]=x[i];\n", 2),
                            KernelAt("", 1), KernelAt("", 1)};
  EXPECT_THAT(SpeedupsOf(ChooseArchive(pool, 8)), ElementsAre(3, 1));
  EXPECT_THAT(ChooseArchive({}, 8), IsEmpty());
}

TEST(ArchivePool, HasTheFastestKernelOfABoundedNumberOfEpisodes) {
  std::vector<JudgedStep> ranked;
  for (uint64_t job = 1; job <= 100; ++job)
    ranked.insert(ranked.end(), {{JobId(job), 3}, {JobId(job), 1}});
  const std::vector<JudgedStep> pool = ArchivePool(ranked);
  ASSERT_EQ(pool.size(), 32U);
  EXPECT_EQ(pool.back().job, JobId(32));
  EXPECT_EQ(std::ranges::count(pool, 3U, &JudgedStep::index), 32);
}

class ArchiveRuns : public CoordinatorTest {
 protected:
  // Each group has two episodes of two turns.
  static RunSpec Spec(size_t tasks) {
    RunSpec spec = GrammarSpec();
    spec.policy = "llm";
    spec.policy_settings = {{"archive", "3"}};
    spec.suites[0].tasks.resize(tasks);
    spec.algorithm.group = 2;
    return spec;
  }
  void Joins(std::vector<HeldLease> held = {}) {
    Says(kAnna, RegisterWorker{.devices = {{.kind = DeviceKind::kHost}},
                               .policies = {"llm", "trained_llm"},
                               .held = std::move(held),
                               .credits = 64});
  }
  std::vector<double> Shown(const AssignJob& job) {
    Says(kAnna, AskArchive{job.job});
    return SpeedupsOf(image.Archive(Done<ReadArchive>().at(0).query));
  }
};

TEST_F(ArchiveRuns, AGroupWaitsForThePreviousOneAndStartsFromItsKernels) {
  Joins();
  Submit(Spec(1));
  const auto first = Heard<AssignJob>(kAnna);
  ASSERT_EQ(first.size(), 2U);
  Finishes(kAnna, first[0]);
  EXPECT_THAT(Heard<AssignJob>(kAnna), IsEmpty());
  EXPECT_THAT(Shown(first[1]), IsEmpty()) << "an episode must not see its own group";
  Finishes(kAnna, first[1]);
  const auto second = Heard<AssignJob>(kAnna);
  ASSERT_EQ(second.size(), 2U);
  EXPECT_THAT(Shown(second[0]), ElementsAre(1.25));
}

TEST_F(ArchiveRuns, TasksRunInParallelAndRepeatTheirOrder) {
  Joins();
  Submit(Spec(3));
  std::vector<AssignJob> jobs = Heard<AssignJob>(kAnna);
  ASSERT_EQ(jobs.size(), 6U);
  for (size_t oldest = 0; oldest < 24; oldest += 2) {
    const TaskId task = TaskOf(jobs[oldest]).id;
    Finishes(kAnna, jobs[oldest]);
    Finishes(kAnna, jobs[oldest + 1]);
    const auto next = Heard<AssignJob>(kAnna);
    ASSERT_EQ(next.size(), 2U);
    EXPECT_EQ(TaskOf(next[0]).id, task);
    jobs.insert(jobs.end(), next.begin(), next.end());
  }
}

TEST_F(ArchiveRuns, ARestartKeepsTheArchiveAndTheOrderOfGroups) {
  Joins();
  Submit(Spec(1));
  for (const AssignJob& job : Heard<AssignJob>(kAnna)) Finishes(kAnna, job);
  const auto second = Heard<AssignJob>(kAnna);
  Restart();
  Joins({{second.at(0).job, second[0].fence}, {second.at(1).job, second[1].fence}});
  EXPECT_THAT(Heard<AssignJob>(kAnna), IsEmpty());
  EXPECT_THAT(Shown(second[1]), ElementsAre(1.25));
}

TEST_F(ArchiveRuns, OnlyTheHolderIsAnsweredAndNotInAFlood) {
  Joins();
  Registers(kBert);
  Submit(Spec(1));
  const JobId job = Heard<AssignJob>(kAnna).at(0).job;
  Says(kBert, AskArchive{job});
  Says(kAnna, AskArchive{JobId(99)});
  EXPECT_THAT(Done<ReadArchive>(), IsEmpty());
  for (int i = 0; i < 5; ++i) Says(kAnna, AskArchive{job});
  EXPECT_EQ(Done<ReadArchive>().size(), 1U);
  Pass(seconds(2));
  Says(kAnna, AskArchive{job});
  EXPECT_EQ(Done<ReadArchive>().size(), 1U) << "a reply may be lost";
}

TEST_F(ArchiveRuns, AContinuedRunStartsFromTheKernelsOfTheEarlierOne) {
  RunSpec spec = Spec(1);
  spec.policy = "trained_llm";
  LearnerJoins("lena");
  const RunId first = Submit(spec, "first");
  LearnerSays("lena", Weights(first, {1, 0}));
  Joins();
  Says(kAnna, WeightsInUse{first, {1, 0}});
  for (const AssignJob& job : Heard<AssignJob>(kAnna)) Finishes(kAnna, job, {1, 0});
  Ask(CancelRun{first});
  Heard<AssignJob>(kAnna);

  spec.policy_settings["start_run"] = std::to_string(first.value());
  spec.policy_settings["start_state"] = "all";
  const RunId second = Submit(spec, "second");
  WeightsAnnouncement weights = Weights(second, {1, 0});
  weights.next_group = 1;
  LearnerSays("lena", weights);
  Says(kAnna, WeightsInUse{second, {1, 0}});
  EXPECT_THAT(Shown(Heard<AssignJob>(kAnna).at(0)), ElementsAre(1.25));

  const ClientReply refused = Ask(DeleteRun{first});
  ASSERT_TRUE(std::holds_alternative<RequestFailed>(refused));
  EXPECT_THAT(std::get<RequestFailed>(refused).why,
              testing::HasSubstr("run 2 continues the archive"));
  Ask(CancelRun{second});
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(Ask(DeleteRun{first})));
  EXPECT_FALSE(std::holds_alternative<RequestFailed>(Ask(DeleteRun{second})));
  EXPECT_FALSE(std::holds_alternative<RequestFailed>(Ask(DeleteRun{first})));
}

TEST_F(ArchiveRuns, ValidationNeverSeesTheKernelsOfEarlierRounds) {
  RunSpec spec = WithValidation(Spec(1), 1);
  spec.policy = "trained_llm";
  LearnerJoins("lena");
  const RunId run = Submit(spec);
  int validated = 0;
  for (uint64_t step = 0; step < 2; ++step) {
    const PolicyVersion version{1, step};
    LearnerSays("lena", Weights(run, version));
    LearnerSays("lena", ValidateWeights{.run = run, .version = version});
    if (step == 0) Joins();
    Says(kAnna, WeightsInUse{run, version});
    for (const AssignJob& job : Heard<AssignJob>(kAnna)) {
      if (IsValidationGroup(std::get<EpisodeJob>(job.body).id.group)) {
        ++validated;
        EXPECT_THAT(Shown(job), IsEmpty());
      }
      Finishes(kAnna, job, version);
    }
  }
  EXPECT_EQ(validated, 4);
}

}  // namespace
}  // namespace warpsmith
