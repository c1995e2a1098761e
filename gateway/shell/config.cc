#include "gateway/shell/config.h"

namespace warpsmith {

Result<ConfigAction> LoadGatewayConfig(int argc, const char* const* argv, GatewayConfig* config) {
  ConfigTable table("warpsmith-gateway", "serves verdicts and rewards over HTTP");
  ServerSettings& server = config->server;
  int64_t max_body_mb = static_cast<int64_t>(server.most_body_bytes >> 20);
  table.Add("listen", &server.listen,
            {.purpose = "HOST:PORT for HTTP; port 0 takes a free one. A non-loopback address needs "
                        "tokens and a certificate",
             .environment = "WARPSMITH_GATEWAY_LISTEN",
             .required = true});
  table.Add("directory", &config->directory,
            {.purpose = "folder of the file `address`, which receives the bound address"});
  table.Add("coordinator", &config->coordinator,
            {.purpose = "address of the coordinator",
             .environment = "WARPSMITH_COORDINATOR",
             .required = true});
  table.Add(
      "keys", &config->keys,
      {.purpose = "client or operator key file from `warpsmith keys`; its role limits every token",
       .environment = "WARPSMITH_KEYS"});
  table.Add(
      "tokens", &server.tokens,
      {.purpose = "file with a line `reader|submitter|operator NAME SECRET [tenant=NAME]` for "
                  "each token; without it only this user and root are served, as operators, or as "
                  "submitters if there are keys",
       .environment = "WARPSMITH_TOKENS"});
  table.Add("certificate", &server.certificate,
            {.purpose = "PEM file with the server's certificate chain, for HTTPS"});
  table.Add("certificate_key", &server.certificate_key,
            {.purpose = "PEM file with the certificate's private key"});
  table.Add("oidc_issuer", &server.oidc.expected.issuer,
            {.purpose = "URL of an OpenID Connect issuer, whose users get their roles from the "
                        "`oidc` lines of the token file"});
  table.Add("oidc_audience", &server.oidc.expected.audience,
            {.purpose = "audience, or client id, that the issuer's tokens must have"});
  table.Add("oidc_keys_url", &server.oidc.keys_url,
            {.purpose = "URL of the issuer's key set; empty: that of its discovery document"});
  table.Add("oidc_ca", &server.oidc.ca,
            {.purpose = "PEM file of CA certificates for the issuer; empty: the system's"});
  table.Add("oidc_bearer_file", &server.oidc.bearer_file,
            {.purpose = "file with a token for reading the issuer's keys, which Kubernetes needs"});
  table.Add("path_prefix", &server.path_prefix,
            {.purpose = "path under which the gateway also serves everything, such as /warpsmith"});
  table.Add("suites", &config->suites,
            {.purpose = "folder of the suites to serve; empty: the bundled suites"});
  table.Add("import_processes", &config->import_processes,
            {.purpose = "KernelBench problems that are imported at once, each in a sandbox; 0: "
                        "requests with a problem are refused",
             .least = 0,
             .most = 64});
  table.Add("max_body_mb", &max_body_mb,
            {.purpose = "largest request body", .least = 1, .most = 48});
  table.Add("max_connections", &server.most_connections,
            {.purpose = "limit of concurrent connections; further clients wait",
             .least = 1,
             .most = 1'000'000});
  table.Add(
      "requests_per_second", &server.requests_a_second,
      {.purpose = "rate limit per token, with bursts of twice as many; 0: no limit", .least = 0});
  table.Add("drain_grace_s", &server.drain_grace,
            {.purpose = "after SIGTERM: time for open requests to finish, while each response "
                        "closes its connection",
             .environment = "WARPSMITH_GATEWAY_DRAIN_GRACE_S",
             .least = 0});
  ASSIGN_OR_RETURN(const ConfigAction action, table.Load(argc, argv));
  server.most_body_bytes = static_cast<uint64_t>(max_body_mb) << 20;
  while (server.path_prefix.ends_with('/')) server.path_prefix.pop_back();
  if (!server.path_prefix.empty() && !server.path_prefix.starts_with('/'))
    return Fail(ErrorCode::kInvalidInput, "path_prefix must start with a slash");
  if (!server.oidc.expected.issuer.empty() && server.tokens.empty())
    return Fail(ErrorCode::kInvalidInput, "oidc_issuer needs a file of `tokens` with `oidc` lines");
  server.holds_key = !config->keys.empty();
  return action;
}

}  // namespace warpsmith
