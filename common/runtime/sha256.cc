#include "common/runtime/sha256.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>

#include "common/base/check.h"

namespace warpsmith {

struct Sha256::Context {
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> md{EVP_MD_CTX_new(), &EVP_MD_CTX_free};
};

Sha256::Sha256() : context_(std::make_unique<Context>()) {
  // With EVP_sha256() it is looked up by its name each time, which takes longer than a kilobyte.
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  CHECK(context_->md && EVP_DigestInit_ex(context_->md.get(), sha256, nullptr) == 1,
        "OpenSSL has SHA-256");
}

Sha256::~Sha256() = default;

void Sha256::Update(std::string_view bytes) {
  CHECK(EVP_DigestUpdate(context_->md.get(), bytes.data(), bytes.size()) == 1,
        "a digest takes bytes");
}

std::string Sha256::Finish() {
  std::array<unsigned char, 32> digest;
  CHECK(EVP_DigestFinal_ex(context_->md.get(), digest.data(), nullptr) == 1, "a digest ends once");
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

std::string Sha256Hex(std::string_view bytes) {
  Sha256 digest;
  digest.Update(bytes);
  return digest.Finish();
}

}  // namespace warpsmith
