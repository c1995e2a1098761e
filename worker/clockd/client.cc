#include "worker/clockd/client.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "common/base/descriptors.h"
#include "common/wire/codec.h"
#include "worker/clockd/packets.h"

namespace warpsmith {
namespace {

constexpr size_t kMostBytes = 1 << 20;

}  // namespace

std::filesystem::path ClockdDirectory() {
  const char* named = std::getenv("WARPSMITH_CLOCKD");
  return named != nullptr && *named != '\0' ? named : kClockdDirectory;
}

Result<ClockdClient> ClockdClient::Connect(const std::filesystem::path& directory) {
  ASSIGN_OR_RETURN(const sockaddr_un address, ClockdAddress(directory));
  UniqueFd socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return ClockdClient(std::move(socket));
  if (errno == EACCES || errno == EPERM)
    return Fail(ErrorCode::kInvalidInput, std::string("this user may not open ") +
                                              address.sun_path +
                                              ": clockd's --user or --group must name it");
  return Fail(ErrorCode::kUnavailable, std::string("no clockd answers at ") + address.sun_path +
                                           " (" + std::strerror(errno) + ")");
}

Result<GpusSeen> ClockdClient::Ask(const ToClockd& question, Duration timeout) {
  const auto over = [&](const Error& error) {
    socket_.Reset();  // a late answer would be taken for the next one's
    return tl::unexpected<Error>(error);
  };
  const TimePoint deadline = SystemClock().Now() + timeout;
  // Whoever is refused at the door is told why before the end, so that an answer may lie there
  // although nothing can be sent.
  const Status sent = SendPacket(socket_.get(), Encode(question));
  for (;;) {
    auto bytes = ReceivePacket(socket_.get(), kMostBytes);
    if (!bytes) return over(sent ? bytes.error() : sent.error());
    if (*bytes) {
      auto answer = Decode<FromClockd>(**bytes);
      if (!answer) return over(answer.error());
      if (auto* seen = std::get_if<GpusSeen>(&*answer)) return std::move(*seen);
      const auto* refused = std::get_if<ClockRefused>(&*answer);
      return Fail(ErrorCode::kInvalidInput,
                  refused != nullptr ? refused->why : "clockd is of another release");
    }
    const Duration left = deadline - SystemClock().Now();
    if (left <= Duration{} || !WaitUntilReady(socket_.get(), POLLIN, left))
      return over({ErrorCode::kTimeout, "clockd did not answer in time"});
  }
}

}  // namespace warpsmith
