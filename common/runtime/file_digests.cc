#include "common/runtime/file_digests.h"

#include <cerrno>
#include <cstring>
#include <fstream>

#include "common/runtime/checksum.h"
#include "common/runtime/sha256.h"

namespace warpsmith {

Result<FileDigests> DigestFile(const std::filesystem::path& path, uint32_t chunk_bytes) {
  std::ifstream file(path, std::ios::binary);
  if (!file)
    return Fail(errno == ENOENT ? ErrorCode::kNotFound : ErrorCode::kInternal,
                "read " + path.string() + ": " + std::strerror(errno));
  FileDigests digests;
  Sha256 whole;
  std::string chunk(chunk_bytes > 0 ? chunk_bytes : 1 << 18, '\0');
  while (file.read(chunk.data(), static_cast<std::streamsize>(chunk.size())) || file.gcount() > 0) {
    const std::string_view read(chunk.data(), static_cast<size_t>(file.gcount()));
    whole.Update(read);
    if (chunk_bytes > 0) digests.chunks.push_back(Xxh128Hex(read));
    digests.size_bytes += read.size();
  }
  if (file.bad())
    return Fail(ErrorCode::kInternal, "read " + path.string() + ": it failed halfway");
  digests.sha256 = whole.Finish();
  return digests;
}

std::string DigestOfChunks(const std::vector<std::string>& chunks) {
  Sha256 digest;
  for (const std::string& chunk : chunks) digest.Update(chunk);
  return digest.Finish();
}

}  // namespace warpsmith
