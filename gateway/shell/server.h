// HTTP/1.1 for the API, over TLS where there is a certificate: one thread for all connections, so
// that thousands may wait for their results. It owns the link to the coordinator.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/base/result.h"
#include "gateway/core/api.h"
#include "gateway/shell/coordinator_link.h"
#include "gateway/shell/oidc_issuer.h"

namespace warpsmith {

struct ServerSettings {
  std::string listen = "127.0.0.1:7480";  // host:port; port 0 takes a free one
  std::string certificate;                // PEM files; empty: plain HTTP, for this machine only
  std::string certificate_key;
  std::string tokens;  // file (core/access.h), read again when it changes; empty: nobody needs one
  bool holds_key = false;  // Without tokens, it then refuses operators' actions.
  OidcSettings oidc;
  std::string path_prefix;  // An Ingress may put it before every path.
  uint64_t most_body_bytes = 32 << 20;
  int most_connections = 4096;
  double requests_a_second = 1000;  // of each visitor; 0: no limit
  Duration drain_grace{};           // Stop waits at most this long for the connections to close.
};

class Server {
 public:
  // kInvalidInput: no address of this machine, one that others reach without tokens and
  // certificate, or files that cannot be used. kExhausted: the port is taken.
  static Result<std::unique_ptr<Server>> Open(ServerSettings settings, Api api,
                                              std::unique_ptr<GatewayLink> link);
  ~Server();

  std::string address() const;  // "http://127.0.0.1:7480"
  void Run();                   // until Stop
  void Stop();                  // thread-safe

 private:
  class Parts;
  explicit Server(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace warpsmith
