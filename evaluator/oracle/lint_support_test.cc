// Tests the parts of the suite lint that need no libtorch.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>

#include "common/runtime/files.h"
#include "evaluator/oracle/forked_pool.h"
#include "evaluator/oracle/lint_cache.h"
#include "evaluator/oracle/lint_progress.h"

namespace warpsmith {
namespace {

using std::chrono::seconds;

std::map<size_t, ItemResult> ResultsOfForked(ForkedWork work, int expected_status = 0) {
  std::map<size_t, ItemResult> results;
  work.ended = [&](const ItemResult& result) {
    EXPECT_TRUE(results.emplace(result.item, result).second);
  };
  EXPECT_EQ(RunForked(work).value(), expected_status);
  return results;
}

TEST(ForkedPool, RunsItemsConcurrently) {
  void* shared = ::mmap(nullptr, sizeof(std::atomic<int>), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(shared, MAP_FAILED);
  auto* started = new (shared) std::atomic<int>(0);
  // No item returns before three have started.
  const auto run = [&](size_t item, const BeginStep&) {
    for (++*started; *started < 3;) ::usleep(1000);
    return static_cast<int>(item);
  };
  const auto results =
      ResultsOfForked({.items = 50, .processes = 3, .step_limit = seconds(60), .run = run});
  ASSERT_EQ(results.size(), 50U);
  for (const auto& [item, result] : results) {
    EXPECT_EQ(result.end, ItemResult::End::kReturned);
    EXPECT_EQ(result.value, static_cast<int>(item));
  }
  EXPECT_EQ(*started, 50);
  ::munmap(shared, sizeof(std::atomic<int>));
}

TEST(TimedForkedPool, ContinuesAfterACrashAndATimeout) {
  const auto run = [](size_t item, const BeginStep& begin_step) {
    begin_step(item + 10);
    if (item == 0) (void)::raise(SIGTERM);
    if (item == 1) ::pause();
    return 7;
  };
  const auto results = ResultsOfForked({.items = 3, .step_limit = seconds(2), .run = run});
  EXPECT_EQ(results.at(0).end, ItemResult::End::kCrashed);
  EXPECT_EQ(results.at(0).value, SIGTERM);
  EXPECT_EQ(results.at(1).end, ItemResult::End::kTimedOut);
  EXPECT_EQ(results.at(1).step, 11U);
  EXPECT_EQ(results.at(2).value, 7);
}

TEST(ForkedPool, StopsWhenAChildExitsWithAnError) {
  const auto run = [](size_t item, const BeginStep&) {
    if (item == 2) ::_exit(3);
    return 0;
  };
  EXPECT_EQ(ResultsOfForked({.items = 9, .step_limit = seconds(60), .run = run}, 3).size(), 2U);
}

TEST(LintCache, KeepsKeysAcrossProcessesAndIgnoresDamagedLines) {
  const TempDirectory folder = TempDirectory::Make("lint-cache").value();
  const auto file = folder.path() / "lint" / "a.passed";
  LintCache(file).Add("one");
  std::ofstream(file, std::ios::app) << "tw\n";
  LintCache(file).Add("three");
  const LintCache cache(file);
  EXPECT_TRUE(cache.Contains("one") && cache.Contains("three"));
  EXPECT_FALSE(cache.Contains("two"));
  LintCache(file / "below a file").Add("one");
  EXPECT_FALSE(LintCache(file / "below a file").Contains("one"));
}

TEST(LintCache, KeepsAFewFilesOfOtherBuilds) {
  const TempDirectory folder = TempDirectory::Make("lint-cache").value();
  for (int build = 0; build < 20; ++build)
    LintCache(folder.path() / (std::to_string(build) + ".passed")).Add("one");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder.path()), {}), 8);
}

TEST(LintCache, SeparatesTasksDevicesAndBuilds) {
  const Task task{.id = TaskId("s/t"), .reference = "a"};
  Task edited = task;
  edited.reference = "b";
  EXPECT_NE(LintKey(task, DeviceKind::kHost), LintKey(edited, DeviceKind::kHost));
  EXPECT_NE(LintKey(task, DeviceKind::kHost), LintKey(task, DeviceKind::kCuda));
  const TempDirectory folder = TempDirectory::Make("lint-cache").value();
  ::setenv("XDG_CACHE_HOME", folder.path().c_str(), 1);
  const auto oracle = folder.path() / "oracle";
  std::ofstream(oracle) << "one build";
  const auto first = LintCacheFile(oracle);
  EXPECT_EQ(first.parent_path(), folder.path() / "warpsmith" / "lint");
  EXPECT_EQ(LintCacheFile(oracle), first);
  std::ofstream(oracle) << "another build";
  EXPECT_NE(LintCacheFile(oracle), first);
}

TEST(LintProgress, IsSilentAtFirstAndThenPrintsALineEveryTenSeconds) {
  std::ostringstream out;
  LintProgress progress(out, false, 20, TimePoint{});
  for (int done = 1; done <= 20; ++done) progress.Update(done, TimePoint{} + seconds(done));
  EXPECT_EQ(out.str(),
            "linted 2 of 20 tasks, about 18 s left\nlinted 12 of 20 tasks, about 8 s left\n");
}

TEST(LintProgress, ErasesItsLineOnATerminal) {
  std::ostringstream out;
  LintProgress progress(out, true, 2, TimePoint{});
  progress.Update(1, TimePoint{} + seconds(3));
  progress.StopRedrawing();
  EXPECT_EQ(out.str(), "\r\x1b[Klinted 1 of 2 tasks, about 3 s left\r\x1b[K");
}

}  // namespace
}  // namespace warpsmith
