#include "common/runtime/line_process.h"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "common/base/descriptors.h"
#include "common/runtime/files.h"
#include "common/runtime/suspension.h"

namespace warpsmith {

Result<std::string> LineProcess::Ask(const std::optional<std::string>& request, Duration limit,
                                     const std::stop_token& stop) {
  Result<std::string> reply = Exchange(request ? *request + "\n" : "", limit, stop);
  if (!reply) child_ = Subprocess();
  return reply;
}

Status LineProcess::Start() {
  if (running()) return {};
  UniqueFd theirs;
  ASSIGN_OR_RETURN(std::tie(socket_, theirs), MakeSocketPair(SOCK_STREAM));
  std::error_code ignored;
  if (std::filesystem::is_regular_file(program_.stderr_path, ignored))
    std::filesystem::remove(program_.stderr_path, ignored);
  SubprocessOptions program = program_;
  for (const int fd : descriptors_) program.fds[fd] = theirs.get();
  ASSIGN_OR_RETURN(child_, Subprocess::Start(program));
  return {};
}

Result<std::string> LineProcess::Exchange(std::string_view unsent, Duration limit,
                                          const std::stop_token& stop) {
  constexpr Duration kPoll = std::chrono::milliseconds(100);
  constexpr size_t kMaxReplyBytes = size_t{256} << 20;
  const TimePoint deadline = RunningClock().Now() + limit;
  std::string reply;
  std::array<char, 1 << 16> bytes{};
  while (!stop.stop_requested() && RunningClock().Now() < deadline) {
    const int fd = socket_.get();
    if (!WaitUntilReady(fd, unsent.empty() ? POLLIN : POLLOUT, kPoll)) continue;
    const ssize_t size =
        unsent.empty() ? ::recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT)
                       : ::send(fd, unsent.data(), unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (size <= 0) return Fail(ErrorCode::kUnavailable, WhyItEnded());
    if (!unsent.empty()) {
      unsent.remove_prefix(static_cast<size_t>(size));
      continue;
    }
    reply.append(bytes.data(), static_cast<size_t>(size));
    if (reply.ends_with('\n')) return reply.substr(0, reply.size() - 1);
    if (reply.size() > kMaxReplyBytes)
      return Fail(ErrorCode::kInvalidInput, "its reply is larger than 256 MiB");
  }
  return Fail(ErrorCode::kTimeout,
              fmt::format("it did not finish within {} s",
                          std::chrono::duration_cast<std::chrono::seconds>(limit).count()));
}

std::string LineProcess::WhyItEnded() {
  const ExitReport end = child_.Wait(std::chrono::seconds(1)).value_or(ExitReport{});
  if (end.signal != 0) return fmt::format("it was killed by signal {}", end.signal);
  std::string log = ReadFile(program_.stderr_path).value_or("");
  log.erase(log.find_last_not_of(" \n") + 1);
  if (log.empty()) return fmt::format("it exited with status {}", end.status);
  return log.substr(log.rfind('\n') + 1).substr(0, 400);
}

}  // namespace warpsmith
