#include "common/objects/cluster_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

TEST(ClusterNames, AnObjectNamesItsClusterDespiteASuffixAndAStrayFileNamesNone) {
  for (const char* suffix : {"", ".txt", " (1)", "\r", "-1.sqlite"})
    EXPECT_EQ(ClusterOfObject(std::string("0123456789ab") + suffix), "0123456789ab") << suffix;
  for (const char* name : {"", ".DS_Store", "._0123456789ab", "0123456789a", "0123456789abc"})
    EXPECT_EQ(ClusterOfObject(name), std::nullopt) << name;
}

TEST(ClusterNames, OnlyAnExactNameIsAScheduledBackup) {
  const std::string name =
      ScheduledBackupName("0123456789ab", std::chrono::system_clock::from_time_t(86'401));
  EXPECT_EQ(name, "0123456789ab-19700102T000001Z.sqlite");
  EXPECT_EQ(ScheduledBackupTimeMs(name), 86'401'000);
  for (const std::string& other : std::vector<std::string>{
           name + ".sha256", "old/" + name, "0123456789ab", "0123456789ab-before-upgrade.sqlite",
           "0123456789ab-19700102T000001Z (1).sqlite"})
    EXPECT_EQ(ScheduledBackupTimeMs(other), std::nullopt) << other;
}

TEST(ClusterNames, AnIdentityFileIsReadAsEditorsSaveItOrIsRejectedByName) {
  const TempDirectory folder = *TempDirectory::Make("identity");
  const std::filesystem::path file = folder.path() / "cluster.identity";
  const auto read = [&](const std::string& text) {
    EXPECT_TRUE(WriteFileAtomically(file, text, Sync::kNo));
    return ReadIdentityWords(file, "repair it");
  };
  EXPECT_EQ(ReadIdentityWords(file, "").error().code, ErrorCode::kNotFound);
  for (const char* text : {"ab 1", "ab 1\r\n", "\n ab\t1 \n\n", "\ufeffab 1\n"})
    EXPECT_EQ(read(text), (std::vector<std::string>{"ab", "1"})) << text;
  for (const std::string& text :
       std::vector<std::string>{"", "\r\n", "\"ab\"", std::string(13, '\0'),
                                std::string("\xff\xfez\0", 4), std::string(5000, 'a')}) {
    const auto words = read(text);
    ASSERT_FALSE(words) << text;
    EXPECT_EQ(words.error().code, ErrorCode::kCorrupt);
    EXPECT_THAT(words.error().message, testing::MatchesRegex(".*/cluster.identity .*: repair it"));
  }
}

}  // namespace
}  // namespace warpsmith
