#include "common/net/frame_socket.h"

#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/descriptors.h"

namespace warpsmith {
namespace {

constexpr uint32_t kMagic = 0x31465357;  // "WSF1"
constexpr size_t kReadChunk = 256 << 10;

// On the wire, in host byte order: both ends are on one host.
struct Header {
  uint32_t magic = kMagic;
  uint32_t descriptors = 0;
  uint64_t bytes = 0;
};
static_assert(sizeof(Header) == 16);

// Descriptors arrive in the kernel's control messages; SCM_RIGHTS takes far more than we allow.
union ControlBuffer {
  cmsghdr alignment;
  char bytes[CMSG_SPACE(sizeof(int) * kMaxFrameDescriptors)];
};

bool PeerGone(int error) {
  return error == EPIPE || error == ECONNRESET || error == ENOTCONN || error == EBADF;
}

// Polls without sleeping until `awake_until`, and then sleeps until `deadline`.
bool WaitFor(int fd, short events, TimePoint deadline, TimePoint awake_until = {}) {
  while (std::chrono::steady_clock::now() < awake_until)
    if (WaitUntilReady(fd, events, {})) return true;
  return WaitUntilReady(fd, events, deadline - std::chrono::steady_clock::now());
}

void TakeDescriptors(msghdr& message, std::vector<UniqueFd>& into) {
  for (cmsghdr* part = CMSG_FIRSTHDR(&message); part; part = CMSG_NXTHDR(&message, part)) {
    if (part->cmsg_level != SOL_SOCKET || part->cmsg_type != SCM_RIGHTS) continue;
    const size_t count = (part->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    for (size_t i = 0; i < count; ++i) {
      int fd;
      std::memcpy(&fd, CMSG_DATA(part) + i * sizeof(int), sizeof fd);
      into.emplace_back(fd);
    }
  }
}

}  // namespace

Result<std::pair<FrameSocket, FrameSocket>> FrameSocket::MakePair() {
  ASSIGN_OR_RETURN(auto ends, MakeSocketPair(SOCK_STREAM));
  return std::pair(FrameSocket(std::move(ends.first)), FrameSocket(std::move(ends.second)));
}

Status FrameSocket::Send(std::span<const char> bytes, std::span<const int> fds, Duration timeout) {
  if (bytes.size() > kMaxFrameBytes || fds.size() > kMaxFrameDescriptors)
    return Fail(ErrorCode::kInvalidInput, "a frame of " + std::to_string(bytes.size()) +
                                              " bytes and " + std::to_string(fds.size()) +
                                              " descriptors is over the limit");
  const TimePoint deadline = std::chrono::steady_clock::now() + timeout;
  const Header header{kMagic, static_cast<uint32_t>(fds.size()), bytes.size()};

  size_t sent = 0;
  const size_t total = sizeof header + bytes.size();
  while (sent < total) {
    const size_t of_head = std::min(sent, sizeof header);
    // Descriptors travel with the first byte.
    const ssize_t n = SendWithDescriptors(
        fd_.get(), sent == 0 ? fds : std::span<const int>(), MSG_DONTWAIT,
        std::string_view(reinterpret_cast<const char*>(&header), sizeof header).substr(of_head),
        std::string_view(bytes.data(), bytes.size()).substr(sent - of_head));
    if (n >= 0) {
      sent += static_cast<size_t>(n);
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      if (!WaitFor(fd_.get(), POLLOUT, deadline)) {
        if (sent > 0) Shutdown();
        return Fail(ErrorCode::kTimeout, "sending a frame to the peer timed out");
      }
    } else if (errno != EINTR) {
      const int error = errno;
      if (sent > 0) Shutdown();
      if (PeerGone(error)) return Fail(ErrorCode::kUnavailable, "the peer disconnected");
      return Fail(ErrorCode::kInternal, std::string("sendmsg: ") + std::strerror(error));
    }
  }
  return {};
}

tl::unexpected<Error> FrameSocket::Corrupt(const std::string& why) {
  Shutdown();
  header_.clear();
  partial_ = Frame{};
  return Fail(ErrorCode::kCorrupt, why);
}

Result<bool> FrameSocket::ReadSome(size_t want) {
  std::string& into = header_.size() < sizeof(Header) ? header_ : partial_.bytes;
  const size_t before = into.size();
  into.resize(before + want);
  iovec part{into.data() + before, want};
  ControlBuffer control;
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control.bytes;
  message.msg_controllen = sizeof control.bytes;

  const ssize_t n = ::recvmsg(fd_.get(), &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  const int error = errno;
  into.resize(before + static_cast<size_t>(std::max<ssize_t>(n, 0)));
  if (n < 0) {
    if (error == EAGAIN || error == EWOULDBLOCK || error == EINTR) return false;
    if (PeerGone(error)) return Fail(ErrorCode::kUnavailable, "the peer disconnected");
    return Fail(ErrorCode::kInternal, std::string("recvmsg: ") + std::strerror(error));
  }
  TakeDescriptors(message, partial_.fds);
  if (n == 0) return Fail(ErrorCode::kUnavailable, "the peer disconnected");
  if ((message.msg_flags & MSG_CTRUNC) || partial_.fds.size() > kMaxFrameDescriptors)
    return Corrupt("a frame with too many descriptors");
  return true;
}

Result<Frame> FrameSocket::Receive(Duration timeout) {
  const TimePoint began = std::chrono::steady_clock::now(), deadline = began + timeout;
  const TimePoint awake_until = began + std::min(awake_, timeout);
  for (;;) {
    size_t want = sizeof(Header) - header_.size();
    if (want == 0) {
      Header header;
      std::memcpy(&header, header_.data(), sizeof header);
      if (header.magic != kMagic) return Corrupt("a malformed frame");
      if (header.bytes > kMaxFrameBytes)
        return Corrupt("a frame of " + std::to_string(header.bytes) + " bytes is over the limit");
      if (partial_.fds.size() > header.descriptors || header.descriptors > kMaxFrameDescriptors)
        return Corrupt("a frame whose descriptors do not match its header");
      if (partial_.bytes.size() == header.bytes) {
        if (partial_.fds.size() != header.descriptors)
          return Corrupt("a frame whose descriptors do not match its header");
        header_.clear();
        return std::exchange(partial_, Frame{});
      }
      // Memory grows with what really comes, not with what a header claims.
      want = std::min<uint64_t>(header.bytes - partial_.bytes.size(), kReadChunk);
    }
    ASSIGN_OR_RETURN(const bool progressed, ReadSome(want));
    if (!progressed && !WaitFor(fd_.get(), POLLIN, deadline, awake_until))
      return Fail(ErrorCode::kTimeout, "receiving a frame timed out");
  }
}

void FrameSocket::Shutdown() { ::shutdown(fd_.get(), SHUT_RDWR); }

}  // namespace warpsmith
