#include "evaluator/sandbox/recorder_sandbox.h"

#include <fcntl.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <memory>
#include <string>
#include <utility>

#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

// These calls affect only the calling process and the descriptors that it holds.
constexpr const char* kPrivateCalls[] = {"read",
                                         "readv",
                                         "pread64",
                                         "write",
                                         "writev",
                                         "lseek",
                                         "close",
                                         "dup",
                                         "dup2",
                                         "dup3",
                                         "fstat",
                                         "brk",
                                         "munmap",
                                         "mremap",
                                         "futex",
                                         "rseq",
                                         "set_tid_address",
                                         "set_robust_list",
                                         "arch_prctl",
                                         "rt_sigaction",
                                         "rt_sigreturn",
                                         "rt_sigprocmask",
                                         "sigaltstack",
                                         "getpid",
                                         "gettid",
                                         "getuid",
                                         "geteuid",
                                         "getgid",
                                         "getegid",
                                         "getrandom",
                                         "gettimeofday",
                                         "time",
                                         "nanosleep",
                                         "sched_yield",
                                         "getrusage",
                                         "exit",
                                         "exit_group",
                                         "restart_syscall"};

// Landlock and the private root decide which paths these calls can reach.
constexpr const char* kInterpreterCalls[] = {
    "stat",       "lstat",    "newfstatat", "statx",      "access", "faccessat",
    "faccessat2", "readlink", "readlinkat", "getdents64", "getcwd", "mmap",
    "mprotect",   "recvfrom", "poll",       "ppoll",      "uname",  "sysinfo"};

// Larger clock ids name the CPU clocks of other processes.
constexpr uint64_t kFixedClocks = 16;
constexpr uint64_t kRecorderOpenFiles = 64;

class AllowList {
 public:
  AllowList() : context_(seccomp_init(SCMP_ACT_ERRNO(EPERM)), seccomp_release) {}

  template <typename... Conditions>
  void Allow(const char* name, Conditions... conditions) {
    Add(SCMP_ACT_ALLOW, name, conditions...);
  }
  void FailWith(uint32_t error, const char* name) { Add(SCMP_ACT_ERRNO(error), name); }

  Status Load() {
    if (context_ == nullptr) error_ = -ENOMEM;
    if (error_ == 0) error_ = seccomp_load(context_.get());
    if (error_ == 0) return {};
    return Fail(ErrorCode::kMissing, std::string("seccomp: ") + std::strerror(-error_));
  }

 private:
  template <typename... Conditions>
  void Add(uint32_t action, const char* name, Conditions... conditions) {
    const int call = seccomp_syscall_resolve_name(name);
    if (context_ == nullptr || error_ != 0 || call < 0) return;
    error_ = seccomp_rule_add(context_.get(), action, call, sizeof...(conditions), conditions...);
  }

  std::unique_ptr<void, void (*)(scmp_filter_ctx)> context_;
  int error_ = 0;
};

AllowList RecorderCalls() {
  AllowList calls;
  for (const char* name : kPrivateCalls) calls.Allow(name);
  for (const char* name : {"clock_gettime", "clock_getres", "clock_nanosleep"})
    calls.Allow(name, SCMP_A0(SCMP_CMP_LT, kFixedClocks));
  // F_SETOWN is excluded, because it would send signals to another process.
  for (const uint64_t command : {F_GETFD, F_SETFD, F_GETFL, F_DUPFD, F_DUPFD_CLOEXEC})
    calls.Allow("fcntl", SCMP_A1(SCMP_CMP_EQ, command));
  calls.Allow("madvise", SCMP_A2(SCMP_CMP_EQ, MADV_DONTNEED));
  calls.Allow("tgkill", SCMP_A0(SCMP_CMP_EQ, static_cast<uint64_t>(getpid())));  // For abort().
  calls.Allow("prlimit64", SCMP_A0(SCMP_CMP_EQ, 0), SCMP_A2(SCMP_CMP_EQ, 0));
  calls.Allow("sched_getaffinity", SCMP_A0(SCMP_CMP_EQ, 0));
  calls.FailWith(ENOTTY, "ioctl");  // Libraries fall back to fcntl on this error.
  return calls;
}

uint64_t AddressSpaceBytes() {
  uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  return pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

Result<SandboxReport> DropRecorderRights(const RecorderLimits& limits,
                                         std::vector<std::filesystem::path> readable) {
  std::ofstream("/proc/self/oom_score_adj") << 1000;
  auto report = DropRights({.readable = std::move(readable),
                            .memory_bytes = AddressSpaceBytes() + limits.memory_bytes,
                            .cpu = limits.cpu,
                            .file_bytes = 0,
                            .open_files = kRecorderOpenFiles});
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  return report;
}

}  // namespace

Status EnterLauncherSandbox(const RecorderLimits& limits, int executable_fd) {
  RETURN_IF_ERROR(DropRecorderRights(limits, {}));
  AllowList calls = RecorderCalls();
  for (const char* name : {"mmap", "mprotect"})
    calls.Allow(name, SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0));
  calls.Allow("execveat", SCMP_A0(SCMP_CMP_EQ, static_cast<uint64_t>(executable_fd)),
              SCMP_A4(SCMP_CMP_EQ, AT_EMPTY_PATH));
  return calls.Load();
}

Status EnterInterpreterSandbox(const RecorderLimits& limits,
                               std::vector<std::filesystem::path> readable) {
  std::vector<std::filesystem::path> folders = {"/usr/lib", "/usr/lib64", "/lib", "/lib64",
                                                "/etc/ld.so.cache"};
  folders.insert(folders.end(), readable.begin(), readable.end());
  ASSIGN_OR_RETURN(const SandboxReport report, DropRecorderRights(limits, std::move(folders)));
  if (!report.private_root.value_or(false) && report.landlock_version == 0)
    return Fail(ErrorCode::kMissing,
                "Python solutions need Landlock or user namespaces (" + report.Describe() + ")");
  AllowList calls = RecorderCalls();
  for (const char* name : kInterpreterCalls) calls.Allow(name);
  constexpr uint64_t kWriteFlags = O_ACCMODE | O_CREAT | O_TRUNC;
  calls.Allow("open", SCMP_A1(SCMP_CMP_MASKED_EQ, kWriteFlags, O_RDONLY));
  calls.Allow("openat", SCMP_A2(SCMP_CMP_MASKED_EQ, kWriteFlags, O_RDONLY));
  calls.Allow("sendto", SCMP_A4(SCMP_CMP_EQ, 0));  // It can reach only a connected peer.
  if (limits.threads) {
    calls.FailWith(ENOSYS, "clone3");  // It hides its flags, and libc falls back to clone.
    calls.Allow("clone", SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD));
  }
  return calls.Load();
}

}  // namespace warpsmith
