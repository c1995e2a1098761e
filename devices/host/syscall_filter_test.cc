// What a process under a candidate's filters can do, each tried in a child of its own.
#include "devices/host/syscall_filter.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "devices/host/runtime/protocol.h"

namespace warpsmith {
namespace {

constexpr int kKilled = -SIGSYS;

// The errno of the call under the filter, 0 where it worked, or minus the signal that it met.
template <typename... Arguments>
int Under(const std::vector<sock_filter>& filter, long call, Arguments... arguments) {
  const pid_t pid = fork();
  if (pid == 0) {
    const sock_fprog program{static_cast<unsigned short>(filter.size()),
                             const_cast<sock_filter*>(filter.data())};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0)
      _exit(255);
    _exit(syscall(call, arguments...) < 0 ? errno : 0);
  }
  int status = 0;
  waitpid(pid, &status, 0);
  return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

class SyscallFilter : public testing::Test {
 protected:
  const std::vector<sock_filter> start_ = MakeStartFilter().value();
  const std::vector<sock_filter> run_ = MakeRunFilter().value();

  static int Map(const std::vector<sock_filter>& filter, int protection, int flags, int fd = -1) {
    return Under(filter, SYS_mmap, nullptr, 4096L, static_cast<long>(protection),
                 static_cast<long>(flags), static_cast<long>(fd), 0L);
  }
  static constexpr int kOwn = MAP_PRIVATE | MAP_ANONYMOUS;
};

TEST_F(SyscallFilter, EndsWhoeverReachesOut) {
  rlimit limit{};
  for (const auto& filter : {start_, run_}) {
    EXPECT_EQ(Under(filter, SYS_socket, AF_INET, SOCK_STREAM, 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_openat, AT_FDCWD, "/etc/passwd", 0, 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_open, "/etc/passwd", 0, 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_execve, "/bin/true", nullptr, nullptr), kKilled);
    EXPECT_EQ(Under(filter, SYS_kill, getpid(), 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_tkill, getpid(), 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_tgkill, getpid(), getpid(), 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_ptrace, 0, 0, 0, 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_process_vm_readv, getpid(), nullptr, 0, nullptr, 0, 0), kKilled);
    EXPECT_EQ(Under(filter, SYS_prlimit64, static_cast<long>(getpid()), RLIMIT_CORE, 0L, &limit),
              kKilled);
    EXPECT_EQ(Under(filter, SYS_prlimit64, 0L, RLIMIT_CORE, &limit, 0L), kKilled);
    EXPECT_EQ(Under(filter, SYS_fork), kKilled);
    EXPECT_EQ(Under(filter, SYS_clone, static_cast<long>(SIGCHLD), 0, 0, 0, 0), kKilled);
  }
}

TEST_F(SyscallFilter, MemoryIsNeverExecutable) {
  for (const auto& filter : {start_, run_}) {
    EXPECT_EQ(Map(filter, PROT_READ | PROT_WRITE, kOwn), 0);
    EXPECT_EQ(Map(filter, PROT_READ | PROT_EXEC, kOwn), kKilled);
    EXPECT_EQ(Map(filter, PROT_READ | PROT_WRITE | PROT_EXEC, kOwn), kKilled);
    EXPECT_EQ(Under(filter, SYS_mprotect, 0L, 0L, static_cast<long>(PROT_READ | PROT_WRITE)), 0);
    EXPECT_EQ(Under(filter, SYS_mprotect, 0L, 0L, static_cast<long>(PROT_EXEC)), kKilled);
  }
}

TEST_F(SyscallFilter, NumbersOfAnotherAbiAreNoWayAround) {
  constexpr long kX32 = 0x40000000;
  EXPECT_EQ(Under(start_, kX32 | SYS_getpid), kKilled);
  EXPECT_EQ(Under(run_, kX32 | SYS_sched_yield), kKilled);
}

TEST_F(SyscallFilter, WhatLibcTriesAndDoesWithoutIsAnError) {
  char buffer[8];
  EXPECT_EQ(Under(start_, SYS_clone3, nullptr, 0), ENOSYS);
  EXPECT_EQ(Under(start_, SYS_readlink, "/proc/self/exe", buffer, sizeof(buffer)), EACCES);
  EXPECT_EQ(Under(start_, SYS_readlinkat, AT_FDCWD, "/proc/self/exe", buffer, 8), EACCES);
  EXPECT_EQ(Under(start_, SYS_newfstatat, AT_FDCWD, "/", buffer, 0), EACCES);
}

TEST_F(SyscallFilter, LetsARuntimeStart) {
  rlimit limit{};
  EXPECT_EQ(Under(start_, SYS_getpid), 0);
  EXPECT_EQ(Under(start_, SYS_brk, 0L), 0);
  EXPECT_EQ(Under(start_, SYS_write, -1, "", 0), EBADF) << "reached the kernel";
  EXPECT_EQ(Under(start_, SYS_prlimit64, 0L, RLIMIT_STACK, 0L, &limit), 0);
  // A thread without a stack of its own would not live: the kernel refuses its flags.
  EXPECT_EQ(Under(start_, SYS_clone, static_cast<long>(CLONE_THREAD), 0, 0, 0, 0), EINVAL);
}

TEST_F(SyscallFilter, LetsNoThreadStartOnceCandidatesRun) {
  EXPECT_EQ(Under(run_, SYS_clone, static_cast<long>(CLONE_THREAD), 0, 0, 0, 0), kKilled);
  EXPECT_EQ(Under(run_, SYS_clone3, nullptr, 0), kKilled);
  EXPECT_EQ(Under(run_, SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, nullptr), kKilled);
}

TEST_F(SyscallFilter, MemoryThatNoLimitCountsIsNotToBeHad) {
  EXPECT_EQ(Map(run_, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS), kKilled);
  EXPECT_EQ(Map(run_, PROT_READ | PROT_WRITE, kOwn | MAP_GROWSDOWN), kKilled);
  EXPECT_EQ(Map(run_, PROT_READ | PROT_WRITE, kOwn | MAP_HUGETLB), kKilled);
  EXPECT_EQ(Map(run_, PROT_READ, kOwn), kKilled) << "page tables are memory too";
  EXPECT_EQ(Under(run_, SYS_mprotect, 0L, 0L, static_cast<long>(PROT_READ)), kKilled);
  EXPECT_EQ(Under(run_, SYS_mremap, 0L, 0L, 0L, 0L, 0L), kKilled);
}

TEST_F(SyscallFilter, LetsARuntimeRun) {
  EXPECT_EQ(Under(run_, SYS_sched_yield), 0);
  EXPECT_EQ(Map(run_, PROT_NONE, kOwn | MAP_NORESERVE), 0) << "room around a buffer";
  EXPECT_EQ(Map(run_, PROT_READ, MAP_SHARED | MAP_FIXED | MAP_POPULATE), EBADF) << "a buffer";
  EXPECT_EQ(Under(run_, SYS_write, static_cast<long>(host::kSocketFd), "", 0L) == kKilled, false);
  EXPECT_EQ(Under(run_, SYS_write, 1L, "", 0L), kKilled);
}

}  // namespace
}  // namespace warpsmith
