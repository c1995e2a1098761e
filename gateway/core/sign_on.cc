#include "gateway/core/sign_on.h"

#include <algorithm>

#include "common/model/runs/claim.h"

namespace warpsmith {
namespace {

constexpr double kClockLeewayS = 30;

// Returns null for a missing claim. Some issuers let a user enter any address as `email`.
Json ClaimOf(const Json& claims, const std::string& name) {
  if (!claims.is_object()) return {};
  if (name == "email" || name == "/email") {
    const Json verified = claims.value("email_verified", Json(true));
    if (verified != true && verified != "true") return {};
  }
  if (!name.starts_with('/')) return claims.value(name, Json());
  try {
    return claims.at(Json::json_pointer(name));
  } catch (const Json::exception&) {
    return {};
  }
}

template <typename Predicate>
bool AnyStringOf(const Json& claim, const Predicate& holds) {
  const auto matches = [&](const Json& one) {
    return one.is_string() && holds(one.get<std::string>());
  };
  return claim.is_array() ? std::any_of(claim.begin(), claim.end(), matches) : matches(claim);
}

}  // namespace

Status CheckClaims(const Json& claims, const ExpectedClaims& expected, int64_t now_s) {
  const auto refuse = [](const std::string& why) { return Fail(ErrorCode::kInvalidInput, why); };
  if (ClaimOf(claims, "iss") != expected.issuer) return refuse("the token has another issuer");
  if (!AnyStringOf(ClaimOf(claims, "aud"),
                   [&](const auto& one) { return one == expected.audience; }))
    return refuse("the token's audience is not " + expected.audience);
  const auto now = static_cast<double>(now_s);
  const Json expiry = ClaimOf(claims, "exp");
  if (!expiry.is_number() || expiry.get<double>() + kClockLeewayS <= now)
    return refuse("the token has expired, or has no expiry: sign in again");
  if (const Json start = ClaimOf(claims, "nbf");
      !start.is_null() && (!start.is_number() || start.get<double>() - kClockLeewayS > now))
    return refuse("the token is not valid yet: check the clocks");
  if (!ClaimOf(claims, "sub").is_string()) return refuse("the token has no subject");
  return {};
}

std::string UserNameOf(const Json& claims) {
  for (const char* claim : {"email", "sub"})
    if (const Json name = ClaimOf(claims, claim); name.is_string() && name != "")
      return name.get<std::string>();
  return "";
}

std::optional<SignOnRule> SignOnRule::Parse(const std::string& condition,
                                            const std::string& tenant) {
  const size_t equals = condition.find('=');
  if (equals == std::string::npos || equals == 0 || equals + 1 == condition.size()) return {};
  if (tenant.starts_with('$') ? tenant.size() == 1 : !tenant.empty() && !CheckTenant(tenant))
    return {};
  SignOnRule rule;
  rule.claim_ = condition.substr(0, equals);
  rule.value_ = condition.substr(equals + 1);
  rule.tenant_ = tenant;
  return rule;
}

bool SignOnRule::Matches(const Json& claims) const {
  return AnyStringOf(ClaimOf(claims, claim_),
                     [&](const std::string& one) { return value_ == "*" || one == value_; });
}

std::optional<std::string> SignOnRule::TenantOf(const Json& claims) const {
  if (!tenant_.starts_with('$')) return tenant_;
  const Json name = ClaimOf(claims, tenant_.substr(1));
  if (!name.is_string() || !CheckTenant(name.get<std::string>())) return std::nullopt;
  return name.get<std::string>();
}

}  // namespace warpsmith
