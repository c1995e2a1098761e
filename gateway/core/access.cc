#include "gateway/core/access.h"

#include <algorithm>
#include <cctype>
#include <sstream>

#include "common/model/runs/claim.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr AccessLevel kRolesOfTokens[] = {AccessLevel::kReader, AccessLevel::kSubmitter,
                                          AccessLevel::kOperator};
constexpr size_t kShortestSecret = 32;
constexpr std::string_view kBearer = "Bearer ";
constexpr std::string_view kTenantWord = "tenant=";

// A name in the browser's address line that stands for this machine. Any other one may be a
// stranger's that he lets point here, so that his page may read our answers.
bool MeansThisMachine(std::string_view host) {
  const size_t port = host.starts_with('[') ? host.find("]:") : host.rfind(':');
  if (port != std::string_view::npos) host = host.substr(0, port + host.starts_with('['));
  return host.empty() || host == "localhost" || host == "[::1]" ||
         (host.starts_with("127.") &&
          host.find_first_not_of("0123456789.") == std::string_view::npos);
}

// Reads a word in which double quotes protect spaces, as in groups="ML Platform". Returns an empty
// word if a quote is not closed.
std::string ReadQuotedWord(std::istream& words) {
  std::string word;
  bool quoted = false;
  words >> std::ws;
  for (char next = 0; words.get(next) && (quoted || std::isspace(next & 0xff) == 0);) {
    if (next == '"')
      quoted = !quoted;
    else
      word += next;
  }
  return quoted ? "" : word;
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
    std::string first, second, third, binding, more;
    words >> first >> second;
    if (first.empty() || first.starts_with('#')) continue;
    const bool is_rule = first == "oidc";
    if (is_rule)
      third = ReadQuotedWord(words);
    else
      words >> third;
    words >> binding >> more;
    const auto access = std::ranges::find_if(kRolesOfTokens, [&](AccessLevel one) {
      return (is_rule ? second : first) == ToString(one);
    });
    const std::string tenant =
        binding.starts_with(kTenantWord) ? binding.substr(kTenantWord.size()) : "";
    const auto rule = SignOnRule::Parse(third, tenant);
    const bool valid =
        is_rule ? rule.has_value()
                : third.size() >= kShortestSecret && (tenant.empty() || CheckTenant(tenant));
    if (access == std::end(kRolesOfTokens) || !valid || binding.empty() != tenant.empty() ||
        !more.empty())
      return Fail(ErrorCode::kInvalidInput,
                  "line " + std::to_string(number) + " of the token file is invalid; write " +
                      (is_rule ? "`oidc submitter CLAIM=VALUE` (or reader, operator), with double "
                                 "quotes around a value that has spaces"
                               : "`submitter NAME SECRET` (or reader, operator), with a secret "
                                 "from `openssl rand -hex 32`") +
                      ", and optionally `tenant=NAME` after it");
    if (is_rule)
      tokens.rules_.emplace_back(*access, *rule);
    else
      tokens.by_digest_[Sha256Hex(third)] = {second, *access, tenant};
  }
  return tokens;
}

Tokens Tokens::WhatIsFine(std::string_view text) {
  Tokens tokens;
  std::istringstream lines{std::string(text)};
  bool rules_are_whole = true;
  for (std::string line; std::getline(lines, line);)
    if (auto one = Parse(line)) {
      tokens.by_digest_.merge(one->by_digest_);
      if (rules_are_whole) std::ranges::move(one->rules_, std::back_inserter(tokens.rules_));
    } else if (line.find("oidc") != std::string::npos) {
      // Without a broken rule, its users could match a later one that grants more.
      rules_are_whole = false;
    }
  return tokens;
}

std::optional<Visitor> Tokens::Find(std::string_view secret) const {
  const auto found = by_digest_.find(Sha256Hex(secret));
  return found == by_digest_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Visitor> Tokens::Find(const SignOn& sign_on) const {
  for (const auto& [access, rule] : rules_) {
    if (!rule.Matches(sign_on.claims)) continue;
    const auto tenant = rule.TenantOf(sign_on.claims);
    if (!tenant) break;
    return Visitor{"oidc:" + sign_on.name, access, *tenant};
  }
  return std::nullopt;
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
                                           bool holds_key, const VerifySignOn& verify) {
  if (tokens == nullptr) {
    if (!MeansThisMachine(request.Header("host")))
      return Problem(403, "This gateway serves its own machine only",
                     "it has no tokens: call it as 127.0.0.1, or start it with --tokens FILE");
    return Visitor{"a local user without a token",
                   holds_key ? AccessLevel::kSubmitter : AccessLevel::kOperator};
  }
  const std::string_view authorization = request.Header("authorization");
  if (authorization.empty()) return Visitor{"", AccessLevel::kOpen};
  const std::string_view token =
      authorization.starts_with(kBearer) ? authorization.substr(kBearer.size()) : "";
  if (const auto visitor = tokens->Find(token)) return *visitor;
  HttpReply reply = Problem(401, "This token is not known",
                            "send `Authorization: Bearer TOKEN` with one of the gateway's tokens");
  if (verify && std::ranges::count(token, '.') == 2) {
    const Result<SignOn> sign_on = verify(token);
    if (sign_on) {
      if (const auto visitor = tokens->Find(*sign_on)) return *visitor;
      return Problem(403, "This user has no role",
                     "no `oidc` line of the gateway's token file admits " + sign_on->name);
    }
    if (sign_on.error().code == ErrorCode::kUnavailable) return Problem(sign_on.error());
    reply = Problem(401, "This token is not valid", sign_on.error().message);
  }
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
