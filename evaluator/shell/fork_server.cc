#include "evaluator/shell/fork_server.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <utility>

#include "common/base/descriptors.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {
namespace {

constexpr int kForkServerDescriptor = 3;
constexpr Duration kForkServerStartLimit = std::chrono::minutes(2);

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
  if (!WaitUntilReady(socket, POLLIN, limit)) return std::nullopt;
  std::array<char, 8192> packet{};
  const ssize_t size = ::recv(socket, packet.data(), packet.size(), 0);
  return std::string(packet.data(), size > 0 ? static_cast<size_t>(size) : 0);
}

Result<ForkedProcess> ForkServer::Fork(const std::filesystem::path& readable, bool triton) {
  const std::string packet = readable.string() + std::string(triton ? 1 : 0, '\0');
  ASSIGN_OR_RETURN(auto data, MakeSocketPair(SOCK_STREAM));
  ASSIGN_OR_RETURN(auto status, MakeSocketPair(SOCK_SEQPACKET));
  const std::array<int, 2> theirs = {data.second.get(), status.second.get()};
  const std::lock_guard lock(mutex_);
  if (!control_.valid() || SendWithDescriptors(control_.get(), theirs, MSG_DONTWAIT, packet) <= 0) {
    RETURN_IF_ERROR(Start());
    if (SendWithDescriptors(control_.get(), theirs, MSG_DONTWAIT, packet) <= 0)
      return Fail(ErrorCode::kUnavailable,
                  "the Python fork server ended as soon as it had started");
  }
  return ForkedProcess{std::move(data.first), std::move(status.first)};
}

Status ForkServer::Start() {
  control_.Reset();
  ASSIGN_OR_RETURN(auto control, MakeSocketPair(SOCK_SEQPACKET));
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
