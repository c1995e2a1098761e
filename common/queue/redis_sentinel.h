// The address of a Redis primary that Sentinels watch: "sentinel:NAME@HOST:PORT,HOST:PORT". With
// "sentinels:", the Sentinels and the primary use TLS.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace warpsmith {

struct SentinelAddress {
  std::string primary;                 // The Sentinels know the primary by this name.
  std::string scheme;                  // This is "tcp:" or "tls:".
  std::vector<std::string> sentinels;  // Each is an ordinary address with that scheme.
};

// Returns nothing for an address of another form. It does not check the hosts and ports.
[[nodiscard]] inline std::optional<SentinelAddress> ParseSentinelAddress(const std::string& text) {
  const bool tls = text.starts_with("sentinels:");
  const size_t name = text.find(':') + 1;
  const size_t at = text.find('@');
  if ((!tls && !text.starts_with("sentinel:")) || at == std::string::npos || at == name)
    return std::nullopt;
  SentinelAddress address{text.substr(name, at - name), tls ? "tls:" : "tcp:", {}};
  for (size_t before = at; before != std::string::npos;) {
    const size_t comma = text.find(',', before + 1);
    address.sentinels.push_back(address.scheme + text.substr(before + 1, comma - before - 1));
    before = comma;
  }
  return address;
}

}  // namespace warpsmith
