#include "devices/host/syscall_filter.h"

#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <string>

#include "common/base/unique_fd.h"
#include "devices/host/runtime/protocol.h"

namespace warpsmith {
namespace {

// These touch nothing but the thread or the process that calls them. A worker may still be on its
// way to its first launch when the second filter comes.
constexpr int kOwnAffairs[] = {
    SCMP_SYS(munmap),         SCMP_SYS(brk),          SCMP_SYS(futex),      SCMP_SYS(rseq),
    SCMP_SYS(rt_sigaction),   SCMP_SYS(rt_sigreturn), SCMP_SYS(exit_group), SCMP_SYS(sigaltstack),
    SCMP_SYS(rt_sigprocmask), SCMP_SYS(sched_yield),  SCMP_SYS(close),      SCMP_SYS(exit),
    SCMP_SYS(set_robust_list)};

constexpr int kToStart[] = {SCMP_SYS(read),
                            SCMP_SYS(write),
                            SCMP_SYS(recvmsg),
                            SCMP_SYS(execveat),
                            SCMP_SYS(getrandom),
                            SCMP_SYS(set_tid_address),
                            SCMP_SYS(sched_getaffinity),
                            SCMP_SYS(madvise),
                            SCMP_SYS(getpid),
                            SCMP_SYS(arch_prctl),
                            SCMP_SYS(gettid)};

// Memory that a kernel may ask for: its own, which the limit of data counts from the moment that it
// can be touched, never shared with nobody, never growing like a stack.
constexpr uint64_t kHarmlessFlags = MAP_NORESERVE | MAP_FIXED | MAP_STACK | MAP_POPULATE;
constexpr uint64_t kOwnMemory = MAP_PRIVATE | MAP_ANONYMOUS;
constexpr uint64_t kBuffer = MAP_SHARED | MAP_FIXED;

class Filter {
 public:
  // Calls by the numbers of another architecture end the process as well.
  Filter() : context_(seccomp_init(SCMP_ACT_KILL_PROCESS)) {
    if (context_ != nullptr)
      problem_ = seccomp_attr_set(context_, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS);
  }
  Filter(const Filter&) = delete;
  Filter& operator=(const Filter&) = delete;
  ~Filter() {
    if (context_ != nullptr) seccomp_release(context_);
  }

  template <typename... Conditions>
  void Allow(int call, Conditions... conditions) {
    Add(SCMP_ACT_ALLOW, call, conditions...);
  }
  // libc tries these and does without.
  template <typename... Conditions>
  void Refuse(int error, int call, Conditions... conditions) {
    Add(SCMP_ACT_ERRNO(static_cast<uint32_t>(error)), call, conditions...);
  }

  // libseccomp 2.5 writes its program into a file only.
  Result<std::vector<sock_filter>> Export() const {
    const auto no_memory = [] {
      return Fail(ErrorCode::kExhausted, "memory for a system-call filter");
    };
    if (context_ == nullptr) return no_memory();
    if (problem_ != 0)
      return Fail(ErrorCode::kInternal, std::string("libseccomp: ") + std::strerror(-problem_));
    const UniqueFd file(memfd_create("filter", MFD_CLOEXEC));
    struct stat facts {};
    if (!file.valid() || seccomp_export_bpf(context_, file.get()) != 0 ||
        fstat(file.get(), &facts) != 0)
      return no_memory();
    std::vector<sock_filter> program(static_cast<size_t>(facts.st_size) / sizeof(sock_filter));
    if (pread(file.get(), program.data(), program.size() * sizeof(sock_filter), 0) != facts.st_size)
      return Fail(ErrorCode::kInternal, "a system-call filter cannot be read back");
    return program;
  }

 private:
  template <typename... Conditions>
  void Add(uint32_t action, int call, Conditions... conditions) {
    if (context_ == nullptr) return;
    const int result =
        seccomp_rule_add(context_, action, call, sizeof...(conditions), conditions...);
    if (problem_ == 0) problem_ = result;
  }

  scmp_filter_ctx context_;
  int problem_ = 0;
};

}  // namespace

Result<std::vector<sock_filter>> MakeStartFilter() {
  Filter filter;
  for (const int call : kOwnAffairs) filter.Allow(call);
  for (const int call : kToStart) filter.Allow(call);
  for (const int call : {SCMP_SYS(mmap), SCMP_SYS(mprotect)})  // never executable
    filter.Allow(call, SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0));
  // Threads, no processes.
  filter.Allow(SCMP_SYS(clone), SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD));
  filter.Refuse(ENOSYS, SCMP_SYS(clone3));  // its flags cannot be seen: libc falls back to clone
  // Reads its own limits.
  filter.Allow(SCMP_SYS(prlimit64), SCMP_A0(SCMP_CMP_EQ, 0), SCMP_A2(SCMP_CMP_EQ, 0));
  filter.Allow(SCMP_SYS(seccomp), SCMP_A0(SCMP_CMP_EQ, SECCOMP_SET_MODE_FILTER));
  // libc asks for its own path at start.
  for (const int call : {SCMP_SYS(readlink), SCMP_SYS(readlinkat), SCMP_SYS(newfstatat)})
    filter.Refuse(EACCES, call);
  return filter.Export();
}

Result<std::vector<sock_filter>> MakeRunFilter() {
  Filter filter;
  for (const int call : kOwnAffairs) filter.Allow(call);
  for (const int call : {SCMP_SYS(write), SCMP_SYS(recvmsg)})
    filter.Allow(call, SCMP_A0(SCMP_CMP_EQ, host::kSocketFd));
  for (const uint64_t protection : {PROT_NONE, PROT_READ | PROT_WRITE})
    filter.Allow(SCMP_SYS(mmap), SCMP_A2(SCMP_CMP_EQ, protection),
                 SCMP_A3(SCMP_CMP_MASKED_EQ, ~kHarmlessFlags, kOwnMemory));
  for (const uint64_t protection : {PROT_READ, PROT_READ | PROT_WRITE})
    filter.Allow(SCMP_SYS(mmap), SCMP_A2(SCMP_CMP_EQ, protection),
                 SCMP_A3(SCMP_CMP_MASKED_EQ, ~uint64_t{MAP_POPULATE}, kBuffer));
  filter.Allow(SCMP_SYS(mprotect), SCMP_A2(SCMP_CMP_EQ, PROT_READ | PROT_WRITE));
  return filter.Export();
}

}  // namespace warpsmith
