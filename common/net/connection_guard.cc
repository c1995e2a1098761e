#include "common/net/connection_guard.h"

#include <arpa/inet.h>
#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

namespace warpsmith {
namespace {

// What is not counted as delivered: frames and seals of a message; greetings; signs of life.
constexpr uint64_t kAroundMessage = 64;
constexpr uint64_t kBeforeMessages = 4096;
constexpr double kSignsOfLifePerS = 200;

uint64_t ReceivedOn(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_bytes_received : 0;
}

// Empty: it has gone already.
std::string AddressAtTheOtherEnd(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  char text[NI_MAXHOST] = "";
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0)
    ::getnameinfo(reinterpret_cast<sockaddr*>(&address), size, text, sizeof text, nullptr, 0,
                  NI_NUMERICHOST);
  return text;
}

}  // namespace

ConnectionGuard::ConnectionGuard(ConnectionLimits limits) : limits_(limits) {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0)
    limits_.connections = std::min<size_t>(limits_.connections, files.rlim_cur / 2);
}

void ConnectionGuard::Listen(const std::string& endpoint) {
  if (endpoint.starts_with("tcp://")) port_ = std::atoi(endpoint.c_str() + endpoint.rfind(':') + 1);
}

void ConnectionGuard::Dial(const std::string& endpoint) {
  Listen(endpoint);
  dials_ = true;
}

bool ConnectionGuard::IsOurs(int fd) const {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  const auto name_of = dials_ ? ::getpeername : ::getsockname;
  if (name_of(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0) return false;
  if (address.ss_family == AF_INET)
    return ntohs(reinterpret_cast<sockaddr_in&>(address).sin_port) == port_;
  if (address.ss_family == AF_INET6)
    return ntohs(reinterpret_cast<sockaddr_in6&>(address).sin6_port) == port_;
  return false;
}

void ConnectionGuard::Accepted(int fd, TimePoint now) {
  if (port_ == 0 || !IsOurs(fd)) return;
  Disconnected(fd);
  const Connection& connection = connections_[fd] = {.socket = ConnectionHandle(fd),
                                                     .address = AddressAtTheOtherEnd(fd),
                                                     .number = ++accepted_,
                                                     .delivered = kBeforeMessages,
                                                     .looked = now};
  crowds_[connection.address][connection.number] = fd;
  if (connections_.size() <= limits_.connections) return;
  if (const int other = OldestOfTheLargestCrowd(); other != fd) return TurnAway(other);
  // All others have been heard. One may be closed, and the word on its way.
  const auto closed = std::ranges::find_if(
      connections_, [](const auto& entry) { return !entry.second.socket.IsOpen(); });
  TurnAway(closed == connections_.end() ? NewestOfTheKeyWithMost().value_or(fd) : closed->first);
}

void ConnectionGuard::Disconnected(int fd) {
  const auto gone = connections_.extract(fd);
  if (gone && !gone.mapped().heard) LeaveCrowd(gone.mapped());
}

void ConnectionGuard::Delivered(int fd, size_t bytes, std::string_view key) {
  const auto found = connections_.find(fd);
  if (found == connections_.end()) return;
  found->second.delivered += bytes + kAroundMessage;
  if (std::exchange(found->second.heard, true)) return;
  found->second.key = key;
  LeaveCrowd(found->second);
}

int ConnectionGuard::OldestOfTheLargestCrowd() const {
  const auto largest = std::ranges::max_element(crowds_, {}, [](const auto& crowd) {
    return std::pair(crowd.second.size(), ~crowd.second.begin()->first);  // of equals the older
  });
  return largest->second.begin()->second;
}

std::optional<int> ConnectionGuard::NewestOfTheKeyWithMost() const {
  std::map<std::string_view, size_t> of_key;
  for (const auto& [fd, connection] : connections_)
    if (!connection.key.empty()) ++of_key[connection.key];
  const auto most = std::ranges::max_element(connections_, {}, [&](const auto& entry) {
    return std::pair(of_key[entry.second.key], entry.second.number);
  });
  return of_key[most->second.key] > 1 ? std::optional(most->first) : std::nullopt;
}

void ConnectionGuard::LeaveCrowd(const Connection& connection) {
  const auto crowd = crowds_.find(connection.address);
  crowd->second.erase(connection.number);
  if (crowd->second.empty()) crowds_.erase(crowd);
}

void ConnectionGuard::TurnAway(int fd) {
  if (connections_.at(fd).socket.Close()) ++turned_away_;
  Disconnected(fd);
}

void ConnectionGuard::Look(TimePoint now) {
  held_ = 0;
  for (auto& [fd, connection] : connections_) {
    const double seconds = std::chrono::duration<double>(now - connection.looked).count();
    connection.looked = now;
    const uint64_t received = ReceivedOn(fd);
    // What is allowed for is no credit.
    connection.delivered = std::min(
        received + kBeforeMessages,
        connection.delivered + static_cast<uint64_t>(std::ceil(seconds * kSignsOfLifePerS)));
    connection.held = received - std::min(received, connection.delivered);
    held_ += connection.held;
  }
  while (held_ > limits_.held_bytes) {
    const auto most = std::ranges::max_element(connections_, {},
                                               [](const auto& entry) { return entry.second.held; });
    held_ -= most->second.held;
    TurnAway(most->first);
  }
}

}  // namespace warpsmith
