// Stores the files that clients upload to the learner, such as conversations.
//
// An upload is named by the SHA-256 of its list of files. It grows in NAME.partial, and is renamed
// once its checksums hold. The files are the only state, so an upload resumes after any restart.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "schema/transfer.h"

namespace warpsmith {

// Stores the request's bytes below the learner's directory, if they are the next missing ones.
// Fails with kExhausted if the upload would take over half of the free space, which checkpoints
// need. Calls for one directory must not overlap.
[[nodiscard]] Result<UploadState> StoreUpload(const std::filesystem::path& directory,
                                              const UploadFiles& request);

}  // namespace warpsmith
