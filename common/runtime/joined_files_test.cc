#include "common/runtime/joined_files.h"

#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

class Joined : public testing::Test {
 protected:
  void Make(const std::vector<WeightsFile>& files, const std::string& bytes) {
    const auto made = JoinedFiles::Create(path_, files, bytes.size());
    ASSERT_TRUE(made) << made.error().message;
    ASSERT_TRUE(made->Write(0, bytes));
    const auto opened = JoinedFiles::Open(path_);
    EXPECT_EQ(opened->files(), files);
    EXPECT_EQ(*opened->Read(0, 100), bytes);
  }

  TempDirectory folder_ = *TempDirectory::Make("joined-test");
  const std::filesystem::path path_ = folder_.path() / "weights";
};

TEST_F(Joined, AStrangersFilesAreRefusedBeforeAnythingIsMade) {
  std::vector<WeightsFile> many = {{"0", 2}};
  while (many.size() <= kMostJoinedFiles) many.push_back({std::to_string(10'000 + many.size()), 0});
  const std::vector<std::vector<WeightsFile>> lies = {{{"../a", 2}},
                                                      {{"/a", 2}},
                                                      {{"a/b", 2}},
                                                      {{"..", 2}},
                                                      {{"", 2}},
                                                      {{std::string("a\0b", 3), 2}},
                                                      {{std::string(200, 'a'), 2}},
                                                      {{"a", 1}, {"a", 1}},
                                                      {{"b", 1}, {"a", 1}},
                                                      {{"a", 1}},
                                                      {{"a", 3}},
                                                      {{"a", UINT64_MAX}, {"b", 3}},
                                                      many};
  for (const auto& files : lies) {
    const auto made = JoinedFiles::Create(path_, files, 2);
    ASSERT_FALSE(made) << files[0].name;
    EXPECT_EQ(made.error().code, ErrorCode::kCorrupt);
  }
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
}

TEST_F(Joined, WhatIsSharedIsWhatIsReadAndOutlivesItsFiles) {
  Make({{"a", 3}, {"b", 0}, {"c", 4}}, "1234567");
  SharedBytes kept;
  {
    const auto opened = JoinedFiles::Open(path_);
    for (uint64_t offset = 0; offset < 9; ++offset)
      for (uint64_t bytes = 0; bytes < 9; ++bytes)
        EXPECT_EQ(opened->Share(offset, bytes)->view, *opened->Read(offset, bytes));
    kept = *opened->Share(4, 2);
    std::filesystem::resize_file(path_ / "a", 0);
    EXPECT_FALSE(opened->Share(0, 2));
  }
  std::filesystem::remove_all(path_);
  EXPECT_EQ(kept.view, "56");
}

TEST_F(Joined, AFileThatWasCutIsAnErrorAndOneThatWasRemovedIsNone) {
  EXPECT_EQ(JoinedFiles::Open(path_).error().code, ErrorCode::kNotFound);
  Make({{"a", 2}, {"b", 0}, {"c", 1}, {"d", 3}}, "012345");
  const auto opened = JoinedFiles::Open(path_);
  std::filesystem::resize_file(path_ / "d", 2);
  std::filesystem::remove_all(path_);
  EXPECT_EQ(*opened->Read(1, 4), "1234");
  EXPECT_FALSE(opened->Read(1, 5));
  EXPECT_EQ(*opened->Read(UINT64_MAX, UINT64_MAX), "");
}

TEST_F(Joined, WhatIsThereIsWrittenOverUnlessItHasASecondName) {
  Make({}, "one file");
  Make({{"a", 2}, {"b", 2}, {"c", 2}}, "aabbcc");
  const auto a = JoinedFiles::Open(path_ / "a");
  std::filesystem::create_hard_link(path_ / "b", folder_.path() / "second");
  Make({{"a", 2}, {"b", 1}}, "xxy");
  EXPECT_EQ(*a->Read(0, 2), "xx");
  EXPECT_EQ(*ReadFile(folder_.path() / "second"), "bb");
  Make({}, "one again");
}

TEST_F(Joined, WhatNfsLeavesOfRemovedFilesIsNoPart) {
  Make({{"a", 2}}, "aa");
  ASSERT_TRUE(WriteFileAtomically(path_ / ".nfs0001", "old"));
  EXPECT_EQ(JoinedFiles::Open(path_)->files(), (std::vector<WeightsFile>{{"a", 2}}));
}

}  // namespace
}  // namespace warpsmith
