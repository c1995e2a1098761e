// Authenticates and authorizes HTTP requests. Without tokens, the gateway serves only local clients
// and rejects cross-site browser requests. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "gateway/core/exchange.h"

namespace warpsmith {

// Each may do all that stands before it.
enum class AccessLevel { kOpen, kReader, kSubmitter, kOperator };
const char* ToString(AccessLevel access);

struct Visitor {
  std::string name;
  AccessLevel access = AccessLevel::kOpen;
};

// The tokens of a file, one a line: role (reader, submitter, operator), name, and a secret of at
// least 32 characters. Empty lines and those that begin with # say nothing.
class Tokens {
 public:
  // kInvalidInput: the line that is none, and what to write.
  static Result<Tokens> Parse(std::string_view text);
  // The same without the lines that are none.
  static Tokens WhatIsFine(std::string_view text);
  bool empty() const { return by_digest_.empty(); }
  std::optional<Visitor> Find(std::string_view secret) const;

 private:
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
                                           bool holds_key = false);

}  // namespace warpsmith
