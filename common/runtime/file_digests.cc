#include "common/runtime/file_digests.h"

#include "common/runtime/checksum.h"
#include "common/runtime/sha256.h"

namespace warpsmith {

Result<FileDigests> DigestFiles(const JoinedFiles& files, uint32_t chunk_bytes) {
  FileDigests digests{.size_bytes = files.size_bytes()};
  Sha256 whole;
  const uint64_t step = chunk_bytes > 0 ? chunk_bytes : 1 << 18;
  for (uint64_t offset = 0; offset < digests.size_bytes; offset += step) {
    ASSIGN_OR_RETURN(const std::string chunk, files.Read(offset, step));
    whole.Update(chunk);
    if (chunk_bytes > 0) digests.chunks.push_back(Xxh128Hex(chunk));
  }
  digests.sha256 = whole.Finish();
  return digests;
}

Result<FileDigests> DigestFile(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(const JoinedFiles files, JoinedFiles::Open(path));
  return DigestFiles(files);
}

std::string DigestOfChunks(const std::vector<std::string>& chunks) {
  Sha256 digest;
  for (const std::string& chunk : chunks) digest.Update(chunk);
  return digest.Finish();
}

}  // namespace warpsmith
