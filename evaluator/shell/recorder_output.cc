#include "evaluator/shell/recorder_output.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <string_view>
#include <utility>

#include "common/base/descriptors.h"
#include "evaluator/recorder/core/recording_format.h"

namespace warpsmith {

std::variant<std::string, Outcome> ReadRecorderLine(int fd, Duration limit) {
  const TimePoint deadline = SystemClock().Now() + limit;
  std::string line;
  std::array<char, 65536> buffer{};
  while (line.size() <= kMaxRecordingBytes) {
    const Duration left = deadline - SystemClock().Now();
    if (left <= Duration{} || !WaitUntilReady(fd, POLLIN, left))
      return ResourceError{fmt::format("the host code ran for more than {:g} s in one case",
                                       std::chrono::duration<double>(limit).count())};
    const ssize_t got = read(fd, buffer.data(), buffer.size());
    if (got < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (got <= 0) return std::string();
    const std::string_view chunk(buffer.data(), static_cast<size_t>(got));
    const size_t end = chunk.find('\n');
    line += chunk.substr(0, end);
    if (end != std::string_view::npos) return line;
  }
  return ResourceError{
      fmt::format("the recording of the host code exceeds {} MiB", kMaxRecordingBytes >> 20)};
}

RecordResult RecordingFromLine(const std::string& line) {
  auto recording = ParseRecording(line);
  if (recording) return std::move(*recording);
  constexpr size_t kMaxReasonBytes = 200;
  std::string reason = recording.error().message.substr(0, kMaxReasonBytes);
  std::ranges::replace_if(
      reason, [](char c) { return c < ' ' || c > '~'; }, '?');
  return Rejected{"the host code corrupted its recording: " + reason, RejectionKind::kCheat};
}

Outcome RecorderDeath(const ExitReport& exit) {
  if (exit.signal == SIGKILL || exit.signal == SIGXCPU)
    return ResourceError{"the host code exceeded its CPU time or memory limit"};
  if (exit.signal != 0)
    return LaunchError{fmt::format("the host code crashed with signal {}", exit.signal)};
  return LaunchError{fmt::format("the host code exited with status {}", exit.status)};
}

}  // namespace warpsmith
