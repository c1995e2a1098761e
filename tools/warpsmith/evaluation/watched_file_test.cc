#include "tools/warpsmith/evaluation/watched_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

TEST(WatchedFile, IsTakenOnceForEachTimeThatItIsSavedWhole) {
  const auto folder = TempDirectory::Make("watched");
  const std::string path = folder->path() / "k.cu";
  const auto save = [&](const char* text) { std::ofstream(path) << text; };
  WatchedFile file(path);
  EXPECT_FALSE(file.Take()) << "not there yet";
  save("one");
  EXPECT_FALSE(file.Take()) << "it may go on";
  EXPECT_EQ(file.Take(), "one");
  EXPECT_FALSE(file.Take());
  save("one and ");
  EXPECT_FALSE(file.Take());
  save("one and a half");
  EXPECT_FALSE(file.Take()) << "it did go on";
  save("");  // as editors do before they write
  EXPECT_FALSE(file.Take());
  save("one and a half");
  EXPECT_EQ(file.Take(), "one and a half");
  std::filesystem::remove(path);
  EXPECT_FALSE(file.Take());
  save("one and a half");
  EXPECT_FALSE(file.Take());
  EXPECT_FALSE(file.Take()) << "saved again as it was";
}

}  // namespace
}  // namespace warpsmith
