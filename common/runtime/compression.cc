#include "common/runtime/compression.h"

#include <zstd.h>

namespace warpsmith {
namespace {

constexpr int kLevel = 1;

}  // namespace

Result<std::string> Compress(std::string_view bytes) {
  std::string packed(ZSTD_compressBound(bytes.size()), '\0');
  const size_t size =
      ZSTD_compress(packed.data(), packed.size(), bytes.data(), bytes.size(), kLevel);
  if (ZSTD_isError(size)) return Fail(ErrorCode::kInternal, ZSTD_getErrorName(size));
  packed.resize(size);
  return packed;
}

Status Decompress(std::string_view packed, size_t size, std::string& to) {
  // Before any memory is asked for: a size from a disk may be anything.
  if (ZSTD_getFrameContentSize(packed.data(), packed.size()) != size)
    return Fail(ErrorCode::kCorrupt, "decompressed data has the wrong size");
  const size_t begin = to.size();
  to.resize(begin + size);
  const size_t got = ZSTD_decompress(to.data() + begin, size, packed.data(), packed.size());
  if (ZSTD_isError(got)) return Fail(ErrorCode::kCorrupt, ZSTD_getErrorName(got));
  if (got != size) return Fail(ErrorCode::kCorrupt, "decompressed data has the wrong size");
  return {};
}

}  // namespace warpsmith
