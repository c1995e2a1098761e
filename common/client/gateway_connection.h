// Carries a client's requests to the coordinator through a gateway, over HTTP(S) with a token.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "schema/client.h"

namespace warpsmith {

[[nodiscard]] inline bool IsGatewayAddress(std::string_view address) {
  return address.starts_with("https://") || address.starts_with("http://");
}

// Thread-compatible. It keeps one connection open, follows no redirect, and trusts the certificates
// in SSL_CERT_FILE or SSL_CERT_DIR in place of the system's.
class GatewayConnection {
 public:
  // The token comes from ReadGatewayToken, at the start and whenever the gateway rejects it.
  [[nodiscard]] static Result<std::unique_ptr<GatewayConnection>> Open(const std::string& url);
  ~GatewayConnection();

  // Returns the coordinator's reply, which may be a RequestFailed. It retries for `timeout` while
  // the gateway or the coordinator is unavailable, unless no gateway has ever responded.
  [[nodiscard]] Result<ClientReply> Call(const ClientRequest& request, Duration timeout);

 private:
  struct Session;
  explicit GatewayConnection(std::unique_ptr<Session> session);

  std::unique_ptr<Session> session_;
};

}  // namespace warpsmith
