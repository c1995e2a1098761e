#include "worker/clockd/packets.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace warpsmith {

Result<sockaddr_un> ClockdAddress(const std::filesystem::path& directory) {
  const std::string path = directory / "socket";
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path)
    return Fail(ErrorCode::kInvalidInput,
                path + " is too long for a socket; choose another folder for clockd");
  std::memcpy(address.sun_path, path.c_str(), path.size() + 1);
  return address;
}

Status SendPacket(int socket, std::string_view bytes) {
  if (::send(socket, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) return {};
  if (errno == EAGAIN || errno == EWOULDBLOCK)
    return Fail(ErrorCode::kExhausted, "the peer does not read");
  return Fail(ErrorCode::kUnavailable,
              std::string("the peer disconnected: ") + std::strerror(errno));
}

Result<std::optional<std::string>> ReceivePacket(int socket, size_t most) {
  std::string bytes(most, '\0');
  const auto receive = [&] { return ::recv(socket, bytes.data(), most, MSG_DONTWAIT | MSG_TRUNC); };
  ssize_t size = receive();
  // Of a peer that went without reading everything this comes first, and then its last words.
  if (size < 0 && errno == ECONNRESET) size = receive();
  if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
    return std::optional<std::string>();
  if (size <= 0) return Fail(ErrorCode::kUnavailable, "the peer disconnected");
  if (static_cast<size_t>(size) > most)
    return Fail(ErrorCode::kCorrupt, "a message of " + std::to_string(size) + " bytes");
  bytes.resize(static_cast<size_t>(size));
  return std::optional(std::move(bytes));
}

}  // namespace warpsmith
