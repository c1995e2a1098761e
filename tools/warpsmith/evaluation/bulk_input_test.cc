#include "tools/warpsmith/evaluation/bulk_input.h"

#include <gmock/gmock.h>

#include <map>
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

TEST(BulkInput, OrdersNumbersByValueOnlyOnRequest) {
  const TempDirectory folder = *TempDirectory::Make("bulk_test");
  for (const std::string number : {"0", "2", "10"})
    ASSERT_TRUE(WriteFileAtomically(folder.path() / ("sample_" + number + "_k.cu"), number));
  const auto read = [](BulkInput all) {
    std::string order;
    while (const auto item = all.Next()) order += item->candidate + " ";
    return order;
  };
  std::istringstream none;
  EXPECT_EQ(read(BulkInput({folder.path()}, none)), "0 10 2 ");
  EXPECT_EQ(read(BulkInput({folder.path()}, none, BulkOrder::kNumbersByValue)), "0 2 10 ");
}

TEST(AnswerNames, AFileNameFindsItsImportedTaskUnlessItIsAmbiguous) {
  const std::string cut(60, 'a');
  std::map<std::string, int> tasks{{cut, 1}, {"kb/1_Square_x", 2}, {"relu", 3}};
  const auto find = [&](const std::vector<std::string>& names) {
    const auto found = FindByAnswerName(tasks, names);
    return found == tasks.end() ? 0 : found->second;
  };
  EXPECT_EQ(find({cut + "bc"}), 1);
  EXPECT_EQ(find({"kb/1_Square (x)_"}), 2);
  EXPECT_EQ(find({cut + "bc", "relu"}), 3);
  EXPECT_EQ(find({"", "_", "relu2"}), 0);
  tasks[cut + "_"] = 4;
  EXPECT_EQ(find({cut + "bc"}), 0);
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
