#include "common/objects/resumable_folder.h"

#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

TEST(ResumableFolder, IsFoundAgainOnlyForItsPurposeAndWhileUnusedAndPrivate) {
  const TempDirectory unique = *TempDirectory::Make("purpose");
  const std::string purpose = unique.path();
  const auto open_and_discard = [](const std::string& other_purpose) {
    const ResumableFolder folder = *ResumableFolder::Open(other_purpose);
    folder.Discard();
    return folder.path();
  };
  std::filesystem::path first;
  {
    const ResumableFolder in_use = *ResumableFolder::Open(purpose);
    first = in_use.path();
    EXPECT_NE(open_and_discard(purpose), first);
  }
  EXPECT_NE(open_and_discard(purpose + " 2"), first);
  std::filesystem::permissions(first, std::filesystem::perms::all);
  EXPECT_NE(open_and_discard(purpose), first);
  std::filesystem::permissions(first, std::filesystem::perms::owner_all);
  EXPECT_EQ(open_and_discard(purpose), first);
  EXPECT_FALSE(std::filesystem::exists(first));
}

}  // namespace
}  // namespace warpsmith
