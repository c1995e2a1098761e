// The memory limits of a worker's children, against testing/fake_child.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "evaluator/shell/ask_for_json.h"
#include "evaluator/shell/compiler_pool.h"
#include "evaluator/shell/memory_budget.h"
#include "evaluator/shell/recorder_pool.h"
#include "tests/support/proc.h"

namespace warpsmith {
namespace {

TEST(MemoryBudget, ALoanGrowsOnlyByWhatIsFreeAndReturnsItsBytes) {
  MemoryBudget budget(10);
  MemoryBudget::Loan second(budget);
  {
    MemoryBudget::Loan first(budget);
    first.WaitFor(7);
    EXPECT_TRUE(second.TryGrowTo(3));
    EXPECT_FALSE(second.TryGrowTo(4));
  }
  second.WaitFor(99);
  EXPECT_EQ(second.bytes(), 10U);
}

TEST(MemoryBudget, ASmallLoanDoesNotPassAWaitingOne) {
  MemoryBudget budget(10);
  std::optional<MemoryBudget::Loan> held(std::in_place, budget);
  held->WaitFor(5);
  std::atomic<bool> served = false;
  std::jthread large([&] {
    MemoryBudget::Loan loan(budget);
    loan.WaitFor(10);
    served = true;
  });
  EXPECT_TRUE(Soon([&] { return !MemoryBudget::Loan(budget).TryGrowTo(1); }));
  EXPECT_FALSE(served);
  held.reset();
  large.join();
  EXPECT_TRUE(served);
}

TEST(RecorderPool, OtherThreadsRunNoMoreRecordersThanThePoolHasThreads) {
  RecorderPool pool(2);
  std::atomic<int> running = 0;
  std::latch both(2);
  std::atomic<int> started = 0;
  std::vector<std::jthread> slots(6);
  for (std::jthread& slot : slots)
    slot = std::jthread([&] {
      pool.RunRecorder([&] {
        EXPECT_LE(++running, 2);
        if (++started <= 2) both.arrive_and_wait();
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        --running;
      });
    });
}

// The memory watch must take a sample within the two seconds in which a compiler holds its memory.
class TimedCompilerMemory : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_symlink(ProgramDirectory() / "worker_fake_child", options_.program);
  }

  // Compiles all texts at once in a new pool, and describes their outcomes.
  std::vector<std::string> CompileAtOnce(const std::vector<std::string>& texts) {
    std::vector<std::promise<CompileDone>> results(texts.size());
    const auto pool = *CompilerPool::Start(options_);
    for (size_t i = 0; i < texts.size(); ++i)
      pool->Submit({.text = texts[i], .architecture = "x86_64"},
                   [&results, i](CompileDone done) { results[i].set_value(std::move(done)); });
    std::vector<std::string> ends;
    for (auto& result : results) {
      const CompileDone done = result.get_future().get();
      const auto* outcome = std::get_if<Outcome>(&done.result);
      ends.push_back(outcome != nullptr ? Describe(*outcome) : "compiled");
    }
    return ends;
  }

  const TempDirectory folder_ = *TempDirectory::Make("compiler-memory");
  CompilerPool::Options options_{.compilers = 3,
                                 .program = folder_.path() / "compiler",
                                 .cache_directory = folder_.path() / "cache",
                                 .budget_bytes = 192 << 20,
                                 .share_bytes = 64 << 20};
};

TEST_F(TimedCompilerMemory, CompilersThatDoNotFitTogetherTakeTurns) {
  EXPECT_THAT(CompileAtOnce({"two processes take 70", "two processes take 71",
                             "two processes take 72", "good"}),
              testing::Each("compiled"));
}

TEST_F(TimedCompilerMemory, TheLimitCoversAllProcessesAndIsNotCachedForALargerWorker) {
  EXPECT_THAT(CompileAtOnce({"two processes take 150", "good"}),
              testing::ElementsAre(testing::AllOf(testing::StartsWith("resource_error"),
                                                  testing::HasSubstr("memory limit of 256 MiB")),
                                   "compiled"));
  options_.budget_bytes = 512 << 20;
  EXPECT_THAT(CompileAtOnce({"two processes take 150"}), testing::ElementsAre("compiled"));
}

// The script waits before each reply, so that the watch takes several samples.
SubprocessOptions PythonThatRunsEachLine() {
  return {.argv = {"/usr/bin/env", "python3", "-uc",
                   "import json, os, sys, time\n"
                   "for line in sys.stdin: exec(json.loads(line)); time.sleep(1); print('{}')"}};
}

TEST(LineProcessMemory, KillsAChildAboveItsLimitAndStartsAnother) {
  LineProcess child(PythonThatRunsEachLine());
  const auto large = AskForJson(child, "x = b'1' * (200 << 20); time.sleep(99)",
                                std::chrono::minutes(1), {}, 100 << 20);
  ASSERT_FALSE(large);
  EXPECT_EQ(large.error().message, "it exceeded its memory limit of 100 MiB");
  EXPECT_TRUE(AskForJson(child, "pass", std::chrono::minutes(1), {}, 100 << 20));
}

TEST(LineProcessMemory, CountsThePagesThatForkedProcessesShareOnce) {
  LineProcess child(PythonThatRunsEachLine());
  EXPECT_TRUE(AskForJson(child,
                         "x = b'1' * (60 << 20); [os.fork() or time.sleep(99) for _ in range(4)]",
                         std::chrono::minutes(1), {}, 150 << 20));
}

}  // namespace
}  // namespace warpsmith
