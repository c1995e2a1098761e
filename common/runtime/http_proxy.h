// Chooses the proxy of an HTTP request. Every libcurl client that may use a proxy asks here.
#pragma once

#include <curl/curl.h>

#include <string>

namespace warpsmith {

// Returns whether the URL's host is a loopback or wildcard address. It resolves no name.
[[nodiscard]] bool IsLoopbackUrl(const std::string& url);

// The variables http_proxy, https_proxy, all_proxy and no_proxy mean what they mean to curl. A
// request to a loopback or wildcard address never uses a proxy, which could not reach that address
// and would see the request's key.
class HttpProxy {
 public:
  HttpProxy() = default;  // The connection is direct.
  [[nodiscard]] static HttpProxy For(const std::string& url);

  void ApplyTo(CURL* easy) const;
  // Returns a suffix for an error message that names the proxy without its credentials. It is
  // empty for a direct connection, and for a response that came through a TLS tunnel.
  [[nodiscard]] std::string Note(bool has_response) const;

 private:
  std::string address_;
  std::string note_;
  bool tunnels_ = false;
};

}  // namespace warpsmith
