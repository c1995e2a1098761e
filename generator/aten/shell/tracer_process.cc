#include "generator/aten/shell/tracer_process.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <set>
#include <string_view>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr int kChildDescriptor = 3;
constexpr Duration kStartLimit = std::chrono::minutes(5);
constexpr size_t kMaxAnswerBytes = size_t{256} << 20;

tl::unexpected<Error> TracerEnded() {
  return Fail(ErrorCode::kUnavailable, "the tracer's process ended");
}

}  // namespace

Result<TracerProcess> TracerProcess::Start() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Fail(ErrorCode::kExhausted, "no file descriptor is left for the tracer's process");
  TracerProcess process;
  process.socket_ = UniqueFd(ends[0]);
  {
    const UniqueFd theirs(ends[1]);
    const SubprocessOptions options{
        .argv = {"/usr/bin/env", Python(), ShareDirectory() / "python" / "trace_graphs.py"},
        .fds = {{kChildDescriptor, theirs.get()}},
        // Fake tensors need no device, and one hash seed gives equal tasks equal traces.
        .env = {{"CUDA_VISIBLE_DEVICES", ""}, {"OMP_NUM_THREADS", "1"}, {"PYTHONHASHSEED", "0"}},
        .stdout_path = "/dev/null"};
    ASSIGN_OR_RETURN(process.child_, Subprocess::Start(options));
  }
  const auto greeting = process.ReadLine(kStartLimit);
  if (greeting) return process;
  if (greeting.error().code == ErrorCode::kTimeout) return tl::unexpected(greeting.error());
  return Fail(ErrorCode::kMissing,
              fmt::format("tracing needs a Python with PyTorch, and {} did not load it: run "
                          "tools/setup, or name one with WARPSMITH_PYTHON",
                          Python()));
}

std::string TracerProcess::Version() {
  const auto package = ShareDirectory() / "python" / "warpsmith";
  std::set<std::filesystem::path> files = {package / "plans" / "arithmetic.py",
                                           package / "importer" / "check.py"};
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(package / "graphs", error))
    if (entry.path().extension() == ".py") files.insert(entry.path());
  Sha256 digest;
  for (const auto& file : files) digest.Update(ReadFile(file).value_or(""));
  return digest.Finish();
}

Result<std::string> TracerProcess::Ask(const std::string& request, Duration limit) {
  const std::string line = request + "\n";
  for (std::string_view rest = line; !rest.empty();) {
    const ssize_t sent = ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return TracerEnded();
    if (sent > 0) rest.remove_prefix(static_cast<size_t>(sent));
  }
  return ReadLine(limit);
}

// The process sends nothing after a line until it gets the next request.
Result<std::string> TracerProcess::ReadLine(Duration limit) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  std::string line;
  std::array<char, 1 << 16> buffer{};
  while (!line.ends_with('\n')) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return Fail(ErrorCode::kTimeout, "the tracer exceeded its time limit");
    pollfd readable{.fd = socket_.get(), .events = POLLIN, .revents = 0};
    if (::poll(&readable, 1, static_cast<int>(std::min<int64_t>(left.count(), 60'000))) <= 0)
      continue;
    const ssize_t received = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (received < 0 && errno == EINTR) continue;
    if (received <= 0 || line.size() > kMaxAnswerBytes) return TracerEnded();
    line.append(buffer.data(), static_cast<size_t>(received));
  }
  return line;
}

}  // namespace warpsmith
