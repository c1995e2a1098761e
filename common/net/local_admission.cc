#include "common/net/local_admission.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <thread>
#include <vector>

#include "common/base/parse.h"
#include "common/net/connection_handle.h"
#include "common/net/peer_user.h"

namespace warpsmith {
namespace {

constexpr auto kDiscardTimeout = std::chrono::seconds(2);

}  // namespace

bool LocalAdmission::IsAcceptedConnection(int fd) const {
  int listens = 0;
  socklen_t size = sizeof listens;
  if (::getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens != 0)
    return false;
  sockaddr_un name{};
  size = sizeof name;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&name), &size) != 0) return false;
  if (name.sun_family == AF_UNIX) {
    std::string path(name.sun_path, sizeof name.sun_path);
    if (path[0] == '\0') path[0] = '@';  // This is ZeroMQ's notation for an abstract socket.
    return endpoint_ == "ipc://" + path.substr(0, path.find('\0'));
  }
  if (name.sun_family != AF_INET && name.sun_family != AF_INET6) return false;
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  sockaddr_in ip{};
  std::memcpy(&ip, &name, sizeof ip);
  if (!endpoint_.starts_with("tcp://") ||
      !endpoint_.ends_with(":" + std::to_string(ntohs(ip.sin_port))))
    return false;
  // A socket that is only bound has no peer. Unlike getpeername, this also finds one after a reset.
  size = sizeof ip;
  return ::getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &ip, &size) == 0 || errno != ENOTCONN;
}

bool LocalAdmission::CloseOtherUsersConnections() {
  std::set<ino_t> admitted;
  std::vector<ConnectionHandle> refused;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    const ConnectionHandle connection(
        ParseWhole<int>(entry->path().filename().string()).value_or(-1));
    if (!connection.IsOpen()) continue;
    const bool is_known = admitted_.contains(connection.inode());
    if (!is_known && !IsAcceptedConnection(connection.fd())) continue;
    if (is_known || PeerIsOwner(connection.fd())) {
      admitted.insert(connection.inode());
    } else if (connection.IsOpen()) {
      connection.Close();
      refused.push_back(connection);
    }
  }
  if (error) return false;
  admitted_ = std::move(admitted);
  const auto deadline = std::chrono::steady_clock::now() + kDiscardTimeout;
  while (std::ranges::any_of(refused, &ConnectionHandle::IsOpen)) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  return true;
}

}  // namespace warpsmith
