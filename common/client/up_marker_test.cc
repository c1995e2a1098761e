#include "common/client/up_marker.h"

#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

TEST(UpMarker, CountsOnlyWhileItsProcessIsAlive) {
  const auto directory = TempDirectory::Make("warpsmith-up-marker");
  ASSERT_TRUE(directory);
  EXPECT_FALSE(UpIsRunning(directory->path()));
  ASSERT_TRUE(MarkUpRunning(directory->path()));
  EXPECT_TRUE(UpIsRunning(directory->path()));
  UnmarkUpRunning(directory->path());
  EXPECT_FALSE(UpIsRunning(directory->path()));
  for (const char* stale : {"2147483647", "0", "-1", "garbage"}) {
    ASSERT_TRUE(WriteFileAtomically(directory->path() / "up.pid", stale));
    EXPECT_FALSE(UpIsRunning(directory->path())) << stale;
  }
}

}  // namespace
}  // namespace warpsmith
