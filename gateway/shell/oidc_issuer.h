// Verifies the tokens of one OpenID Connect issuer with cjose. A thread of its own fetches the
// issuer's keys, so a slow issuer delays no request. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "gateway/core/access.h"

namespace warpsmith {

struct OidcSettings {
  ExpectedClaims expected;  // An empty issuer turns single sign-on off.
  std::string keys_url;     // Empty: the issuer's discovery document names it.
  std::string ca;           // This PEM file vouches for the issuer. Empty: the system's do.
  std::string bearer_file;  // The issuer gets this file's token with each request, if any.
};

class OidcIssuer {
 public:
  // Returns null without an issuer. It does not wait for the issuer, which may be down.
  [[nodiscard]] static Result<std::unique_ptr<OidcIssuer>> Start(OidcSettings settings);

  [[nodiscard]] Result<SignOn> Verify(std::string_view token);

 private:
  struct SigningKey;
  using SigningKeys = std::vector<SigningKey>;

  explicit OidcIssuer(OidcSettings settings) : settings_(std::move(settings)) {}
  [[nodiscard]] Result<Json> Fetch(const std::string& url) const;
  [[nodiscard]] Result<SigningKeys> FetchKeys() const;
  void Refresh(const std::stop_token& stop);

  const OidcSettings settings_;
  std::mutex mutex_;
  std::shared_ptr<const SigningKeys> keys_;  // It is null until a fetch succeeds.
  std::atomic<bool> saw_unknown_key_ = false;
  std::jthread refresher_;
};

}  // namespace warpsmith
