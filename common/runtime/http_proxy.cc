#include "common/runtime/http_proxy.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <sstream>
#include <string_view>

namespace warpsmith {
namespace {

// An IPv4 address has its IPv4-mapped form, in which it starts at bit kIpv4Offset.
using IpAddress = std::array<uint8_t, 16>;
constexpr size_t kIpv4Offset = 96;
constexpr size_t kIpAddressBits = 128;

std::optional<IpAddress> ParseIpAddress(const std::string& text) {
  IpAddress address{};
  for (const std::string& form : {text, "::ffff:" + text})
    if (::inet_pton(AF_INET6, form.c_str(), address.data()) == 1) return address;
  return std::nullopt;
}

// `network` is an address with an optional prefix length, as in 10.0.0.0/8.
bool IsInNetwork(const IpAddress& address, const std::string& network) {
  const size_t slash = network.find('/');
  const std::optional<IpAddress> first = ParseIpAddress(network.substr(0, slash));
  if (!first) return false;
  size_t bits = kIpAddressBits;
  if (slash != std::string::npos) {
    const std::string_view length = std::string_view(network).substr(slash + 1);
    if (std::from_chars(length.begin(), length.end(), bits).ec != std::errc()) return false;
    if (network.find(':') == std::string::npos) bits += kIpv4Offset;
  }
  for (size_t bit = 0; bit < std::min(bits, kIpAddressBits); ++bit)
    if (((address.at(bit / 8) ^ first->at(bit / 8)) & (0x80U >> (bit % 8))) != 0) return false;
  return true;
}

// Returns a host in lower case, without brackets and without a leading or trailing dot.
std::string CanonicalHost(std::string host) {
  host.erase(0, host.find_first_not_of("[."));
  host.erase(host.find_last_not_of("].") + 1);
  for (char& letter : host)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return host;
}

// `list` has domains and networks, as no_proxy does.
bool IsHostListed(const std::string& host, std::string list) {
  const std::optional<IpAddress> address = ParseIpAddress(host);
  std::ranges::replace(list, ',', ' ');
  std::istringstream entries(list);
  for (std::string entry; entries >> entry;) {
    entry = CanonicalHost(entry);
    if (entry == "*" || entry == host) return true;
    if (address ? IsInNetwork(*address, entry) : host.ends_with("." + entry)) return true;
  }
  return false;
}

// Returns an empty string if the URL is malformed or lacks the part.
std::string PartOfUrl(const std::string& url, CURLUPart part) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  char* text = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(),
                   CURLU_GUESS_SCHEME | CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK ||
      curl_url_get(parsed.get(), part, &text, 0) != CURLUE_OK)
    return "";
  const std::unique_ptr<char, decltype(&curl_free)> owned(text, curl_free);
  return text;
}

struct ProxyVariable {
  std::string name, value;
};

// Returns the first of these environment variables that is not empty.
ProxyVariable FirstVariableSet(std::initializer_list<const char*> names) {
  for (const char* name : names)
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0')
      return {name, value};
  return {};
}

}  // namespace

bool IsLoopbackUrl(const std::string& url) {
  // Servers print the wildcard address as their own, and a connection to it stays on this machine.
  constexpr const char* kThisMachine = "localhost,127.0.0.0/8,::1,0.0.0.0,::";
  return IsHostListed(CanonicalHost(PartOfUrl(url, CURLUPART_HOST)), kThisMachine);
}

HttpProxy HttpProxy::For(const std::string& url) {
  const bool tunnels = PartOfUrl(url, CURLUPART_SCHEME) == "https";
  // curl ignores HTTP_PROXY, because a CGI request can set it.
  const ProxyVariable variable =
      tunnels ? FirstVariableSet({"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"})
              : FirstVariableSet({"http_proxy", "all_proxy", "ALL_PROXY"});
  if (variable.value.empty()) return {};
  const std::string host = CanonicalHost(PartOfUrl(url, CURLUPART_HOST));
  if (IsLoopbackUrl(url) || IsHostListed(host, FirstVariableSet({"no_proxy", "NO_PROXY"}).value))
    return {};
  const std::string port = PartOfUrl(variable.value, CURLUPART_PORT);
  HttpProxy proxy;
  proxy.address_ = variable.value;
  proxy.tunnels_ = tunnels;
  proxy.note_ = fmt::format(" (through the proxy {}{}{} of {}; to bypass it, add {} to no_proxy)",
                            PartOfUrl(variable.value, CURLUPART_HOST), port.empty() ? "" : ":",
                            port, variable.name, host);
  return proxy;
}

void HttpProxy::ApplyTo(CURL* easy) const {
  curl_easy_setopt(easy, CURLOPT_PROXY, address_.c_str());
}

std::string HttpProxy::Note(bool has_response) const {
  return has_response && tunnels_ ? "" : note_;
}

}  // namespace warpsmith
