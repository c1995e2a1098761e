// Decides whether a host name stands for this network namespace.
#pragma once

#include <string>
#include <vector>

namespace warpsmith {

// Returns the endpoints of an address, which separates those of alternative servers by commas.
[[nodiscard]] std::vector<std::string> EndpointsOf(const std::string& address);

// Returns whether a socket must use IPv6 to reach or bind `host`. A name that has both kinds of
// address uses IPv4. A name that does not resolve yet uses IPv6 only on a machine without IPv4.
[[nodiscard]] bool NeedsIpv6(const std::string& host);

// Returns the IPv4 addresses of `host`, or else its IPv6 addresses, sorted and each once.
[[nodiscard]] std::vector<std::string> AddressesInOneFamily(const std::string& host);

// Returns the host of the first "tcp://HOST:PORT" endpoint. An IPv6 address keeps its brackets.
[[nodiscard]] std::string HostOf(const std::string& endpoint);

// Returns whether `host` resolves to a loopback address. An unknown name does not.
[[nodiscard]] bool IsLoopback(const std::string& host);

// Returns whether `host` resolves to a loopback or wildcard address, or to an interface's address.
[[nodiscard]] bool IsThisHost(const std::string& host);

}  // namespace warpsmith
