#include "common/objects/s3/body.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <vector>

#include "common/base/check.h"

namespace warpsmith {

S3Body S3Body::OfBytes(std::string_view bytes) {
  return {bytes.size(), [bytes](uint64_t offset, std::span<char> buffer) {
            bytes.copy(buffer.data(), buffer.size(), offset);
            return Status();
          }};
}

Result<S3Body> S3Body::OfFile(const std::filesystem::path& path, uint64_t start, uint64_t size) {
  const auto file = std::make_shared<std::ifstream>(path, std::ios::binary);
  const auto unreadable = Fail(ErrorCode::kInternal, "cannot read " + path.string());
  if (!*file) return unreadable;
  return S3Body{size, [=](uint64_t offset, std::span<char> buffer) -> Status {
                  file->seekg(static_cast<std::streamoff>(start + offset));
                  if (file->read(buffer.data(), std::ssize(buffer))) return {};
                  return unreadable;
                }};
}

Result<std::string> S3Body::Md5() const {
  // The digest only detects damage, so it is also allowed where OpenSSL is in FIPS mode.
  static EVP_MD* const kAlgorithm = EVP_MD_fetch(nullptr, "MD5", "-fips");
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        EVP_MD_CTX_free);
  const int started = EVP_DigestInit_ex(context.get(), kAlgorithm, nullptr);
  CHECK(started == 1, "OpenSSL has no MD5");
  std::vector<char> buffer(std::min<uint64_t>(size, 128 << 10));
  for (uint64_t offset = 0; offset < size; offset += buffer.size()) {
    buffer.resize(std::min(buffer.size(), size - offset));
    RETURN_IF_ERROR(read(offset, buffer));
    EVP_DigestUpdate(context.get(), buffer.data(), buffer.size());
  }
  std::array<unsigned char, 16> digest{};
  EVP_DigestFinal_ex(context.get(), digest.data(), nullptr);
  return std::string(digest.begin(), digest.end());
}

}  // namespace warpsmith
