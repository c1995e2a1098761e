#include "learner/shell/upload_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <optional>
#include <vector>

#include "common/base/unique_fd.h"
#include "common/model/messages/transferred_files.h"
#include "common/model/runs/claim.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/runtime/transferred_folder.h"

namespace warpsmith {
namespace {

std::string UploadName(const UploadFiles& request) {
  Sha256 digest;
  for (const TransferredFile& file : request.files)
    digest.Update(fmt::format("{}\n{}\n{}\n", file.name, file.size_bytes, Sha256Hex(file.sha256)));
  return (request.tenant.empty() ? "" : request.tenant + "@") + digest.Finish();
}

struct UploadProgress {
  std::optional<UploadState> next;  // It is empty once every file has its size.
  uint64_t missing_bytes = 0;
};

UploadProgress ProgressOf(const std::filesystem::path& partial,
                          const std::vector<TransferredFile>& files) {
  UploadProgress progress;
  for (uint32_t index = 0; index < files.size(); ++index) {
    std::error_code absent;
    const uint64_t size = std::filesystem::file_size(partial / files[index].name, absent);
    if (!absent && size >= files[index].size_bytes) continue;
    const uint64_t stored = absent ? 0 : size;
    if (!progress.next) progress.next = UploadState{.file = index, .offset = stored};
    progress.missing_bytes += files[index].size_bytes - stored;
  }
  return progress;
}

Status CheckRoomForUpload(const std::filesystem::path& directory, uint64_t bytes) {
  std::error_code error;
  const uint64_t free = std::filesystem::space(directory, error).available;
  if (error || bytes <= free / 2) return {};
  return Fail(ErrorCode::kExhausted,
              fmt::format("the upload needs {} MiB, which is over half of the learner's {} MiB of "
                          "free space: grow its volume, or delete old uploads in {}",
                          bytes >> 20, free >> 20, (directory / kUploadsFolder).string()));
}

Status CompleteUpload(const std::filesystem::path& partial, const std::filesystem::path& folder,
                      const std::vector<TransferredFile>& files) {
  if (Status intact = VerifyFiles(partial, files); !intact) {
    std::error_code ignored;
    std::filesystem::remove_all(partial, ignored);
    return intact;
  }
  const UniqueFd volume(open(partial.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (syncfs(volume.get()) != 0)
    return Fail(ErrorCode::kExhausted, "cannot write " + partial.string() + ": is the disk full?");
  RETURN_IF_ERROR(CommitFile(partial, folder));
  LogInfo("upload_stored", {{"path", folder.string()}, {"files", files.size()}});
  return {};
}

}  // namespace

Result<UploadState> StoreUpload(const std::filesystem::path& directory,
                                const UploadFiles& request) {
  RETURN_IF_ERROR(CheckTransferredFiles(request.files));
  if (!request.tenant.empty()) RETURN_IF_ERROR(CheckTenant(request.tenant));
  std::error_code error;
  const std::filesystem::path folder =
      std::filesystem::absolute(directory / kUploadsFolder / UploadName(request), error)
          .lexically_normal();
  if (std::filesystem::exists(folder, error)) return UploadState{.folder = folder};
  const std::filesystem::path partial = folder.string() + ".partial";
  UploadProgress progress = ProgressOf(partial, request.files);
  RETURN_IF_ERROR(CheckRoomForUpload(directory, progress.missing_bytes));
  if (progress.next == UploadState{.file = request.file, .offset = request.offset}) {
    const TransferredFile& file = request.files[request.file];
    if (request.bytes.size() > file.size_bytes - request.offset)
      return Fail(ErrorCode::kInvalidInput, file.name + " has grown during its upload: try again");
    RETURN_IF_ERROR(AppendChunk(partial / file.name, request.bytes));
    progress = ProgressOf(partial, request.files);
  }
  if (progress.next) return *progress.next;
  RETURN_IF_ERROR(CompleteUpload(partial, folder, request.files));
  return UploadState{.folder = folder};
}

}  // namespace warpsmith
