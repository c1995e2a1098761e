#include "common/queue/redis_tls.h"

#ifdef WARPSMITH_REDIS_TLS
#include <hiredis/hiredis.h>
#include <hiredis/hiredis_ssl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#endif

namespace warpsmith {

#ifdef WARPSMITH_REDIS_TLS

bool HasRedisTls() { return true; }

Status StartTls(redisContext* context, const std::string& host, const std::string& ca) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> settings(SSL_CTX_new(TLS_client_method()),
                                                                   SSL_CTX_free);
  if (!settings) return Fail(ErrorCode::kExhausted, "no memory for a TLS connection to Redis");
  SSL_CTX_set_min_proto_version(settings.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(settings.get(), SSL_VERIFY_PEER, nullptr);
  const int trusted = ca.empty()
                          ? SSL_CTX_set_default_verify_paths(settings.get())
                          : SSL_CTX_load_verify_locations(settings.get(), ca.c_str(), nullptr);
  if (trusted != 1) {
    ERR_clear_error();
    return Fail(ErrorCode::kInvalidInput,
                "'" + ca + "' holds no CA certificate: name a PEM file in WARPSMITH_REDIS_CA");
  }
  SSL* ssl = SSL_new(settings.get());
  if (ssl == nullptr) return Fail(ErrorCode::kExhausted, "no memory for a TLS connection to Redis");
  X509_VERIFY_PARAM* expected = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) != 1) {  // no IP address
    SSL_set_tlsext_host_name(ssl, host.c_str());
    X509_VERIFY_PARAM_set1_host(expected, host.c_str(), host.size());
  }
  if (redisInitiateSSL(context, ssl) == REDIS_OK) return {};  // it owns `ssl` now
  const long verified = SSL_get_verify_result(ssl);
  std::string why = context->errstr;
  if (verified != X509_V_OK)
    why = std::string(X509_verify_cert_error_string(verified)) +
          "; name its CA certificate in WARPSMITH_REDIS_CA";
  if (context->privctx == nullptr) SSL_free(ssl);
  return Fail(ErrorCode::kUnavailable, why);
}

#else

bool HasRedisTls() { return false; }

Status StartTls(redisContext*, const std::string&, const std::string&) {
  return Fail(ErrorCode::kInvalidInput,
              "this program was built without TLS for Redis: build it with hiredis 1.0 or newer, "
              "or reach Redis through a tunnel");
}

#endif

}  // namespace warpsmith
