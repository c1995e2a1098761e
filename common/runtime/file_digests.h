// The digests of a file, of whatever size: as a whole, and chunk by chunk, so that who gets it in
// pieces can check each one. Thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/runtime/joined_files.h"

namespace warpsmith {

struct FileDigests {
  uint64_t size_bytes = 0;
  std::string sha256;               // of the whole, in hex
  std::vector<std::string> chunks;  // Xxh128Hex of each chunk; the last may be a short one
};

// Hold one chunk in memory; without `chunk_bytes` only the whole is digested. kNotFound; else
// kInternal.
Result<FileDigests> DigestFiles(const JoinedFiles& files, uint32_t chunk_bytes = 0);
Result<FileDigests> DigestFile(const std::filesystem::path& path);

// SHA-256 of all the chunks' checksums, one after the other: who has checked every chunk knows by
// it that they are those of this file, in their order.
std::string DigestOfChunks(const std::vector<std::string>& chunks);

}  // namespace warpsmith
