#include "tools/warpsmith/evaluation/bulk_input.h"

#include <gmock/gmock.h>

#include <sstream>

#include "common/runtime/files.h"
#include "tools/warpsmith/evaluation/answer_names.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;

TEST(BulkInput, ReadsLinesKernelsAndFoldersInOrder) {
  const TempDirectory folder = *TempDirectory::Make("bulk_test");
  const auto write = [&](const char* name, const std::string& text) {
    ASSERT_TRUE(WriteFileAtomically(folder.path() / name, text));
  };
  write("kernels/b.cu", "of b");
  write("kernels/a/2.cu", "second of a");
  write("kernels/a/1.cu", "first of a");
  write("kernels/notes.txt", "no kernel");
  std::istringstream input(R"({"task": "c", "candidate": "of c"})"
                           "\n\n{\"task\": 3}\n");
  BulkInput all({"-", folder.path() / "kernels", folder.path() / "gone.jsonl"}, input);
  std::vector<std::string> read;
  while (const auto item = all.Next()) {
    EXPECT_EQ(item->index, read.size());
    read.push_back(item->problem.empty() ? item->candidate : "?" + item->source);
  }
  EXPECT_THAT(read, ElementsAre("of c", "?standard input:3", "first of a", "second of a", "of b",
                                "?" + (folder.path() / "gone.jsonl").string()));
}

std::vector<BulkItem> ReadAll(const std::string& path, const std::string& lines = "") {
  std::istringstream input(lines);
  BulkInput all({path}, input);
  std::vector<BulkItem> items;
  while (auto item = all.Next()) items.push_back(std::move(*item));
  return items;
}

TEST(BulkInput, ReadsTheRunsFolderOfKernelBench) {
  const TempDirectory folder = *TempDirectory::Make("bulk_test");
  for (const char* name : {"level_1_problem_19_sample_0_kernel.py", "eval_results.json",
                           "level_1_problem_19_sample_0_prompt.txt", "plot.py"})
    ASSERT_TRUE(WriteFileAtomically(folder.path() / name, ""));
  const auto items = ReadAll(folder.path());
  ASSERT_EQ(items.size(), 2U);
  EXPECT_THAT(items[0].tasks, ElementsAre("level_1_problem_19", "problem_19"));
  EXPECT_FALSE(items[0].may_be_script);
  EXPECT_TRUE(items[1].may_be_script);
}

TEST(BulkInput, ExtractsTheCandidateFromAReply) {
  const auto items = ReadAll(
      "-",
      "\xEF\xBB\xBF"
      R"({"level": 2, "problem_id": 7, "reply": "So:\n```python\nclass ModelNew: pass\n```"})");
  ASSERT_EQ(items.size(), 1U);
  EXPECT_EQ(items[0].tasks.at(0), "level_2_problem_7");
  EXPECT_THAT(items[0].candidate, testing::StartsWith("class ModelNew"));
}

TEST(AnswerNames, IncludeThePlaceInKernelBench) {
  const auto names = [](const char* id, const std::vector<std::string>& tags) {
    return AnswerNames(TaskId(id), tags);
  };
  EXPECT_THAT(names("kb/19_ReLU", {"kernelbench", "level1"}),
              ElementsAre("kb/19_ReLU", "19_ReLU", "kb-19_ReLU", "level_1_problem_19"));
  EXPECT_EQ(names("kb/level2-7_Conv", {"level2"}).back(), "level_2_problem_7");
  EXPECT_EQ(names("level3/1_MLP", {}).back(), "level_3_problem_1");
  EXPECT_EQ(names("mine/19_ReLU", {}).back(), "problem_19");
  EXPECT_EQ(names("mine/3d_conv", {"level1"}).size(), 3U);
}

}  // namespace
}  // namespace warpsmith
