#include "devices/host/candidate_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/capability.h>
#include <linux/close_range.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/descriptors.h"
#include "common/runtime/memory_file.h"
#include "devices/host/syscall_filter.h"

namespace warpsmith {
namespace {

constexpr Duration kStartLimit = std::chrono::seconds(10);
// Exit statuses of a child that did not become the candidate.
constexpr int kNoFilter = 125;
constexpr int kNoExec = 127;
constexpr Duration kDyingLimit = std::chrono::milliseconds(500);
// For each worker: a minute or two of work beside the other side's turns, and a stack for every
// thread of a block.
constexpr rlim_t kCpuSecondsEach = 120;
constexpr rlim_t kDataBytesEach = rlim_t{96} << 20;
constexpr rlim_t kDataBytes = rlim_t{4} << 30;
constexpr rlim_t kStackBytes = rlim_t{8} << 20;  // grows uncounted, so never without a limit

void Limit(int resource, rlim_t value) {
  const rlimit limit{value, value};
  setrlimit(static_cast<__rlimit_resource>(resource), &limit);
}

// In a process namespace of its own, where this process may make one: there nobody else can even be
// named. The kernel's own fork, since libc's knows no namespaces; the child makes system calls
// only.
pid_t ForkAlone() {
  const long pid = syscall(SYS_clone, CLONE_NEWPID | SIGCHLD, nullptr, nullptr, nullptr, nullptr);
  return pid < 0 ? fork() : static_cast<pid_t>(pid);
}

bool DropCapabilities() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  const __user_cap_data_struct none[2] = {};
  return syscall(SYS_capset, &header, none) == 0;
}

// In the child after fork: system calls only, and never back. The parent may have died before it
// could be tied to it: then the candidate finds its socket closed, and ends.
[[noreturn]] void BecomeCandidate(int executable, int control, int socket, const sock_fprog& filter,
                                  rlim_t workers) {
  // Out of the way of the numbers that the runtime expects.
  executable = fcntl(executable, F_DUPFD_CLOEXEC, 16);
  control = fcntl(control, F_DUPFD, 16);
  socket = fcntl(socket, F_DUPFD, 16);
  const int null = open("/dev/null", O_RDWR);
  for (int fd : {0, 1, 2}) dup2(null, fd);
  dup2(control, host::kControlFd);
  dup2(socket, host::kSocketFd);
  close(control);
  close(socket);
  syscall(SYS_close_range, host::kSocketFd + 1, executable - 1, 0);
  syscall(SYS_close_range, executable + 1, ~0u, 0);
  if (!DropCapabilities()) _exit(kNoFilter);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  Limit(RLIMIT_CORE, 0);
  Limit(RLIMIT_FSIZE, 0);
  Limit(RLIMIT_CPU, kCpuSecondsEach * workers);
  Limit(RLIMIT_DATA, kDataBytes + kDataBytesEach * workers);
  Limit(RLIMIT_STACK, kStackBytes);
  Limit(RLIMIT_AS, RLIM_INFINITY);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
    _exit(kNoFilter);
  char name[] = "candidate";
  char* argv[] = {name, nullptr};
  char* envp[] = {nullptr};
  syscall(SYS_execveat, executable, "", argv, envp, AT_EMPTY_PATH);
  _exit(kNoExec);
}

std::string StartProblem(const CandidateDeath& death) {
  if (death.fault.text[0] != '\0') return death.fault.text;
  if (death.status == kNoFilter) return "the kernel refuses a system-call filter (seccomp)";
  if (death.status == kNoExec) return "the kernel refuses to execute it (see vm.memfd_noexec)";
  return fmt::format("exit status {}, signal {}", death.status, death.signal);
}

}  // namespace

Result<std::unique_ptr<CandidateProcess>> CandidateProcess::Start(std::string_view executable,
                                                                  const host::Program& program,
                                                                  std::string_view steps) {
  ASSIGN_OR_RETURN(UniqueFd image,
                   MakeMemoryFile("candidate", MFD_CLOEXEC | kExecutableMemory, executable.size()));
  RETURN_IF_ERROR(WriteMemoryFile(image.get(), executable, 0));
  ASSIGN_OR_RETURN(UniqueFd page, MakeMemoryFile("control", MFD_CLOEXEC, sizeof(host::Control)));
  RETURN_IF_ERROR(WriteMemoryFile(page.get(), steps, host::kImageOffset));
  void* mapped =
      mmap(nullptr, sizeof(host::Control), PROT_READ | PROT_WRITE, MAP_SHARED, page.get(), 0);
  if (mapped == MAP_FAILED)
    return Fail(ErrorCode::kExhausted, "memory for a candidate's control page");
  std::unique_ptr<CandidateProcess> process(new CandidateProcess());
  process->control_ = static_cast<host::Control*>(mapped);
  process->control_->program = program;

  UniqueFd theirs;
  ASSIGN_OR_RETURN(std::tie(process->socket_, theirs), MakeSocketPair(SOCK_SEQPACKET));
  static const Result<std::vector<sock_filter>> to_start = MakeStartFilter();
  static const Result<std::vector<sock_filter>> to_run = MakeRunFilter();
  for (const auto* made : {&to_start, &to_run})
    if (!*made) return tl::unexpected(made->error());
  CHECK(to_run->size() <= host::kMaxFilterSteps, "the page holds the second filter");
  std::copy(to_run->begin(), to_run->end(), process->control_->filter);
  process->control_->filter_steps = static_cast<uint32_t>(to_run->size());
  const sock_fprog filter{static_cast<unsigned short>(to_start->size()),
                          const_cast<sock_filter*>(to_start->data())};
  const pid_t pid = ForkAlone();
  if (pid < 0) return Fail(ErrorCode::kExhausted, fmt::format("fork: {}", std::strerror(errno)));
  if (pid == 0) BecomeCandidate(image.get(), page.get(), theirs.get(), filter, program.workers);
  process->pid_ = pid;
  theirs.Reset();

  const auto answer = process->Receive(kStartLimit);
  if (!answer)
    return Fail(ErrorCode::kUnavailable, fmt::format("the candidate's process did not start: {}",
                                                     StartProblem(process->death_)));
  if (answer->ok == 0) return Fail(ErrorCode::kUnavailable, answer->text);
  return process;
}

CandidateProcess::~CandidateProcess() {
  if (pid_ > 0) Reap(true);
  munmap(control_, sizeof(host::Control));
}

std::optional<host::Answer> CandidateProcess::Obey(host::Command command, std::span<const int> fds,
                                                   Duration limit, ProgressWatch* watch,
                                                   Duration stall_limit) {
  if (pid_ < 0) return std::nullopt;
  command.number = ++last_command_;
  const std::string_view bytes(reinterpret_cast<const char*>(&command), sizeof(command));
  if (SendWithDescriptors(socket_.get(), fds, 0, bytes) != sizeof(command)) {
    Reap(false);
    return std::nullopt;
  }
  if (watch == nullptr) return Receive(limit);
  const TimePoint deadline = std::chrono::steady_clock::now() + limit;
  if (Follow(*watch, stall_limit, deadline))
    return Receive(deadline - std::chrono::steady_clock::now());
  Reap(true);
  return std::nullopt;
}

bool CandidateProcess::Follow(ProgressWatch& watch, Duration stall_limit, TimePoint deadline) {
  constexpr int kSampleMs = 20;
  // A barrier across more blocks would hang on a GPU too. This allows 32 on each of 256 SMs.
  constexpr uint64_t kMaxResidentBlocks = 8192;
  const auto read = [](const uint64_t& word) { return __atomic_load_n(&word, __ATOMIC_RELAXED); };
  uint64_t started = read(control_->blocks_started);
  uint64_t finished = read(control_->finished);
  TimePoint now = std::chrono::steady_clock::now();
  watch.Advance(now);
  watch.BeginCommand(now);
  while (now < deadline) {
    pollfd ready{socket_.get(), POLLIN, 0};
    const bool answered = poll(&ready, 1, kSampleMs) > 0;
    now = std::chrono::steady_clock::now();
    const uint64_t finished_before = std::exchange(finished, read(control_->finished));
    if (answered || finished != finished_before) watch.Finish(now);
    if (answered) break;
    const uint64_t before = std::exchange(started, read(control_->blocks_started));
    if (started != before) watch.Advance(now);
    const uint64_t awaited = read(control_->blocks_awaited);
    if (std::min(watch.Pause(now), watch.SinceFinish(now)) >= stall_limit && awaited > started &&
        awaited - started < kMaxResidentBlocks)
      death_.starved_blocks = awaited - started;
    death_.too_slow = watch.IsTooSlow(now);
    death_.was_finishing = watch.WasFinishing(now);
    if (death_.too_slow || death_.was_finishing || death_.starved_blocks > 0) return false;
  }
  return true;
}

std::optional<host::Answer> CandidateProcess::Receive(Duration limit) {
  if (!WaitUntilReady(socket_.get(), POLLIN, limit)) {
    Reap(true);
    return std::nullopt;
  }
  host::Answer answer;
  if (recv(socket_.get(), &answer, sizeof(answer), 0) != sizeof(answer)) {
    Reap(false);
    return std::nullopt;
  }
  if (answer.number != last_command_) {
    Reap(true);
    death_.timed_out = false;
    death_.forged = true;
    return std::nullopt;
  }
  answer.text[sizeof(answer.text) - 1] = '\0';
  return answer;
}

void CandidateProcess::Reap(bool at_once) {
  // Its socket closed, so it is ending: killing it at once would hide the signal that ended it.
  const UniqueFd pidfd(static_cast<int>(syscall(SYS_pidfd_open, pid_, 0)));
  if (pidfd.valid() && !at_once) (void)WaitUntilReady(pidfd.get(), POLLIN, kDyingLimit);
  kill(pid_, SIGKILL);
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = -1;
  death_.timed_out = at_once;
  death_.status = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
  death_.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  death_.fault = control_->fault;
  death_.fault.text[sizeof(death_.fault.text) - 1] = '\0';
}

std::string CandidateProcess::TakeOutput() {
  const uint32_t end =
      std::min(__atomic_load_n(&control_->output_bytes, __ATOMIC_ACQUIRE), host::kOutputBytes);
  if (end <= output_taken_) return "";
  std::string output(control_->output + output_taken_, end - output_taken_);
  output_taken_ = end;
  if (end == host::kOutputBytes && !output_cut_) {
    output += fmt::format("\n[output cut at {} bytes]\n", host::kOutputBytes);
    output_cut_ = true;
  }
  return output;
}

}  // namespace warpsmith
