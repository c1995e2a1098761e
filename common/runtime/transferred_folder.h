// Reads and writes the files of a folder that travels in chunks (schema/transfer.capnp).
// Thread-safe for different folders.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/transfer.h"

namespace warpsmith {

// Lists the regular files below a folder by name, and follows symbolic links to files. It leaves
// out hidden files and folders, such as .git.
[[nodiscard]] Result<std::vector<std::string>> ListFilesBelow(const std::filesystem::path& folder);

// Reads each named file of the folder for its size and its checksum.
[[nodiscard]] Result<std::vector<TransferredFile>> DescribeFiles(
    const std::filesystem::path& folder, const std::vector<std::string>& names);

// Returns up to kTransferChunkBytes, and nothing beyond the file's end.
[[nodiscard]] Result<std::string> ReadChunk(const std::filesystem::path& file, uint64_t offset);

// Creates the file and its folders if they are missing. Fails with kExhausted on a full disk.
[[nodiscard]] Status AppendChunk(const std::filesystem::path& file, std::string_view bytes);

// Fails with kCorrupt unless each file of the folder has its size and its checksum.
[[nodiscard]] Status VerifyFiles(const std::filesystem::path& folder,
                                 const std::vector<TransferredFile>& files);

}  // namespace warpsmith
