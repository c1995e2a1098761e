#include "gateway/shell/server_certificate.h"

#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/log.h"

namespace warpsmith {

Result<ServerCertificate> ServerCertificate::Open(std::string chain_file, std::string key_file) {
  ServerCertificate certificate;
  certificate.chain_file_ = std::move(chain_file);
  certificate.key_file_ = std::move(key_file);
  RETURN_IF_ERROR(certificate.LoadIfChanged());
  return certificate;
}

Status ServerCertificate::LoadIfChanged() {
  constexpr size_t kMaxPemBytes = 1 << 20;
  const std::string contents = ReadFile(chain_file_, kMaxPemBytes).value_or("") + "\n" +
                               ReadFile(key_file_, kMaxPemBytes).value_or("");
  if (std::exchange(contents_, contents) == contents) return {};
  auto context = std::make_shared<boost::asio::ssl::context>(boost::asio::ssl::context::tls_server);
  boost::system::error_code error;
  if (!context->use_certificate_chain_file(chain_file_, error) &&
      !context->use_private_key_file(key_file_, boost::asio::ssl::context::pem, error) &&
      SSL_CTX_check_private_key(context->native_handle()) == 1) {
    if (std::exchange(context_, std::move(context))) LogInfo("certificate_renewed");
    return {};
  }
  return Fail(ErrorCode::kInvalidInput,
              "certificate " + chain_file_ + " and certificate_key `" + key_file_ +
                  "` cannot be used (" + (error ? error.message() : "the key is of another type") +
                  "); name two PEM files that belong together");
}

std::shared_ptr<boost::asio::ssl::context> ServerCertificate::Now(TimePoint now) {
  if (now - looked_ >= std::chrono::seconds(1)) {
    looked_ = now;
    if (const Status loaded = LoadIfChanged(); !loaded)
      LogWarn("certificate_not_read", {{"why", loaded.error().message}});
  }
  return context_;
}

}  // namespace warpsmith
