// The bytes that a request sends. They are read in small pieces, so an upload needs no memory for
// its parts.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace warpsmith {

struct S3Body {
  uint64_t size = 0;
  // Fills the buffer, which ends within the body, or fails with kInternal.
  std::function<Status(uint64_t offset, std::span<char> buffer)> read = {};

  // `bytes` must outlive the body.
  [[nodiscard]] static S3Body OfBytes(std::string_view bytes);
  [[nodiscard]] static Result<S3Body> OfFile(const std::filesystem::path& path, uint64_t start,
                                             uint64_t size);

  // Returns the 16 bytes of the digest.
  [[nodiscard]] Result<std::string> Md5() const;
};

}  // namespace warpsmith
