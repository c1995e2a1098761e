#include "tools/warpsmith/evaluation/bulk_input.h"

#include <gmock/gmock.h>

#include <sstream>

#include "common/runtime/files.h"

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

}  // namespace
}  // namespace warpsmith
