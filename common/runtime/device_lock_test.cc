#include "common/runtime/device_lock.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>

#include <cstdlib>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

class DeviceLockTest : public ::testing::Test {
 protected:
  void SetUp() override { ::setenv(kDeviceLocksVariable, folder_.path().c_str(), 1); }
  void TearDown() override { ::unsetenv(kDeviceLocksVariable); }

  // Returns an empty descriptor if the file is locked against `mode`.
  UniqueFd TryLock(const char* name, int mode) {
    UniqueFd file(::open((folder_.path() / name).c_str(), O_RDONLY | O_CREAT, 0600));
    return ::flock(file.get(), mode | LOCK_NB) == 0 ? std::move(file) : UniqueFd();
  }

  TempDirectory folder_ = std::move(*TempDirectory::Make("device-locks"));
};

TEST_F(DeviceLockTest, ReportsAFolderThatDoesNotExist) {
  ::setenv(kDeviceLocksVariable, (folder_.path() / "missing").c_str(), 1);
  EXPECT_EQ(LockDevice(DeviceLockStem("GPU-1", ""), [] { return true; }).error().code,
            ErrorCode::kInternal);
}

TEST_F(DeviceLockTest, ExcludesOthersFromItsOwnDeviceOnly) {
  const auto never = [] { return false; };
  const auto held = LockDevice(DeviceLockStem("GPU-1", ""), never);
  ASSERT_TRUE(held);
  EXPECT_LT(TryLock("GPU-1.lock", LOCK_SH).get(), 0);
  EXPECT_EQ(LockDevice(DeviceLockStem("GPU-1", ""), never).error().code, ErrorCode::kUnavailable);
  EXPECT_TRUE(LockDevice(DeviceLockStem("GPU-2", ""), never));
}

TEST_F(DeviceLockTest, KeepsNewSharedHoldersOutWhileItWaits) {
  UniqueFd trainer = TryLock("GPU-1.lock", LOCK_SH);
  int waits = 0;
  EXPECT_TRUE(LockDevice(DeviceLockStem("GPU-1", ""), [&] {
    EXPECT_LT(TryLock("GPU-1.gate", LOCK_EX).get(), 0);
    trainer = UniqueFd();
    return ++waits == 1;
  }));
  EXPECT_EQ(waits, 1);
  EXPECT_GE(TryLock("GPU-1.gate", LOCK_EX).get(), 0);
}

}  // namespace
}  // namespace warpsmith
