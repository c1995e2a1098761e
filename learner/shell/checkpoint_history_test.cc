#include "learner/shell/checkpoint_history.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "learner/shell/kept_checkpoints.h"
#include "learner/shell/model_export.h"
#include "learner/shell/restored_checkpoints.h"
#include "learner/shell/start_checkpoint.h"
#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

// A checkpoint has 100 bytes of weights and 200 of moments. Steps are validated every 2 and
// resumable every 4.
class CheckpointHistoryTest : public testing::Test {
 protected:
  [[nodiscard]] bool HasPins() const {
    return std::ranges::any_of(std::filesystem::directory_iterator(directory_.path() / "pins"),
                               [](const auto& entry) { return entry.is_directory(); });
  }

  static Status WriteShards(const std::filesystem::path& path, const PolicyVersion& version) {
    std::string sums;
    for (const auto& [name, size] :
         {std::pair("a.safetensors", 100), {"b.optimizer.safetensors", 200}}) {
      const std::string bytes = fmt::format("{:<{}}", ToString(version), size);
      RETURN_IF_ERROR(WriteFileAtomically(path / name, bytes, Sync::kNo));
      sums += fmt::format("{}  {}\n", Sha256Hex(bytes), name);
    }
    return WriteFileAtomically(path / kShardSums, sums, Sync::kNo);
  }

  void Commit(uint64_t step) {
    const PolicyVersion version{incarnation_, step};
    ASSERT_TRUE(folder_.Write({.run = run_,
                               .version = version,
                               .ancestors = ancestors_,
                               .position = FreshPosition(spec_)},
                              [&](const std::string& path) { return WriteShards(path, version); }));
    folder_.Prune(2);
  }

  void Train(uint64_t first, uint64_t last) {
    for (uint64_t step = first; step <= last; ++step) {
      Commit(step);
      ASSERT_TRUE(UpdateHistory(spec_, folder_, best_, free_bytes_));
    }
  }

  // Returns the steps, with a star after those that have only weights.
  std::string Listed() const {
    const KeptCheckpoints kept = ListKeptCheckpoints(directory_.path(), run_).value();
    std::string text;
    for (const KeptCheckpoint& one : kept.checkpoints)
      text += fmt::format("{}{}{}", text.empty() ? "" : " ", one.version.step,
                          one.resumable ? "" : "*");
    return text;
  }

  // Returns the version whose trainer wrote the weights that an export of this step reads.
  std::string Exported(uint64_t step) const {
    const auto weights = WeightsToExport(directory_.path(), {.run = run_, .step = step});
    if (!weights) return weights.error().message;
    const std::string bytes = ReadFile(weights->path / "a.safetensors").value();
    return bytes.substr(0, bytes.find(' '));
  }

  const RunId run_{1};
  RunSpec spec_{.policy = std::string(kTrainedLlm),
                .validation = ValidationSettings{.every_steps = 2},
                .checkpoints = {.every_steps = 4}};
  TempDirectory directory_ = *TempDirectory::Make("checkpoint-history-test");
  CheckpointFolder folder_ = *CheckpointFolder::Open(directory_.path() / "run-1");
  uint64_t incarnation_ = 1;
  std::vector<PolicyVersion> ancestors_;
  std::optional<uint64_t> best_;
  uint64_t free_bytes_ = 1'000'000;
};

TEST_F(CheckpointHistoryTest, KeepsValidatedWeightsWithoutTheirOptimizer) {
  Train(0, 11);
  EXPECT_EQ(Listed(), "0* 2* 4 6* 8 10 11");
  for (const uint64_t step : {0, 2, 4, 6, 8, 10, 11})
    EXPECT_EQ(Exported(step), fmt::format("1.{}", step));
  EXPECT_FALSE(
      std::filesystem::exists(folder_.path() / "weights/1.2.shards/b.optimizer.safetensors"));
  EXPECT_EQ(Exported(3),
            "there is no checkpoint at step 3 of run 1: it keeps the steps 0, 2, 4, 6, 8, 10, 11");
}

TEST_F(CheckpointHistoryTest, AnExportsWeightsOutlastLaterSteps) {
  RemoveAbandonedPins(directory_.path());
  for (uint64_t step = 0; step < 20; step += 5) {  // The history keeps only the even steps.
    Train(step, step);
    const auto newest = WeightsToExport(directory_.path(), {.run = run_});
    const auto named = WeightsToExport(directory_.path(), {.run = run_, .step = step});
    Train(step + 1, step + 4);
    RemoveAbandonedPins(directory_.path());
    for (const ExportWeights& weights : {newest.value(), named.value()})
      EXPECT_THAT(ReadFile(weights.path / "a.safetensors").value_or(""),
                  testing::StartsWith(fmt::format("1.{} ", step)));
  }
  EXPECT_FALSE(HasPins());
}

TEST_F(CheckpointHistoryTest, AnExportFindsWholeWeightsWhileTheLearnerPrunes) {
  RemoveAbandonedPins(directory_.path());
  Train(0, 0);
  const auto training = std::async(std::launch::async, [&] { Train(1, 60); });
  while (training.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    const auto weights = WeightsToExport(directory_.path(), {.run = run_});
    ASSERT_TRUE(weights) << weights.error().message;
    EXPECT_THAT(ReadFile(weights->path / "a.safetensors").value_or(""),
                testing::StartsWith(weights->path.stem().string() + " "));
  }
}

TEST_F(CheckpointHistoryTest, ASweepNeverTakesThePinOfAStartingExport) {
  RemoveAbandonedPins(directory_.path());
  Train(0, 0);
  const std::jthread sweeper([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) RemoveAbandonedPins(directory_.path());
  });
  for (int round = 0; round < 500; ++round) {
    const auto weights = WeightsToExport(directory_.path(), {.run = run_});
    ASSERT_TRUE(weights) << weights.error().message;
    ASSERT_TRUE(weights->pin) << round;
    ASSERT_TRUE(ReadFile(weights->path / "a.safetensors")) << round;
  }
}

TEST_F(CheckpointHistoryTest, AKilledExportLeavesNoLinks) {
  RemoveAbandonedPins(directory_.path());
  Train(0, 1);
  const auto export_and_die = [&] {
    const auto weights = WeightsToExport(directory_.path(), {.run = run_});
    std::_Exit(weights ? 0 : 1);
  };
  EXPECT_EXIT(export_and_die(), testing::ExitedWithCode(0), "");
  ASSERT_TRUE(HasPins());
  RemoveAbandonedPins(directory_.path());
  EXPECT_FALSE(HasPins());
}

TEST_F(CheckpointHistoryTest, ContinuesOnlyFromAResumableStepOfAnEndedRun) {
  Train(0, 7);
  const auto find = [&](uint64_t step, WeightsUse use) {
    return FindWeights(directory_.path(), {.run = run_, .step = step}, use);
  };
  EXPECT_EQ(find(2, WeightsUse::kWeightsOnly).error().code, ErrorCode::kUnavailable);
  ASSERT_TRUE(folder_.MarkFinished());
  EXPECT_TRUE(find(2, WeightsUse::kWeightsOnly));
  EXPECT_EQ(find(3, WeightsUse::kWeightsOnly).error().code, ErrorCode::kInvalidInput);
  EXPECT_TRUE(find(4, WeightsUse::kWithOptimizer));
  EXPECT_THAT(find(2, WeightsUse::kWithOptimizer).error().message,
              testing::EndsWith("continue from one of the steps 4, 6, 7"));
}

TEST_F(CheckpointHistoryTest, StaysWithinItsBudgetAndKeepsTheBest) {
  spec_.checkpoints.disk_bytes = 900;
  best_ = 2;
  for (uint64_t step = 0; step <= 25; ++step) {
    Train(step, step);
    uint64_t bytes = 0;
    for (const std::string& name : HistoryFoldersOfRun(run_)) {
      std::error_code absent;
      for (const auto& file :
           std::filesystem::recursive_directory_iterator(directory_.path() / name, absent))
        if (file.path().extension() == ".safetensors") bytes += file.file_size();
    }
    ASSERT_LE(bytes, 900U) << step;
  }
  const KeptCheckpoints kept = ListKeptCheckpoints(directory_.path(), run_).value();
  EXPECT_GE(kept.checkpoints.size(), 6U);
  for (const KeptCheckpoint& one : kept.checkpoints)
    EXPECT_EQ(Exported(one.version.step), ToString(one.version));
  EXPECT_EQ(Exported(2), "1.2");
}

TEST_F(CheckpointHistoryTest, DoesNotGrowOnAnAlmostFullDisk) {
  Train(0, 4);
  free_bytes_ = 899;
  Train(5, 7);
  EXPECT_EQ(Listed(), "0* 2* 4* 6 7");  // Step 4 has made room for step 6.
}

TEST_F(CheckpointHistoryTest, CompletesWhatACrashHasLeft) {
  Train(0, 3);
  Commit(4);
  ASSERT_TRUE(WriteShards(folder_.path() / "resumable/1.4.safetensors.tmp", {}));
  ASSERT_TRUE(WriteShards(folder_.path() / "weights/1.1.shards", {}));
  ASSERT_TRUE(UpdateHistory(spec_, folder_, best_, free_bytes_));
  incarnation_ = 2;
  ancestors_ = {{1, 4}};
  ASSERT_TRUE(folder_.Fork({2, 4}, ancestors_));
  Train(5, 7);
  EXPECT_EQ(Listed(), "0* 2* 4 6 7");
  EXPECT_EQ(Exported(4), "1.4");
  EXPECT_FALSE(std::filesystem::exists(folder_.path() / "weights/1.1.shards"));
}

TEST_F(CheckpointHistoryTest, AStepThatIsTrainedAgainReplacesTheAbandonedOne) {
  Train(0, 5);
  folder_.Prune(0);
  incarnation_ = 2;
  ancestors_ = {{1, 3}};
  Train(3, 7);
  EXPECT_EQ(Exported(2), "1.2");
  EXPECT_EQ(Exported(4), "2.4");
  EXPECT_THAT(DroppedVersions(folder_.path() / "resumable"),
              testing::ElementsAre(PolicyVersion{1, 4}));
}

TEST_F(CheckpointHistoryTest, ARestoreRemovesTheStepsAfterItsBackup) {
  Train(0, 9);
  const ClusterFacts facts{
      .last_learner = 100,
      .restored_below = 100,
      .runs = {{.run = run_, .recorded = {{1, 4}, {2, 4}}, .end_seq = 8, .live = true}}};
  ASSERT_TRUE(RollBackDirectory(directory_.path(), facts).value());
  EXPECT_EQ(Listed(), "0* 2* 4");
}

TEST_F(CheckpointHistoryTest, AnAnchorAtStepZeroSurvivesTheManifest) {
  spec_.policy_settings = {{"start_run", "7"}, {"start_checkpoint", "first"}};
  Commit(0);
  EXPECT_EQ(CheckpointFolder::ManifestOf(folder_.WeightsPath({1, 0}))->position->anchor,
            (CheckpointChoice{.run = RunId(7), .step = 0}));
}

TEST(CheckpointHistory, ALearnerKeepsItsStepsByDefaultAcrossRestarts) {
  LearnerStory story;
  story.spec.policy = kTrainedLlm;
  for (const int steps : {20, 1, 22}) {
    story.WorkersFinishGroups(2 * steps);
    ASSERT_TRUE(story.Passes(200));
    story.LearnerStarts();
  }
  const KeptCheckpoints kept = ListKeptCheckpoints(story.folder.path(), story.run).value();
  std::vector<uint64_t> steps;
  for (const KeptCheckpoint& one : kept.checkpoints) steps.push_back(one.version.step);
  EXPECT_THAT(steps, testing::ElementsAre(20, 40, 41, 42, 43));
  EXPECT_THAT(ReadFile(WeightsOfChoice(story.folder.path(), {.run = story.run, .step = 20}).value())
                  .value(),
              testing::EndsWith("39.1\n"));
}

}  // namespace
}  // namespace warpsmith
