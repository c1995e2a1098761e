#include "policy/agent/agent_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/descriptors.h"
#include "common/wire/json.h"
#include "policy/agent/agent_command.h"

namespace warpsmith {
namespace {

constexpr size_t kOutputTailBytes = 4096;
constexpr uint64_t kMaxOutputBytes = 64 << 20;
constexpr Duration kLauncherLimit = std::chrono::seconds(20);

}  // namespace

Status AgentProcess::Start(const AgentLaunch& launch) {
  ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
  UniqueFd output;
  ASSIGN_OR_RETURN(std::tie(pipe_, output), MakePipe());
  fcntl(pipe_.get(), F_SETFL, O_NONBLOCK);
  fchmod(output.get(), 0622);  // The agent may be another user, and may open /dev/stderr.
  // The worker's environment holds the models' keys, so the launcher starts without it.
  ASSIGN_OR_RETURN(
      launcher_,
      Subprocess::Start({.argv = {"/usr/bin/env", "-i", AgentProgramPath()},
                         .fds = {{1, output.get()}, {2, output.get()}, {3, ends.second.fd()}}}));
  channel_ = std::move(ends.first);
  ends.second = FrameSocket();
  // If the launcher has died, Read reports that.
  (void)channel_.Send(EncodeLaunch(launch), {}, kLauncherLimit);
  return {};
}

void AgentProcess::AddDescriptors(std::vector<pollfd>& descriptors) const {
  for (const int fd : {channel_.fd(), pipe_.get()}) descriptors.push_back({fd, POLLIN, 0});
}

void AgentProcess::ReadOutput() {
  std::string bytes(size_t{64} << 10, '\0');
  const ssize_t count = pipe_.valid() ? read(pipe_.get(), bytes.data(), bytes.size()) : 0;
  if (count == 0) pipe_ = UniqueFd();
  if (count <= 0) return;
  output_bytes_ += static_cast<uint64_t>(count);
  tail_.append(bytes, 0, static_cast<size_t>(count));
  if (tail_.size() > kOutputTailBytes) tail_.erase(0, tail_.size() - kOutputTailBytes);
}

void AgentProcess::Read() {
  if (!channel_.valid()) return;
  ReadOutput();
  if (output_bytes_ > kMaxOutputBytes)
    return Stop(fmt::format("wrote more than {} MiB of output", kMaxOutputBytes >> 20));
  Result<Frame> frame = channel_.Receive(Duration::zero());
  if (!frame && frame.error().code == ErrorCode::kTimeout) return;
  if (frame && !frame->fds.empty()) {
    listener_ = std::move(frame->fds.front());
    return;
  }
  if (frame && frame->bytes.starts_with(kNotStarted))
    ending_ = Fail(ErrorCode::kInvalidInput, frame->bytes.substr(kNotStarted.size()));
  Stop(frame ? frame->bytes : "lost its sandbox");
}

void AgentProcess::Stop(const std::string& why) {
  if (!ending_) ending_ = why;
  if (!channel_.valid()) return;
  channel_ = FrameSocket();
  launcher_.Wait(kLauncherLimit);
  launcher_ = Subprocess();
  ReadOutput();
  pipe_ = UniqueFd();
}

// Records hold UTF-8, and an agent may print anything.
std::string AgentProcess::output() const {
  return ParseJsonOrThrow(JsonLine(tail_)).get<std::string>();
}

}  // namespace warpsmith
