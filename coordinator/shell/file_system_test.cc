#include "coordinator/shell/file_system.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"
#include "coordinator/shell/sqlite.h"

namespace warpsmith {
namespace {

// The format is that of proc_pid_mountinfo(5).
constexpr std::string_view kMountinfo = R"(25 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
40 25 0:4 / /home rw shared:7 master:2 - nfs4 files:/home rw,vers=4.2,hard,local_lock=none
41 25 0:41 / /data\040set rw - nfs files:/data rw,vers=3,hard,nolock,local_lock=all
42 25 0:42 / /scratch rw - lustre 10.0.0.1@tcp:/scratch rw,flock,lazystatfs
43 25 0:43 / /work rw - lustre 10.0.0.1@tcp:/work rw,localflock
44 25 0:44 / /remote rw - fuse.sshfs files:/ rw,user_id=0
45 25 0:45 / /cut rw
)";

TEST(FileSystem, ClassifiesMountsByTypeAndLockOptions) {
  using enum FileSystem::Kind;
  const TempDirectory root = TempDirectory::Make("warpsmith-mounts").value();
  ASSERT_TRUE(WriteFileAtomically(root.path() / "proc/self/mountinfo", kMountinfo));
  for (const auto& [device, kind] :
       {std::pair("254:0", kLocal), std::pair("0:4", kNetwork),
        std::pair("0:41", kNetworkWithoutLocks), std::pair("0:42", kNetwork),
        std::pair("0:43", kNetworkWithoutLocks), std::pair("0:44", kNetworkWithoutLocks),
        std::pair("0:45", kLocal), std::pair("9:9", kLocal)})
    EXPECT_EQ(FindFileSystem(device, root.path()).kind, kind) << device;
  EXPECT_EQ(FindFileSystem("0:41", root.path()).description, "nfs with nolock");
  EXPECT_EQ(FileSystemOf("/proc").description, "proc");
}

// Returns whether another process can read the table `t`.
bool OtherProcessReads(const std::string& path) {
  auto reader = Subprocess::Start(
      {.argv = {"/usr/bin/env", "python3", "-c",
                "import sqlite3, sys; sqlite3.connect(sys.argv[1], 0).execute('SELECT * FROM t')",
                path},
       .stderr_path = "/dev/null"});
  const auto exit = reader.value().Wait(std::chrono::minutes(1));
  return exit.has_value() && exit->status == 0;
}

TEST(FileSystem, AnExclusiveStoreSharesNoMemoryAndExcludesOtherProcesses) {
  const TempDirectory folder = *TempDirectory::Make("exclusive");
  const std::string path = folder.path() / "store.sqlite";
  {
    const auto writer = *SqliteDatabase::Open(path, false, SqliteDatabase::Sharing::kThisProcess);
    ASSERT_TRUE(writer->Execute("PRAGMA journal_mode = WAL; CREATE TABLE t (x)"));
    {
      const auto reader = *SqliteDatabase::Open(path, true, SqliteDatabase::Sharing::kThisProcess);
      ASSERT_TRUE(reader->Execute("BEGIN; SELECT * FROM t"));
      ASSERT_TRUE(writer->Execute("INSERT INTO t VALUES (1)")) << "a reader blocks no writer";
      ASSERT_TRUE(reader->Execute("COMMIT"));
    }
    EXPECT_FALSE(std::filesystem::exists(path + "-shm"));
    EXPECT_FALSE(OtherProcessReads(path)) << "closing the reader must not release the lock";
  }
  EXPECT_TRUE(OtherProcessReads(path));
}

}  // namespace
}  // namespace warpsmith
