#include "gateway/core/access.h"

#include <algorithm>
#include <sstream>

#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr AccessLevel kRolesOfTokens[] = {AccessLevel::kReader, AccessLevel::kSubmitter,
                                          AccessLevel::kOperator};
constexpr size_t kShortestSecret = 32;
constexpr std::string_view kBearer = "Bearer ";

// A name in the browser's address line that stands for this machine. Any other one may be a
// stranger's that he lets point here, so that his page may read our answers.
bool MeansThisMachine(std::string_view host) {
  const size_t port = host.starts_with('[') ? host.find("]:") : host.rfind(':');
  if (port != std::string_view::npos) host = host.substr(0, port + host.starts_with('['));
  return host.empty() || host == "localhost" || host == "[::1]" ||
         (host.starts_with("127.") &&
          host.find_first_not_of("0123456789.") == std::string_view::npos);
}

}  // namespace

const char* ToString(AccessLevel access) {
  switch (access) {
    case AccessLevel::kOpen: return "open";
    case AccessLevel::kReader: return "reader";
    case AccessLevel::kSubmitter: return "submitter";
    case AccessLevel::kOperator: return "operator";
  }
  return "";
}

Result<Tokens> Tokens::Parse(std::string_view text) {
  Tokens tokens;
  std::istringstream lines{std::string(text)};
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    std::istringstream words(line);
    std::string role, name, secret, more;
    words >> role >> name >> secret >> more;
    if (role.empty() || role.starts_with('#')) continue;
    const auto access = std::ranges::find_if(
        kRolesOfTokens, [&](AccessLevel one) { return role == ToString(one); });
    if (access == std::end(kRolesOfTokens) || secret.size() < kShortestSecret || !more.empty())
      return Fail(ErrorCode::kInvalidInput,
                  "line " + std::to_string(number) +
                      " of the token file is invalid; write `submitter NAME SECRET` (or reader, "
                      "operator), with a secret from `openssl rand -hex 32`");
    tokens.by_digest_[Sha256Hex(secret)] = {name, *access};
  }
  return tokens;
}

Tokens Tokens::WhatIsFine(std::string_view text) {
  Tokens tokens;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);)
    if (auto one = Parse(line)) tokens.by_digest_.merge(one->by_digest_);
  return tokens;
}

std::optional<Visitor> Tokens::Find(std::string_view secret) const {
  const auto found = by_digest_.find(Sha256Hex(secret));
  return found == by_digest_.end() ? std::nullopt : std::optional(found->second);
}

bool RateLimit::Allow(TimePoint now, const std::string& visitor) {
  if (rate_ <= 0) return true;
  const double most = std::max(1.0, 2 * rate_);
  auto [found, fresh] = buckets_.try_emplace(visitor, Bucket{most, now});
  Bucket& bucket = found->second;
  const double seconds = std::chrono::duration<double>(now - bucket.at).count();
  bucket = {std::min(most, bucket.left + seconds * rate_), now};
  if (bucket.left < 1) return false;
  bucket.left -= 1;
  return true;
}

std::variant<Visitor, HttpReply> Recognize(const HttpRequest& request, const Tokens* tokens,
                                           bool holds_key) {
  if (tokens == nullptr) {
    if (!MeansThisMachine(request.Header("host")))
      return Problem(403, "This gateway serves its own machine only",
                     "it has no tokens: call it as 127.0.0.1, or start it with --tokens FILE");
    return Visitor{"a local user without a token",
                   holds_key ? AccessLevel::kSubmitter : AccessLevel::kOperator};
  }
  const std::string_view authorization = request.Header("authorization");
  if (authorization.empty()) return Visitor{"", AccessLevel::kOpen};
  if (authorization.starts_with(kBearer))
    if (const auto visitor = tokens->Find(authorization.substr(kBearer.size()))) return *visitor;
  HttpReply reply = Problem(401, "This token is not known",
                            "send `Authorization: Bearer TOKEN` with one of the gateway's tokens");
  reply.headers.emplace_back("WWW-Authenticate", "Bearer");
  return reply;
}

HttpReply Forbidden(AccessLevel access, const Visitor& visitor) {
  const std::string needed = ToString(access);
  if (visitor.access != AccessLevel::kOpen)
    return Problem(403, "This token may not do that",
                   visitor.name + " is a " + ToString(visitor.access) +
                       ", and this needs a token of "
                       "the role " +
                       needed);
  HttpReply reply =
      Problem(401, "This needs a token",
              "send `Authorization: Bearer TOKEN` with a token of the role " + needed);
  reply.headers.emplace_back("WWW-Authenticate", "Bearer");
  return reply;
}

}  // namespace warpsmith
