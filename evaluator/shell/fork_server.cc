#include "evaluator/shell/fork_server.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <cstring>
#include <future>
#include <utility>

#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {
namespace {

constexpr int kForkServerDescriptor = 3;
constexpr Duration kForkServerStartLimit = std::chrono::minutes(2);

Result<std::pair<UniqueFd, UniqueFd>> ConnectedSockets(int type) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Fail(ErrorCode::kExhausted, std::string("socketpair: ") + std::strerror(errno));
  return std::pair(UniqueFd(ends[0]), UniqueFd(ends[1]));
}

bool SendWithDescriptors(int socket, std::string packet, const std::array<int, 2>& descriptors) {
  iovec bytes{.iov_base = packet.data(), .iov_len = packet.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof descriptors)> control{};
  msghdr message{};
  message.msg_iov = &bytes;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  cmsghdr* header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(sizeof descriptors);
  std::memcpy(CMSG_DATA(header), descriptors.data(), sizeof descriptors);
  return ::sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
}

// A solution can read the environment, and the worker's own may hold keys.
std::vector<std::string> ForkServerCommand() {
  std::vector<std::string> command = {"/usr/bin/env",           "-i",
                                      "CUDA_VISIBLE_DEVICES=",  "OMP_NUM_THREADS=1",
                                      "OPENBLAS_NUM_THREADS=1", "PYTHONHASHSEED=0"};
  for (const char* name : {"HOME", "LD_LIBRARY_PATH", "PATH", "PYTHONPATH"})
    if (const char* value = std::getenv(name)) command.push_back(fmt::format("{}={}", name, value));
  command.insert(command.end(), {Python(), ShareDirectory() / "python" / "record_models.py",
                                 ProgramDirectory(), ShareDirectory()});
  return command;
}

}  // namespace

std::optional<std::string> ReceivePacket(int socket, Duration limit) {
  const TimePoint deadline = SystemClock().Now() + limit;
  std::array<char, 8192> packet{};
  while (true) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - SystemClock().Now());
    pollfd readable{.fd = socket, .events = POLLIN, .revents = 0};
    const int ready = left.count() > 0 ? ::poll(&readable, 1, static_cast<int>(left.count())) : 0;
    if (ready == 0) return std::nullopt;
    const ssize_t size = ready > 0 ? ::recv(socket, packet.data(), packet.size(), 0) : -1;
    if (size < 0 && errno == EINTR) continue;
    return std::string(packet.data(), size > 0 ? static_cast<size_t>(size) : 0);
  }
}

Result<ForkedProcess> ForkServer::Fork(const std::filesystem::path& readable, bool triton) {
  const std::string packet = readable.string() + std::string(triton ? 1 : 0, '\0');
  ASSIGN_OR_RETURN(auto data, ConnectedSockets(SOCK_STREAM));
  ASSIGN_OR_RETURN(auto status, ConnectedSockets(SOCK_SEQPACKET));
  const std::array<int, 2> theirs = {data.second.get(), status.second.get()};
  const std::lock_guard lock(mutex_);
  if (!control_.valid() || !SendWithDescriptors(control_.get(), packet, theirs)) {
    RETURN_IF_ERROR(Start());
    if (!SendWithDescriptors(control_.get(), packet, theirs))
      return Fail(ErrorCode::kUnavailable,
                  "the Python fork server ended as soon as it had started");
  }
  return ForkedProcess{std::move(data.first), std::move(status.first)};
}

Status ForkServer::Start() {
  control_.Reset();
  ASSIGN_OR_RETURN(auto control, ConnectedSockets(SOCK_SEQPACKET));
  SubprocessOptions options{.argv = ForkServerCommand(),
                            .fds = {{kForkServerDescriptor, control.second.get()}},
                            .stdout_path = "/dev/null",
                            .cores = options_.cores};
  if (!options_.log_directory.empty())
    options.stderr_path = options_.log_directory / "fork-server.log";

  std::promise<Status> launch;
  std::future<Status> launched = launch.get_future();
  owner_ = std::jthread([options, launch = std::move(launch)](const std::stop_token& stop) mutable {
    const Result<Subprocess> server = Subprocess::Start(options);
    launch.set_value(server ? Status() : tl::unexpected(server.error()));
    std::mutex idle;
    std::unique_lock lock(idle);
    std::condition_variable_any().wait(lock, stop, [] { return false; });
  });
  RETURN_IF_ERROR(launched.get());
  control.second.Reset();

  const std::optional<std::string> greeting =
      ReceivePacket(control.first.get(), kForkServerStartLimit);
  if (!greeting) return Fail(ErrorCode::kTimeout, "Python did not load PyTorch within two minutes");
  if (greeting->empty())
    return Fail(
        ErrorCode::kMissing,
        fmt::format(
            "a ModelNew needs a Python with PyTorch, and {} did not start the recorder: run "
            "tools/setup, or name one with WARPSMITH_PYTHON",
            Python()));
  control_ = std::move(control.first);
  return {};
}

}  // namespace warpsmith
