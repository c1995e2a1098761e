#include "common/net/peer_user.h"

#include <fmt/format.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>

#include "common/base/unique_fd.h"

namespace warpsmith {
namespace {

// Both members are in network byte order. An IPv4 address has its IPv4-mapped form.
struct TcpEndpoint {
  std::array<uint32_t, 4> address{};
  uint16_t port = 0;

  [[nodiscard]] bool IsIpv4() const {
    return address[0] == 0 && address[1] == 0 && address[2] == htonl(0xffff);
  }
};

struct TcpEndpoints {
  TcpEndpoint own, peer;
};

std::optional<TcpEndpoint> TcpEndpointOf(int socket, decltype(::getsockname)* name_of) {
  sockaddr_in6 name{};
  socklen_t size = sizeof name;
  if (name_of(socket, reinterpret_cast<sockaddr*>(&name), &size) != 0) return std::nullopt;
  if (name.sin6_family == AF_INET6)
    return TcpEndpoint{std::bit_cast<std::array<uint32_t, 4>>(name.sin6_addr), name.sin6_port};
  if (name.sin6_family != AF_INET) return std::nullopt;
  sockaddr_in ipv4{};
  std::memcpy(&ipv4, &name, sizeof ipv4);
  return TcpEndpoint{{0, 0, htonl(0xffff), ipv4.sin_addr.s_addr}, ipv4.sin_port};
}

std::optional<TcpEndpoints> TcpEndpointsOf(int socket) {
  const auto own = TcpEndpointOf(socket, ::getsockname);
  const auto peer = TcpEndpointOf(socket, ::getpeername);
  if (!own || !peer) return std::nullopt;
  return TcpEndpoints{*own, *peer};
}

// Returns the kernel's record of the peer's socket.
std::optional<inet_diag_msg> QuerySockDiag(const TcpEndpoints& ends) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = AF_INET6;  // The kernel also looks up IPv4-mapped addresses.
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = ends.peer.port;
  id.idiag_dport = ends.own.port;
  std::memcpy(id.idiag_src, ends.peer.address.data(), sizeof id.idiag_src);
  std::memcpy(id.idiag_dst, ends.own.address.data(), sizeof id.idiag_dst);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  const UniqueFd kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (!kernel.valid() || ::send(kernel.get(), &request, sizeof request, 0) < 0 ||
      ::recv(kernel.get(), &reply, sizeof reply, MSG_DONTWAIT) != sizeof reply ||
      reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  return reply.body;
}

std::string ProcNotation(const TcpEndpoint& end, bool ipv6_table) {
  std::string text;
  for (size_t word = ipv6_table ? 0 : 3; word < end.address.size(); ++word)
    text += fmt::format("{:08X}", end.address.at(word));
  return fmt::format("{}:{:04X}", text, ntohs(end.port));
}

std::optional<uid_t> FindInProcTable(const TcpEndpoints& ends, bool ipv6_table) {
  const std::string wanted = fmt::format(": {} {} ", ProcNotation(ends.peer, ipv6_table),
                                         ProcNotation(ends.own, ipv6_table));
  std::ifstream table(ipv6_table ? "/proc/self/net/tcp6" : "/proc/self/net/tcp");
  for (std::string line; std::getline(table, line);) {
    const size_t found = line.find(wanted);
    if (found == std::string::npos) continue;
    std::istringstream columns(line.substr(found + wanted.size()));
    std::string state, queues, timer, retransmissions, probes;
    uid_t user = 0;
    uint64_t inode = 0;
    columns >> state >> queues >> timer >> retransmissions >> user >> probes >> inode;
    if (inode != 0) return user;
  }
  return std::nullopt;
}

}  // namespace

std::optional<uid_t> PeerUserFromProc(int socket) {
  const auto ends = TcpEndpointsOf(socket);
  if (!ends) return std::nullopt;
  const auto user = ends->peer.IsIpv4() ? FindInProcTable(*ends, false) : std::nullopt;
  return user ? user : FindInProcTable(*ends, true);
}

std::optional<uid_t> PeerUserOf(int socket) {
  if (const auto ends = TcpEndpointsOf(socket)) {
    const auto peer = QuerySockDiag(*ends);
    if (!peer) return PeerUserFromProc(socket);
    // A closed socket has no inode and seems to be root's. If no socket matches, the kernel returns
    // one that listens on the peer's port.
    if (peer->idiag_inode == 0 || peer->id.idiag_dport != ends->own.port) return std::nullopt;
    return peer->idiag_uid;
  }
  int family = AF_UNSPEC;
  ucred peer{};
  socklen_t family_size = sizeof family, peer_size = sizeof peer;
  if (::getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &family, &family_size) != 0 ||
      family != AF_UNIX || ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) != 0)
    return std::nullopt;
  return peer.uid;
}

bool PeerIsOwner(int socket) {
  const auto user = PeerUserOf(socket);
  return user && (*user == ::geteuid() || *user == 0);
}

}  // namespace warpsmith
