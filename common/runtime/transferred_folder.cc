#include "common/runtime/transferred_folder.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "common/runtime/file_digests.h"
#include "common/runtime/files.h"
#include "common/runtime/joined_files.h"

namespace warpsmith {

Result<std::vector<std::string>> ListFilesBelow(const std::filesystem::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(folder, error), end;
       !error && entry != end; entry.increment(error)) {
    std::error_code dangling;
    if (entry->path().filename().string().starts_with('.'))
      entry.disable_recursion_pending();
    else if (entry->is_regular_file(dangling))
      names.push_back(entry->path().lexically_relative(folder));
  }
  if (error)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("cannot list {}: {}", folder.string(), error.message()));
  std::ranges::sort(names);
  return names;
}

Result<std::vector<TransferredFile>> DescribeFiles(const std::filesystem::path& folder,
                                                   const std::vector<std::string>& names) {
  std::vector<TransferredFile> files;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const FileDigests digests, DigestFile(folder / name));
    files.push_back({name, digests.size_bytes, digests.sha256});
  }
  return files;
}

Result<std::string> ReadChunk(const std::filesystem::path& file, uint64_t offset) {
  ASSIGN_OR_RETURN(const JoinedFiles opened, JoinedFiles::Open(file));
  return opened.Read(offset, kTransferChunkBytes);
}

Status AppendChunk(const std::filesystem::path& file, std::string_view bytes) {
  RETURN_IF_ERROR(MakeDirectories(file.parent_path()));
  std::ofstream out(file, std::ios::binary | std::ios::app);
  out.write(bytes.data(), std::ssize(bytes));
  out.close();
  if (out) return {};
  const int error = errno;
  return Fail(error == ENOSPC || error == EDQUOT ? ErrorCode::kExhausted : ErrorCode::kInternal,
              fmt::format("cannot write {}: {}", file.string(), std::strerror(error)));
}

Status VerifyFiles(const std::filesystem::path& folder, const std::vector<TransferredFile>& files) {
  for (const TransferredFile& file : files) {
    ASSIGN_OR_RETURN(const FileDigests found, DigestFile(folder / file.name));
    if (found.size_bytes != file.size_bytes || found.sha256 != file.sha256)
      return Fail(ErrorCode::kCorrupt, file.name + " changed during its transfer: try again");
  }
  return {};
}

}  // namespace warpsmith
