#include "evaluator/runner/direct_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "common/base/descriptors.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "devices/host/cpu_facts.h"
#include "devices/host/lane_clock.h"

namespace warpsmith {
namespace {

constexpr int kDirectDescriptor = 3;
constexpr size_t kMaxDirectAnswerBytes = 16 << 10;
constexpr size_t kMaxDirectOutputBytes = 16 << 10;

// A runner that is killed cleans nothing up, and the children of its child would outlive it. This
// subshell outlives the runner, and acts when descriptor 3 closes.
constexpr const char* kWatcherScript =
    R"((read -r _ <&3; kill -KILL "-$1"; rm -rf "$2") 2>/dev/null & wait)";

// The code can read its environment, and the worker's own may hold keys.
std::vector<std::string> DirectCommand(DeviceKind kind, int index, const std::string& folder) {
  const int threads = kind == DeviceKind::kHost ? LaneCores() : 1;
  std::vector<std::string> command = {"/usr/bin/env",
                                      "-i",
                                      "HOME=" + folder,
                                      "TMPDIR=" + folder,
                                      "PYTHONHASHSEED=0",
                                      fmt::format("OMP_NUM_THREADS={}", threads),
                                      fmt::format("OPENBLAS_NUM_THREADS={}", threads)};
  // The two variables that number the GPUs make `index` name the same GPU as in the oracle.
  for (const char* name : {"PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "CUDA_VISIBLE_DEVICES",
                           "CUDA_DEVICE_ORDER", "CUDA_HOME", "CC", "CXX"})
    if (const char* value = std::getenv(name)) command.push_back(fmt::format("{}={}", name, value));
  command.insert(command.end(), {Python(), "-B", "-u", ShareDirectory() / "python/run_directly.py",
                                 ProgramDirectory(), ToString(kind), std::to_string(index)});
  return command;
}

}  // namespace

Result<std::unique_ptr<DirectProcess>> DirectProcess::Start(DeviceKind kind, int index) {
  std::unique_ptr<DirectProcess> made(new DirectProcess);
  ASSIGN_OR_RETURN(made->folder_, TempDirectory::Make("warpsmith-direct-"));
  const std::string folder = made->folder();
  {
    ASSIGN_OR_RETURN(auto sockets, MakeSocketPair(SOCK_SEQPACKET));
    ASSIGN_OR_RETURN(auto watch, MakePipe());
    const std::string log = folder + "/output.txt";
    made->socket_ = std::move(sockets.first);
    made->output_ = UniqueFd(::open(log.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
    made->watched_ = std::move(watch.second);
    const UniqueFd their_output(::open(log.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
    if (!their_output.valid())
      return Fail(ErrorCode::kExhausted, std::string("no descriptor: ") + std::strerror(errno));
    ASSIGN_OR_RETURN(made->process_,
                     Subprocess::Start({.argv = DirectCommand(kind, index, folder),
                                        .fds = {{STDOUT_FILENO, their_output.get()},
                                                {STDERR_FILENO, their_output.get()},
                                                {kDirectDescriptor, sockets.second.get()}},
                                        .directory = folder}));
    ASSIGN_OR_RETURN(made->watcher_,
                     Subprocess::Start({.argv = {"/bin/sh", "-c", kWatcherScript, "watcher",
                                                 std::to_string(made->process_.pid()), folder},
                                        .fds = {{kDirectDescriptor, watch.first.get()}},
                                        .stdout_path = "/dev/null"}));
  }
  const Result<std::string> first = made->ReceiveAndStop();
  if (first == "ready") return made;
  return Fail(ErrorCode::kMissing,
              first ? *first : "no Python with PyTorch starts: " + made->TakeOutput());
}

Result<DirectProcess::Answer> DirectProcess::Ask(std::string_view command,
                                                 std::span<const int> fds) {
  // The process may have found a way to resume itself.
  const double between_us = LaneClock(1, process_.pid()).Now() - cpu_us_at_stop_;
  const bool sent = SendWithDescriptors(socket_.get(), fds, MSG_DONTWAIT, command) > 0;
  const TimePoint began = std::chrono::steady_clock::now();
  process_.Signal(sent ? SIGCONT : SIGKILL);
  ASSIGN_OR_RETURN(std::string text, ReceiveAndStop());
  const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
  return Answer{std::move(text), took.count() + std::max(between_us, 0.0)};
}

Result<std::string> DirectProcess::ReceiveAndStop() {
  std::array<char, kMaxDirectAnswerBytes> packet;  // NOLINT(*-member-init): this call is timed.
  ssize_t size = 0;
  do size = ::recv(socket_.get(), packet.data(), packet.size(), 0);
  while (size < 0 && errno == EINTR);
  if (size > 0) {
    process_.Signal(SIGSTOP);
    siginfo_t state{};
    // A stop is reported once every thread has stopped.
    while (::waitid(P_PID, static_cast<id_t>(process_.pid()), &state,
                    WSTOPPED | WEXITED | WNOWAIT) != 0 &&
           errno == EINTR) {
    }
    cpu_us_at_stop_ = LaneClock(1, process_.pid()).Now();
    if (state.si_code == CLD_STOPPED) return std::string(packet.data(), static_cast<size_t>(size));
  }
  const ExitReport exit = process_.Wait(std::chrono::seconds(1)).value_or(ExitReport{.status = -1});
  return Fail(ErrorCode::kUnavailable,
              exit.signal != 0
                  ? fmt::format("the PyTorch process crashed with signal {}", exit.signal)
                  : fmt::format("the PyTorch process exited with status {}", exit.status));
}

bool DirectProcess::Read(uint64_t address, std::span<char> to) const {
  // One call copies at most 2 GiB.
  while (!to.empty()) {
    const iovec local{.iov_base = to.data(), .iov_len = to.size()};
    const iovec remote{.iov_base = std::bit_cast<void*>(address), .iov_len = to.size()};
    const ssize_t got = ::process_vm_readv(process_.pid(), &local, 1, &remote, 1, 0);
    if (got <= 0) return false;
    address += static_cast<uint64_t>(got);
    to = to.subspan(static_cast<size_t>(got));
  }
  return true;
}

std::string DirectProcess::TakeOutput() {
  std::string text(kMaxDirectOutputBytes, '\0');
  const ssize_t size = ::read(output_.get(), text.data(), text.size());
  text.resize(static_cast<size_t>(std::max<ssize_t>(size, 0)));
  ::lseek(output_.get(), 0, SEEK_END);
  return text;
}

}  // namespace warpsmith
