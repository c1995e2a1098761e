#include "evaluator/shell/line_process.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "common/runtime/files.h"
#include "common/runtime/suspension.h"

namespace warpsmith {

Result<std::string> LineProcess::Ask(const std::string& request, Duration limit,
                                     const std::stop_token& stop) {
  if (!child_ || !child_->running()) RETURN_IF_ERROR(Start());
  std::optional<MemoryWatch::Guard> guard;
  if (memory_bytes_ > 0) guard.emplace(watch_, child_->pid(), MemoryLimit{.bytes = memory_bytes_});
  Result<std::string> reply = Exchange(request + "\n", limit, stop);
  if (guard && guard->Finish())
    reply = Fail(ErrorCode::kExhausted,
                 fmt::format("it exceeded its memory limit of {} MiB", memory_bytes_ >> 20));
  if (!reply) child_.reset();
  return reply;
}

Status LineProcess::Start() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Fail(ErrorCode::kExhausted, std::string("socketpair: ") + std::strerror(errno));
  socket_ = UniqueFd(ends[0]);
  const UniqueFd theirs(ends[1]);
  std::error_code ignored;
  std::filesystem::remove(program_.stderr_path, ignored);
  SubprocessOptions program = program_;
  program.fds = {{0, theirs.get()}, {1, theirs.get()}};
  ASSIGN_OR_RETURN(child_, Subprocess::Start(program));
  return {};
}

Result<std::string> LineProcess::Exchange(const std::string& line, Duration limit,
                                          const std::stop_token& stop) {
  constexpr int kPollMs = 100;
  const TimePoint deadline = RunningClock().Now() + limit;
  std::string_view unsent = line;
  std::string reply;
  std::array<char, 8192> bytes{};
  while (!stop.stop_requested() && RunningClock().Now() < deadline) {
    pollfd ready{.fd = socket_.get(), .events = POLLOUT, .revents = 0};
    if (unsent.empty()) ready.events = POLLIN;
    if (::poll(&ready, 1, kPollMs) <= 0) continue;
    const ssize_t size = unsent.empty() ? ::recv(ready.fd, bytes.data(), bytes.size(), MSG_DONTWAIT)
                                        : ::send(ready.fd, unsent.data(), unsent.size(),
                                                 MSG_DONTWAIT | MSG_NOSIGNAL);
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (size <= 0) return Fail(ErrorCode::kUnavailable, WhyItEnded());
    if (!unsent.empty()) {
      unsent.remove_prefix(static_cast<size_t>(size));
      continue;
    }
    reply.append(bytes.data(), static_cast<size_t>(size));
    if (reply.ends_with('\n')) return reply.substr(0, reply.size() - 1);
  }
  return Fail(ErrorCode::kTimeout,
              fmt::format("it did not finish within {} s",
                          std::chrono::duration_cast<std::chrono::seconds>(limit).count()));
}

std::string LineProcess::WhyItEnded() {
  const ExitReport end =
      child_ ? child_->Wait(std::chrono::seconds(1)).value_or(ExitReport{}) : ExitReport{};
  if (end.signal != 0) return fmt::format("it was killed by signal {}", end.signal);
  std::string log = ReadFile(program_.stderr_path).value_or("");
  log.erase(log.find_last_not_of(" \n") + 1);
  if (log.empty()) return fmt::format("it exited with status {}", end.status);
  return log.substr(log.rfind('\n') + 1).substr(0, 400);
}

Result<Json> AskForJson(LineProcess& child, const Json& request, Duration limit,
                        const std::stop_token& stop) {
  ASSIGN_OR_RETURN(const std::string line, child.Ask(JsonLine(request), limit, stop));
  Json reply = ParseJson(line);
  if (!reply.is_object()) return Fail(ErrorCode::kCorrupt, "its reply is not a JSON object");
  if (reply.contains("error")) return Fail(ErrorCode::kInternal, reply.value("error", ""));
  return reply;
}

}  // namespace warpsmith
