#include "evaluator/sandbox/agent_sandbox.h"

#include <elf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstring>
#include <fstream>
#include <utility>

#include "common/base/unique_fd.h"
#include "evaluator/sandbox/because.h"
#include "evaluator/sandbox/mounts.h"
#include "evaluator/sandbox/process_usage.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr uid_t kAgentId = 65534;  // This is the user `nobody`, and its group.
constexpr int kUsagePollMs = 200;
constexpr int kAgentNiceness = 10;
constexpr rlim_t kAgentOpenFiles = 1024;
constexpr uint64_t kDiskBytesPerFile = 8192;

Status Require(bool done, const std::string& what) {
  return done ? Status() : Fail(ErrorCode::kMissing, Because(what));
}

Status Require(const std::string& problem) {
  return problem.empty() ? Status() : Fail(ErrorCode::kMissing, problem);
}

// The kernel exempts root from the limit on processes, so root maps a second user for the agent.
// Returns whether it did. Any other user appears as the agent's user.
Result<bool> MapUsers(pid_t child) {
  const auto write_map = [&](const char* file, const std::string& text) {
    return WriteText(fmt::format("/proc/{}/{}", child, file).c_str(), text);
  };
  const std::string both = fmt::format("0 0 1\n{0} {0} 1\n", kAgentId);
  const bool has_own_user = geteuid() == 0 && write_map("uid_map", both);
  const auto own = [](uid_t outside) { return fmt::format("{} {} 1\n", kAgentId, outside); };
  RETURN_IF_ERROR(Require(has_own_user ? write_map("gid_map", both)
                                       : write_map("setgroups", "deny") &&
                                             write_map("uid_map", own(geteuid())) &&
                                             write_map("gid_map", own(getegid())),
                          "map of users"));
  return has_own_user;
}

Status MakeDevices(const fs::path& root) {
  for (const char* device : {"null", "zero", "full", "random", "urandom"})
    RETURN_IF_ERROR(Require(Bind(root, fs::path("/dev") / device, MS_NOEXEC)));
  for (const auto& [name, target] : {std::pair{"fd", "/proc/self/fd"},
                                     {"stdin", "fd/0"},
                                     {"stdout", "fd/1"},
                                     {"stderr", "fd/2"},
                                     {"ptmx", "pts/ptmx"}})
    RETURN_IF_ERROR(Require(symlink(target, (root / "dev" / name).c_str()) == 0, name));
  return Require(mount("devpts", (root / "dev/pts").c_str(), "devpts", MS_NOSUID | MS_NOEXEC,
                       "newinstance,ptmxmode=0666,max=16") == 0,
                 "mount /dev/pts");
}

// A remount changes one mount only, so it would leave the mounts below a bound folder writable.
Status MakeBoundFoldersReadOnly(const fs::path& root) {
  mount_attr read_only{.attr_set = MOUNT_ATTR_RDONLY};
  mount_attr writable{.attr_clr = MOUNT_ATTR_RDONLY};
  return Require(
      mount_setattr(AT_FDCWD, root.c_str(), AT_RECURSIVE, &read_only, sizeof read_only) == 0 &&
          mount_setattr(AT_FDCWD, root.c_str(), 0, &writable, sizeof writable) == 0,
      "read-only mounts");
}

// Unless the worker is root, the agent's user owns the whole root, so permissions protect nothing.
Status KeepOnlyWritable(const fs::path& root, const std::vector<fs::path>& folders) {
  for (const fs::path& own : folders) {
    const fs::path folder = root / own.relative_path();
    RETURN_IF_ERROR(Require(
        mount(folder.c_str(), folder.c_str(), nullptr, MS_BIND | MS_REC, nullptr) == 0, own));
  }
  mount_attr read_only{.attr_set = MOUNT_ATTR_RDONLY};
  return Require(mount_setattr(AT_FDCWD, root.c_str(), 0, &read_only, sizeof read_only) == 0,
                 "read-only root");
}

bool IsStaticProgram(const fs::path& program) {
  const UniqueFd file(open(program.c_str(), O_RDONLY | O_CLOEXEC));
  const auto read_at = [&](auto& into, size_t offset) {
    return std::cmp_equal(pread(file.get(), &into, sizeof into, static_cast<off_t>(offset)),
                          sizeof into);
  };
  Elf64_Ehdr header{};
  if (!read_at(header, 0) || std::memcmp(header.e_ident, ELFMAG, SELFMAG) != 0) return false;
  for (size_t index = 0; index < header.e_phnum; ++index)
    if (Elf64_Phdr segment{};
        !read_at(segment, header.e_phoff + (index * sizeof segment)) || segment.p_type == PT_INTERP)
      return false;
  return true;
}

// Codex does not start without /proc/self/exe. A fixed link is wrong for the agent's children, so
// an interpreter or a shell, which may start itself again, does not get one.
void LinkStaticProgram(const fs::path& root, const fs::path& program) {
  if (!IsStaticProgram(program)) return;
  std::error_code ignored;
  fs::create_directory(root / "proc/self", ignored);
  fs::create_symlink(fs::canonical(program, ignored), root / "proc/self/exe", ignored);
}

Result<ProcessUsageReader> EnterAgentRoot(const AgentSandboxOptions& options) {
  const fs::path root = "/proc";  // Every machine has this folder, and no agent needs the old one.
  UniqueFd outer_proc(open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const std::string limits = fmt::format("mode=755,size={},nr_inodes={}", options.disk_bytes,
                                         options.disk_bytes / kDiskBytesPerFile + 256);
  RETURN_IF_ERROR(
      Require(mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                  mount("none", root.c_str(), "tmpfs", MS_NOSUID | MS_NODEV, limits.c_str()) == 0,
              "tmpfs"));
  std::error_code error;
  for (const char* folder : {"etc", "proc", "dev/pts"})
    fs::create_directories(root / folder, error);
  const std::vector<fs::path> writable{options.home, options.directory, "/tmp", "/dev/shm"};
  for (const fs::path& own : writable) {
    const fs::path folder = root / own.relative_path();
    fs::create_directories(folder, error);
    RETURN_IF_ERROR(Require(chown(folder.c_str(), kAgentId, kAgentId) == 0, own));
  }
  std::ofstream(root / "etc/passwd")
      << fmt::format("agent:x:{0}:{0}::{1}:/bin/bash\n", kAgentId, options.home.string());
  std::ofstream(root / "etc/group") << fmt::format("agent:x:{}:\n", kAgentId);
  std::ofstream(root / "etc/hosts") << "127.0.0.1 localhost sandbox\n";
  for (const auto& paths : {SystemFolders(), options.readable})
    for (const fs::path& path : paths)
      RETURN_IF_ERROR(Require(Bind(root, path, MS_RDONLY | MS_NODEV)));
  RETURN_IF_ERROR(MakeBoundFoldersReadOnly(root));
  RETURN_IF_ERROR(MakeDevices(root));
  // The kernel refuses this mount where a container runtime has masked parts of /proc. The agent's
  // /proc then stays empty, because the outer one would show the commands of other agents.
  const bool has_proc = mount("proc", (root / "proc").c_str(), "proc",
                              MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) == 0;
  if (!has_proc) LinkStaticProgram(root, options.command[0]);
  RETURN_IF_ERROR(KeepOnlyWritable(root, writable));
  RETURN_IF_ERROR(Require(PivotInto(root)));
  constexpr std::string_view kHostName = "sandbox";
  RETURN_IF_ERROR(Require(
      sethostname(kHostName.data(), kHostName.size()) == 0 && chdir(options.directory.c_str()) == 0,
      "host name"));
  return has_proc ? ProcessUsageReader::OfNamespace()
                  : ProcessUsageReader::OfDescendants(std::move(outer_proc));
}

Result<UniqueFd> ListenOnLoopback(uint16_t port) {
  UniqueFd listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  ifreq loopback{.ifr_ifrn = {"lo"}};
  loopback.ifr_flags = IFF_UP | IFF_RUNNING;
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
  RETURN_IF_ERROR(Require(
      ioctl(listener.get(), SIOCSIFFLAGS, &loopback) == 0 &&
          bind(listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
          listen(listener.get(), SOMAXCONN) == 0,
      "loopback device"));
  return listener;
}

Status BecomeAgent(const AgentSandboxOptions& options, bool has_own_user) {
  if (has_own_user)
    RETURN_IF_ERROR(Require(setgroups(0, nullptr) == 0 &&
                                setresgid(kAgentId, kAgentId, kAgentId) == 0 &&
                                setresuid(kAgentId, kAgentId, kAgentId) == 0,
                            "change of user"));
  // A change of user clears the signal. A process that is not dumpable hides its descriptors.
  RETURN_IF_ERROR(Require(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && DropCapabilities() &&
                              prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
                              prctl(PR_SET_DUMPABLE, 0) == 0,
                          "dropping capabilities"));
  for (const auto& [resource, most] : {std::pair<int, rlim_t>{RLIMIT_CORE, 0},
                                       {RLIMIT_NPROC, options.processes + 1},
                                       {RLIMIT_NOFILE, kAgentOpenFiles}}) {
    rlimit limit{};
    getrlimit(static_cast<__rlimit_resource>(resource), &limit);
    limit.rlim_cur = limit.rlim_max = std::min(limit.rlim_max, most);
    RETURN_IF_ERROR(
        Require(setrlimit(static_cast<__rlimit_resource>(resource), &limit) == 0, "limits"));
  }
  return Require(ApplyAgentFilter());
}

std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

Result<pid_t> StartAgent(AgentSandboxOptions options) {
  std::array<int, 2> ends{};
  RETURN_IF_ERROR(Require(pipe2(ends.data(), O_CLOEXEC) == 0, "pipe"));
  const UniqueFd failure(ends[0]);
  const pid_t agent = fork();
  if (agent == 0) {
    setsid();
    setpriority(PRIO_PROCESS, 0, kAgentNiceness);
    close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
    execve(options.command[0].c_str(), Pointers(options.command).data(),
           Pointers(options.environment).data());
    const int error = errno;
    _exit(write(ends[1], &error, sizeof error) < 0 ? 126 : 127);
  }
  close(ends[1]);
  int error = errno;
  if (agent > 0 && read(failure.get(), &error, sizeof error) == 0) return agent;
  errno = error;
  return Fail(ErrorCode::kInvalidInput,
              Because(options.command[0] + " does not start in the sandbox") +
                  "; any user must be able to run it, and `readable` must list what it needs");
}

// Returns how the agent has exceeded a limit, or "".
std::string ExceededLimit(const AgentSandboxOptions& options, const ProcessUsageReader& reader) {
  const ProcessUsage usage = reader.Read();
  if (usage.memory_bytes > options.memory_bytes)
    return fmt::format("exceeded its memory limit of {} MiB", options.memory_bytes >> 20);
  if (usage.threads >= options.processes)
    return fmt::format("reached its limit of {} processes and threads", options.processes);
  return "";
}

std::string Supervise(pid_t agent, const AgentSandboxOptions& options,
                      const ProcessUsageReader& reader, int lifeline) {
  const UniqueFd agent_fd(static_cast<int>(syscall(SYS_pidfd_open, agent, 0)));
  while (true) {
    std::array<pollfd, 2> events{{{lifeline, POLLIN, 0}, {agent_fd.get(), POLLIN, 0}}};
    poll(events.data(), events.size(), kUsagePollMs);
    if (events[0].revents != 0) return "was stopped";
    if (std::string exceeded = ExceededLimit(options, reader); !exceeded.empty()) return exceeded;
    int status = 0;
    // Orphans become this process's children. The bound keeps a stream of them from stalling it.
    for (uint64_t reaped = 0; reaped <= options.processes; ++reaped) {
      const pid_t ended = waitpid(-1, &status, WNOHANG);
      if (ended <= 0) break;
      if (ended != agent) continue;
      return WIFEXITED(status) ? fmt::format("exited with status {}", WEXITSTATUS(status))
                               : fmt::format("was killed by signal {}", WTERMSIG(status));
    }
  }
}

Result<std::string> RunFirstProcess(const AgentSandboxOptions& options,
                                    const AgentSandboxHooks& hooks, bool has_own_user) {
  umask(022);
  ASSIGN_OR_RETURN(const ProcessUsageReader reader, EnterAgentRoot(options));
  ASSIGN_OR_RETURN(UniqueFd listener, ListenOnLoopback(options.port));
  RETURN_IF_ERROR(BecomeAgent(options, has_own_user));
  RETURN_IF_ERROR(hooks.ready(listener.get()));
  listener = UniqueFd();
  ASSIGN_OR_RETURN(const pid_t agent, StartAgent(options));
  return Supervise(agent, options, reader, hooks.lifeline);
}

}  // namespace

Status RunAgentSandbox(const AgentSandboxOptions& options, const AgentSandboxHooks& hooks) {
  // If the machine runs out of memory between two checks, the kernel kills an agent first.
  RETURN_IF_ERROR(Require(WriteText("/proc/self/oom_score_adj", "1000"), "setting the OOM score"));
  std::array<int, 2> ends{};
  RETURN_IF_ERROR(Require(pipe2(ends.data(), O_CLOEXEC) == 0, "pipe"));
  const UniqueFd mapped(ends[0]);
  UniqueFd announce(ends[1]);
  constexpr int kNamespaces =
      CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS;
  const auto first = static_cast<pid_t>(syscall(SYS_clone, kNamespaces | SIGCHLD, 0, 0, 0, 0));
  RETURN_IF_ERROR(Require(first >= 0, "the kernel allows no user namespaces"));
  if (first == 0) {
    announce = UniqueFd();
    bool has_own_user = false;
    if (read(mapped.get(), &has_own_user, sizeof has_own_user) > 0)
      hooks.ended(RunFirstProcess(options, hooks, has_own_user));
    _exit(0);
  }
  const Result<bool> has_own_user = MapUsers(first);
  const Status started = has_own_user.and_then([&](bool own) {
    return Require(write(announce.get(), &own, sizeof own) > 0, "start of the sandbox");
  });
  announce = UniqueFd();
  while (waitpid(first, nullptr, 0) < 0 && errno == EINTR) {
  }
  return started;
}

}  // namespace warpsmith
