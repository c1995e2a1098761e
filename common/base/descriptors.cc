#include "common/base/descriptors.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "common/base/check.h"

namespace warpsmith {
namespace {

Result<std::pair<UniqueFd, UniqueFd>> OwnedEnds(int status, const std::array<int, 2>& ends) {
  if (status == 0) return std::pair(UniqueFd(ends[0]), UniqueFd(ends[1]));
  return Fail(ErrorCode::kExhausted, std::string("no pipe or socket pair: ") +
                                         std::strerror(errno) +
                                         "; raise the limit of open files (ulimit -n)");
}

}  // namespace

Result<std::pair<UniqueFd, UniqueFd>> MakePipe(int flags) {
  std::array<int, 2> ends{};
  return OwnedEnds(::pipe2(ends.data(), flags | O_CLOEXEC), ends);
}

Result<std::pair<UniqueFd, UniqueFd>> MakeSocketPair(int type) {
  std::array<int, 2> ends{};
  return OwnedEnds(::socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends.data()), ends);
}

bool WaitUntilReady(int fd, int16_t events, Duration timeout) {
  const TimePoint start = std::chrono::steady_clock::now();
  for (Duration left = timeout;; left = timeout - (std::chrono::steady_clock::now() - start)) {
    const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
    pollfd entry{fd, events, 0};
    const int ready = ::poll(&entry, 1, static_cast<int>(std::clamp<int64_t>(ms, 0, 1'000'000)));
    if (ready > 0 || ms <= 0) return ready > 0;
  }
}

ssize_t SendWithDescriptors(int socket, std::span<const int> fds, int flags, std::string_view head,
                            std::string_view body) {
  constexpr size_t kMaxDescriptors = 253;  // This is the kernel's SCM_MAX_FD.
  CHECK(fds.size() <= kMaxDescriptors, "one message carries the descriptors");
  std::array parts = {iovec{const_cast<char*>(head.data()), head.size()},
                      iovec{const_cast<char*>(body.data()), body.size()}};
  msghdr message{.msg_iov = parts.data(), .msg_iovlen = parts.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int) * kMaxDescriptors)> control{};
  if (!fds.empty()) {
    message.msg_control = control.data();
    message.msg_controllen = CMSG_SPACE(fds.size_bytes());
    cmsghdr* const header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(fds.size_bytes());
    std::memcpy(CMSG_DATA(header), fds.data(), fds.size_bytes());
  }
  return ::sendmsg(socket, &message, flags | MSG_NOSIGNAL);
}

}  // namespace warpsmith
