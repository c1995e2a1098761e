#include "common/net/this_host.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <vector>

namespace warpsmith {
namespace {

// Returns an IP address as text, and an empty string for another family.
std::string NumericHost(const sockaddr* address) {
  if (address == nullptr) return "";
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  std::array<char, NI_MAXHOST> text{};
  if (::getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0)
    return "";
  return text.data();
}

std::vector<std::string> AddressesOf(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, nullptr, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next)
    addresses.push_back(NumericHost(one->ai_addr));
  return addresses;
}

bool IsLoopbackAddress(const std::string& address) {
  return address.starts_with("127.") || address == "::1";
}

bool IsIpv4Address(const std::string& address) { return address.find('.') != std::string::npos; }

std::vector<std::string> InterfaceAddresses() {
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) != 0) return {};
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owned(interfaces, &::freeifaddrs);
  std::vector<std::string> addresses;
  for (const ifaddrs* one = interfaces; one != nullptr; one = one->ifa_next)
    addresses.push_back(NumericHost(one->ifa_addr));
  return addresses;
}

}  // namespace

std::vector<std::string> EndpointsOf(const std::string& address) {
  std::vector<std::string> endpoints;
  // A socket's path may have a comma.
  size_t begin = 0;
  for (size_t comma = 0; (comma = address.find(",tcp://", begin)) != std::string::npos;
       begin = comma + 1)
    endpoints.push_back(address.substr(begin, comma - begin));
  endpoints.push_back(address.substr(begin));
  return endpoints;
}

std::vector<std::string> AddressesInOneFamily(const std::string& host) {
  std::vector<std::string> addresses = AddressesOf(host);
  if (std::ranges::any_of(addresses, IsIpv4Address))
    std::erase_if(addresses, [](const std::string& one) { return !IsIpv4Address(one); });
  std::ranges::sort(addresses);
  addresses.erase(std::ranges::unique(addresses).begin(), addresses.end());
  return addresses;
}

bool NeedsIpv6(const std::string& host) {
  if (host.starts_with('[')) return !IsIpv4Address(host);
  if (host == "*" || host == "lo") return false;
  if (const auto addresses = AddressesOf(host); !addresses.empty())
    return std::ranges::none_of(addresses, IsIpv4Address);
  const auto own = InterfaceAddresses();
  const auto has = [&](bool ipv4) {
    return std::ranges::any_of(own, [&](const std::string& address) {
      return !address.empty() && !IsLoopbackAddress(address) && IsIpv4Address(address) == ipv4;
    });
  };
  return has(false) && !has(true);
}

std::string HostOf(const std::string& endpoint) {
  const std::string first = EndpointsOf(endpoint).front();
  const size_t host = std::string_view("tcp://").size();
  return first.substr(host, first.rfind(':') - host);
}

bool IsLoopback(const std::string& host) {
  return std::ranges::any_of(AddressesOf(host), IsLoopbackAddress);
}

bool IsThisHost(const std::string& host) {
  std::vector<std::string> own = InterfaceAddresses();
  own.insert(own.end(), {"0.0.0.0", "::"});
  return std::ranges::any_of(AddressesOf(host), [&](const std::string& address) {
    return IsLoopbackAddress(address) || std::ranges::find(own, address) != own.end();
  });
}

}  // namespace warpsmith
