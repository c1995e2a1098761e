#include "tools/warpsmith/cluster/socket_folder.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(SocketFolderTest, ComesBackClosedToOtherUsers) {
  const SocketFolder folder = SocketFolder::Make("socket-folder").value();
  std::filesystem::remove(folder.path());
  ASSERT_TRUE(folder.Restore());
  EXPECT_EQ(std::filesystem::status(folder.path()).permissions(),
            std::filesystem::perms::owner_all);
  EXPECT_TRUE(folder.Restore());
}

TEST(SocketFolderTest, RejectsALinkInItsPlace) {
  const SocketFolder folder = SocketFolder::Make("socket-folder").value();
  const TempDirectory other = TempDirectory::Make("other").value();
  std::filesystem::remove(folder.path());
  std::filesystem::create_directory_symlink(other.path(), folder.path());
  EXPECT_FALSE(folder.Restore());
}

}  // namespace
}  // namespace warpsmith
