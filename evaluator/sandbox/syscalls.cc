// A deny-list of system calls: g++ and its linker need many ordinary ones, none of these.
#include <linux/sched.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "evaluator/sandbox/agent_sandbox.h"
#include "evaluator/sandbox/direct_sandbox.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

// An agent may use these, because its namespaces hold only its own processes and sockets.
constexpr const char* kDeniedToCompilers[] = {
    // Network: what is open already (the socketpair to the parent) works on.
    "socket", "socketpair", "connect", "bind", "listen", "accept", "accept4",
    // Other processes.
    "pidfd_send_signal", "kill", "tkill", "tgkill", "rt_sigqueueinfo", "rt_tgsigqueueinfo",
    "setpriority",
    // Leaving the parent's group, which it kills as one.
    "setsid", "setpgid",
    // An agent has no capabilities, but programs such as make set the ids that they already have.
    "mknod", "mknodat", "setuid", "setgid", "setreuid", "setregid", "setresuid", "setresgid"};

constexpr const char* kDenied[] = {
    // Other processes.
    "ptrace", "process_vm_readv", "process_vm_writev", "process_madvise", "pidfd_getfd", "kcmp",
    "sched_setscheduler", "sched_setparam", "sched_setattr",
    // Mounts, roots, namespaces.
    "mount", "umount2", "pivot_root", "chroot", "unshare", "setns", "fsopen", "fsconfig", "fsmount",
    "fspick", "move_mount", "open_tree", "mount_setattr",
    // Doors around the file rules, and wide parts of the kernel.
    "open_by_handle_at", "name_to_handle_at", "io_uring_setup", "io_uring_enter",
    "io_uring_register", "bpf", "perf_event_open", "userfaultfd", "keyctl", "add_key",
    "request_key", "memfd_secret", "fanotify_init", "inotify_init", "inotify_init1", "quotactl",
    "acct", "swapon", "swapoff", "reboot", "kexec_load", "kexec_file_load", "init_module",
    "finit_module", "delete_module", "iopl", "ioperm", "settimeofday", "clock_settime",
    "clock_adjtime", "adjtimex", "syslog", "lookup_dcookie", "vhangup", "uselib", "personality",
    "modify_ldt", "shmget", "shmat", "msgget", "semget", "mq_open", "setgroups", "setfsuid",
    "setfsgid", "capset", "seccomp"};

constexpr uint64_t kNewNamespaces = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC |
                                    CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNET;

class Filter {
 public:
  Filter() : context_(seccomp_init(SCMP_ACT_ALLOW)) {}
  Filter(const Filter&) = delete;
  Filter& operator=(const Filter&) = delete;
  ~Filter() {
    if (context_ != nullptr) seccomp_release(context_);
  }

  template <typename... Conditions>
  void Deny(int call, int error, Conditions... conditions) {
    if (context_ == nullptr || call == __NR_SCMP_ERROR) return;  // not on this architecture
    const int result = seccomp_rule_add(context_, SCMP_ACT_ERRNO(static_cast<uint32_t>(error)),
                                        call, sizeof...(conditions), conditions...);
    if (problem_ == 0) problem_ = result;
  }
  std::string Load() {
    if (context_ == nullptr) return "seccomp: no memory";
    if (problem_ == 0) problem_ = seccomp_load(context_);
    return problem_ == 0 ? "" : std::string("seccomp: ") + std::strerror(-problem_);
  }

 private:
  scmp_filter_ctx context_;
  int problem_ = 0;
};

void DenyToAll(Filter& filter) {
  for (const char* name : kDenied) filter.Deny(seccomp_syscall_resolve_name(name), EPERM);
  // clone3 hides its flags from a filter: the C library falls back to clone when it is not there.
  filter.Deny(seccomp_syscall_resolve_name("clone3"), ENOSYS);
  for (uint64_t bit = 1; bit <= kNewNamespaces && bit != 0; bit <<= 1) {
    if (kNewNamespaces & bit) {
      filter.Deny(SCMP_SYS(clone), EPERM, SCMP_A0(SCMP_CMP_MASKED_EQ, bit, bit));
    }
  }
  // Limits of others; and typing into a terminal.
  filter.Deny(SCMP_SYS(prlimit64), EPERM, SCMP_A0(SCMP_CMP_NE, 0));
  filter.Deny(SCMP_SYS(ioctl), EPERM, SCMP_A1(SCMP_CMP_MASKED_EQ, 0xffffffffull, TIOCSTI));
}

}  // namespace

std::string ApplySyscallFilter() {
  Filter filter;
  DenyToAll(filter);
  for (const char* name : kDeniedToCompilers)
    filter.Deny(seccomp_syscall_resolve_name(name), EPERM);
  return filter.Load();
}

std::string ApplyAgentFilter() {
  Filter filter;
  DenyToAll(filter);
  // A network namespace does not confine every family: AF_VSOCK reaches a virtual machine's host.
  for (uint64_t family = 0; family < AF_NETLINK; ++family)
    if (family != AF_UNIX && family != AF_INET && family != AF_INET6)
      filter.Deny(SCMP_SYS(socket), EAFNOSUPPORT, SCMP_A0(SCMP_CMP_EQ, family));
  filter.Deny(SCMP_SYS(socket), EAFNOSUPPORT, SCMP_A0(SCMP_CMP_GT, AF_NETLINK));
  // These two would hold memory that belongs to no process and to no file system's limit.
  filter.Deny(SCMP_SYS(memfd_create), ENOSYS);
  constexpr uint64_t kSharedAnonymous = MAP_SHARED | MAP_ANONYMOUS;
  filter.Deny(SCMP_SYS(mmap), EPERM,
              SCMP_A3(SCMP_CMP_MASKED_EQ, kSharedAnonymous, kSharedAnonymous));
  // An agent on the core that times kernels could slow down the baseline.
  filter.Deny(SCMP_SYS(sched_setaffinity), EPERM);
  return filter.Load();
}

std::string ApplyDirectFilter() {
  Filter filter;
  DenyToAll(filter);
  // The CUDA driver makes a local socket of its own, and works without its optional services.
  filter.Deny(SCMP_SYS(socket), EAFNOSUPPORT, SCMP_A0(SCMP_CMP_NE, AF_UNIX));
  filter.Deny(SCMP_SYS(connect), ENOENT);
  // A timer could send SIGCONT, and so resume the process between two calls.
  for (const char* name : {"kill", "tkill", "pidfd_send_signal", "rt_sigqueueinfo",
                           "rt_tgsigqueueinfo", "timer_create", "setpriority", "sched_setaffinity"})
    filter.Deny(seccomp_syscall_resolve_name(name), EPERM);
  filter.Deny(SCMP_SYS(tgkill), EPERM, SCMP_A0(SCMP_CMP_NE, static_cast<uint64_t>(getpid())));
  filter.Deny(SCMP_SYS(prctl), EPERM, SCMP_A0(SCMP_CMP_EQ, PR_SET_PDEATHSIG));
  // The runner stops and kills the process group as one. Ninja fails if these calls do, so they
  // succeed without effect.
  filter.Deny(SCMP_SYS(setpgid), 0);
  filter.Deny(SCMP_SYS(setsid), 0);
  return filter.Load();
}

// Local sockets stay: a driver speaks to its own services by them.
std::string ApplyNetworkFilter() {
  Filter filter;
  for (const int family : {AF_INET, AF_INET6, AF_PACKET, AF_VSOCK}) {
    filter.Deny(SCMP_SYS(socket), EPERM, SCMP_A0(SCMP_CMP_EQ, static_cast<uint64_t>(family)));
  }
  for (const int call : {SCMP_SYS(execve), SCMP_SYS(execveat), SCMP_SYS(ptrace)}) {
    filter.Deny(call, EPERM);
  }
  return filter.Load();
}

}  // namespace warpsmith
