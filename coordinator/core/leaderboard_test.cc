#include "coordinator/core/leaderboard.h"

#include <gmock/gmock.h>

#include "coordinator/core/testing.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

const Task kTask = SmallSuite().tasks[0];

Evaluation Confirmation(Outcome outcome) {
  return {.outcome = std::move(outcome),
          .device = {.name = "a CPU", .toolkit = "g++ 12"},
          .depth = Depth::kConfirm};
}
std::optional<Board> BoardWith(const Evaluation& evaluation, uint64_t seed = 0) {
  return BoardOf(kTask, {.candidates = {"other", "text"}, .seed = seed}, 1, evaluation);
}

TEST(Leaderboard, ASolutionThatWasTimedAtOtherSizesIsNotRanked) {
  Task task = kTask;
  task.problem.emplace();
  task.cuda_cases = {{CaseRole::kTrain, {{"n", 8192}}}};
  Correct correct = MeasuredOn(task, 2);
  EXPECT_TRUE(BoardOf(task, {.candidates = {"text"}}, 0, Confirmation(correct)));
  correct.measurements.at(0).timed_case.dims["n"] = 2048;
  EXPECT_FALSE(BoardOf(task, {.candidates = {"text"}}, 0, Confirmation(correct)));
}

// So much faster, give or take 0.01.
RankedKernel Kernel(const std::string& text, double speedup) {
  return {.speedup = speedup,
          .speedup_low = speedup - 0.01,
          .speedup_high = speedup + 0.01,
          .candidate = text};
}
const RankedKernel kFailed{.candidate = "a"};

// Text and rank, the fastest first; a star stands at records.
std::vector<std::string> Ranked(std::vector<RankedKernel> in_order) {
  Board board{.kernels = std::move(in_order)};
  Rank(board, false);
  std::vector<std::string> ranked;
  for (const RankedKernel& s : board.kernels)
    ranked.push_back(s.candidate + std::to_string(s.rank) + (s.record ? "*" : ""));
  return ranked;
}

TEST(Leaderboard, OnlyAConfirmationWithASecretSeedCounts) {
  const Outcome fast = MeasuredOn(kTask, 1.5);
  const auto board = BoardWith(Confirmation(fast));
  ASSERT_TRUE(board);
  EXPECT_EQ(board->device, "a CPU");
  EXPECT_EQ(board->toolkit, "g++ 12");
  EXPECT_EQ(board->kernels.at(0).candidate, "text");
  EXPECT_DOUBLE_EQ(board->kernels.at(0).speedup, 1.5);
  EXPECT_DOUBLE_EQ(board->kernels.at(0).speedup_low, 1.5);

  Evaluation shallow = Confirmation(fast);
  shallow.depth = Depth::kMeasure;
  EXPECT_FALSE(BoardWith(shallow));
  EXPECT_FALSE(BoardWith(Confirmation(fast), 7)) << "its author may know what is drawn";
  EXPECT_FALSE(BoardWith(Confirmation(Correct{}))) << "nothing was timed";
  EXPECT_FALSE(BoardWith(Confirmation(Infrastructure{}))) << "that says nothing of the kernel";
  EXPECT_EQ(BoardWith(Confirmation(WrongOutput{}), 7)->kernels.at(0).speedup, 0);
}

TEST(Leaderboard, AnotherDefinitionDeviceOrToolkitIsAnotherBoard) {
  const Board board{.task = kTask, .kind = DeviceKind::kHost, .device = "a CPU", .toolkit = "12"};
  const auto key_with = [&](auto change) {
    Board other = board;
    change(other);
    return KeyOf(other);
  };
  const Board key = KeyOf(board);
  EXPECT_NE(key_with([](Board& b) { b.task.reference = "another"; }), key);
  EXPECT_NE(key_with([](Board& b) { b.task.host_cases[0].dims["n"] = 65; }), key);
  EXPECT_NE(key_with([](Board& b) { b.device = "another"; }), key);
  EXPECT_NE(key_with([](Board& b) { b.toolkit = "13"; }), key);
  EXPECT_EQ(key_with([](Board& b) { b.task.description = "better words"; }), key);
  EXPECT_EQ(key_with([](Board& b) { b.task.cuda_cases.clear(); }), key) << "those of other devices";
  EXPECT_EQ(key_with([](Board& b) { b.kernels = {kFailed}; }), key);
}

TEST(Leaderboard, KernelsWhoseIntervalsOverlapShareARankAndTakeNoRecord) {
  EXPECT_THAT(Ranked({Kernel("a", 1.5), Kernel("b", 1.515), Kernel("c", 1.2), Kernel("d", 1.53)}),
              ElementsAre("d1*", "b1", "a3*", "c4"));
}

TEST(Leaderboard, ATextKeepsItsFirstFigureAndGoesWhenItFailsLater) {
  const RankedKernel a = Kernel("a", 1.5), b = Kernel("b", 1.2);
  EXPECT_THAT(LeavingBoard({a, b, Kernel("a", 1.9)}), ElementsAre(2));
  EXPECT_THAT(LeavingBoard({b, a, b, kFailed}), ElementsAre(1, 3));
  EXPECT_THAT(LeavingBoard({b, Kernel("a", 5000), a}), ElementsAre(1)) << "it was too good";
  EXPECT_THAT(LeavingBoard({b, kFailed}), ElementsAre(1));
  EXPECT_THAT(LeavingBoard({b, a}), IsEmpty());
}

TEST(Leaderboard, RecordsStayAndTheTenFastestOfTheOthers) {
  std::vector<RankedKernel> board{Kernel("first", 1), Kernel("second", 2), Kernel("third", 3)};
  for (int i = 0; i < 10; ++i) board.push_back(Kernel(std::to_string(i), 1.5 + 0.1 * i));
  EXPECT_THAT(LeavingBoard(board), IsEmpty());
  board.push_back(Kernel("one more", 1.8));
  EXPECT_THAT(LeavingBoard(board), ElementsAre(3));
  board.back() = Kernel("slow", 1.1);
  EXPECT_THAT(LeavingBoard(board), ElementsAre(13));
  board.back() = Kernel("fourth", 4);
  EXPECT_THAT(LeavingBoard(board), IsEmpty());
}

TEST(Leaderboard, ABriefOneHasNoTextsAndNoSingleBlocks) {
  RankedKernel kernel = Kernel("a", 1.5);
  Correct correct = MeasuredOn(kTask, 1.5);
  correct.measurements[0].candidate_block_us = {1, 2};
  kernel.evaluation = Confirmation(correct);
  for (const bool brief : {false, true}) {
    Board board{.kernels = {kernel}};
    Rank(board, brief);
    const RankedKernel& told = board.kernels[0];
    EXPECT_EQ(told.candidate.empty(), brief);
    const auto& measured = std::get<Correct>(told.evaluation.outcome).measurements[0];
    EXPECT_EQ(measured.candidate_block_us.empty(), brief);
    EXPECT_EQ(measured.candidate_us, correct.measurements[0].candidate_us);
  }
}

}  // namespace
}  // namespace warpsmith
