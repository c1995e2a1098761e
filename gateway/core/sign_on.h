// The claims of an OpenID Connect token: their checks, and the rules that map them to a tenant.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/wire/json.h"

namespace warpsmith {

struct ExpectedClaims {
  std::string issuer;
  std::string audience;
};

// Checks `iss`, `aud`, `exp`, `nbf` and `sub`. The clocks may differ by 30 s.
[[nodiscard]] Status CheckClaims(const Json& claims, const ExpectedClaims& expected, int64_t now_s);

// Returns the verified `email`, or else `sub`.
[[nodiscard]] std::string UserNameOf(const Json& claims);

// A claim is a member's name, or a JSON pointer such as /kubernetes.io/namespace.
class SignOnRule {
 public:
  // `condition` is CLAIM=VALUE, where the value * matches any. `tenant` is empty, a name, or
  // $CLAIM.
  [[nodiscard]] static std::optional<SignOnRule> Parse(const std::string& condition,
                                                       const std::string& tenant);

  // A claim that is a list matches if one of its elements does.
  [[nodiscard]] bool Matches(const Json& claims) const;
  // Returns nothing if the tenant's claim is missing, or is no valid name.
  [[nodiscard]] std::optional<std::string> TenantOf(const Json& claims) const;

 private:
  std::string claim_;
  std::string value_;
  std::string tenant_;
};

}  // namespace warpsmith
