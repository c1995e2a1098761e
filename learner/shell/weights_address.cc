#include "learner/shell/weights_address.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <optional>

#include "common/base/unique_fd.h"
#include "common/net/this_host.h"
#include "common/net/zmq_transport.h"

namespace warpsmith {
namespace {

constexpr std::string_view kTcp = "tcp://";

bool IsEveryInterface(const std::string& host) {
  return host == "0.0.0.0" || host == "[::]" || host == "*";
}

// This machine's own address on the way there. Nothing: the name is not known, or no way leads
// there yet.
std::optional<std::string> InterfaceTowards(const std::string& host) {
  const bool ipv6 = NeedsIpv6(host);
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_family = ipv6 ? AF_INET6 : AF_INET;
  wanted.ai_socktype = SOCK_DGRAM;
  const std::string name = host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  if (::getaddrinfo(name.c_str(), "9", &wanted, &found) != 0) return std::nullopt;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
  // Sends nothing: the kernel only looks for the way.
  const UniqueFd socket(::socket(wanted.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_storage own{};
  auto* const address = reinterpret_cast<sockaddr*>(&own);
  socklen_t size = sizeof own;
  char text[NI_MAXHOST] = "";
  if (::connect(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
      ::getsockname(socket.get(), address, &size) != 0 ||
      ::getnameinfo(address, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) != 0)
    return std::nullopt;
  return ipv6 ? "[" + std::string(text) + "]" : text;
}

}  // namespace

std::string DefaultWeightsEndpoint(const std::string& coordinator) {
  if (IsOfThisMachine(coordinator))
    return coordinator.starts_with("tcp://[") ? "tcp://[::1]:*" : "tcp://127.0.0.1:*";
  const std::string host = HostOf(coordinator);
  auto towards = IsEveryInterface(host) ? std::nullopt : InterfaceTowards(host);
  // The coordinator is here, under a name that others resolve otherwise (/etc/hosts of Debian).
  if (towards && IsLoopback(*towards)) towards.reset();
  return std::string(kTcp) + towards.value_or(NeedsIpv6(host) ? "[::]" : "0.0.0.0") + ":*";
}

Result<std::string> WeightsAddress(const std::string& coordinator, const std::string& bound) {
  if (IsOfThisMachine(bound) && !IsOfThisMachine(coordinator))
    return Fail(ErrorCode::kInvalidInput,
                "workers reach the coordinator at " + coordinator +
                    " from other machines, and could not pull weights from " + bound +
                    ": leave --weights-endpoint out, or name an interface that they reach; "
                    "--weights-address sets the advertised address");
  if (!bound.starts_with(kTcp) || !IsEveryInterface(HostOf(bound))) return bound;
  char name[256] = "localhost";
  ::gethostname(name, sizeof name - 1);
  return std::string(kTcp) + name + bound.substr(bound.rfind(':'));
}

}  // namespace warpsmith
