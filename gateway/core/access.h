// Authenticates and authorizes HTTP requests. Without tokens, the gateway serves only local clients
// and rejects cross-site browser requests. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "gateway/core/exchange.h"
#include "gateway/core/sign_on.h"

namespace warpsmith {

// Each may do all that stands before it.
enum class AccessLevel { kOpen, kReader, kSubmitter, kOperator };
const char* ToString(AccessLevel access);

struct Visitor {
  std::string name;
  AccessLevel access = AccessLevel::kOpen;
  std::string tenant = {};  // The visitor acts only on this tenant's work, if any.
  bool operator==(const Visitor&) const = default;

  // Two tenants may have visitors of one name.
  [[nodiscard]] std::string id() const { return tenant.empty() ? name : tenant + " " + name; }
};

// An OpenID Connect token whose signature, issuer, audience and times have been checked.
struct SignOn {
  std::string name;
  Json claims;
};
// Fails with kUnavailable while the issuer's keys are unknown.
using VerifySignOn = std::function<Result<SignOn>(std::string_view token)>;

// The tokens of a file, one a line: role (reader, submitter, operator), name, and a secret of at
// least 32 characters. Empty lines and those that begin with # say nothing. A line may end
// in `tenant=NAME`. A line `oidc ROLE CLAIM=VALUE` is a rule for single sign-on (sign_on.h).
class Tokens {
 public:
  // kInvalidInput: the line that is none, and what to write.
  static Result<Tokens> Parse(std::string_view text);
  // The same without the lines that are none.
  static Tokens WhatIsFine(std::string_view text);
  bool empty() const { return by_digest_.empty() && rules_.empty(); }
  std::optional<Visitor> Find(std::string_view secret) const;
  // Applies the first rule that matches.
  [[nodiscard]] std::optional<Visitor> Find(const SignOn& sign_on) const;

 private:
  std::vector<std::pair<AccessLevel, SignOnRule>> rules_;
  std::map<std::string, Visitor> by_digest_;  // SHA-256: looking one up tells nothing by its time
};

// So many requests a second for each visitor, and twice as many at once.
class RateLimit {
 public:
  explicit RateLimit(double requests_a_second) : rate_(requests_a_second) {}
  bool Allow(TimePoint now, const std::string& visitor);

 private:
  struct Bucket {
    double left = 0;
    TimePoint at{};
  };
  const double rate_;                      // 0: no limit
  std::map<std::string, Bucket> buckets_;  // as many as there are tokens
};

// Returns the reply to a visitor who lacks this access.
[[nodiscard]] HttpReply Forbidden(AccessLevel access, const Visitor& visitor);

// Returns the authenticated client, or an error reply. `tokens` is null if none are configured. If
// the gateway `holds_key`, a local client without a token gets only the submitter role.
std::variant<Visitor, HttpReply> Recognize(const HttpRequest& request, const Tokens* tokens,
                                           bool holds_key = false, const VerifySignOn& verify = {});

}  // namespace warpsmith
