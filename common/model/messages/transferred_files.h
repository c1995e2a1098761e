// The rules for the names of files that a client and a learner exchange. Pure.
#pragma once

#include <span>
#include <string_view>

#include "common/base/result.h"
#include "schema/transfer.h"

namespace warpsmith {

// This folder of the learner's directory holds each upload under the SHA-256 of its list of files.
// The name of a bound client's upload starts with "TENANT@".
constexpr const char* kUploadsFolder = "uploads";

// Returns kInvalidInput unless the list has 1 to 4,096 files, each name stays inside the
// transferred folder, and no name is another's or that of another's folder.
[[nodiscard]] Status CheckTransferredFiles(std::span<const TransferredFile> files);

// Returns whether a path at the learner is an upload, or lies inside one. With a `tenant`, the
// upload must be that tenant's.
[[nodiscard]] bool IsInUpload(std::string_view path, std::string_view tenant = {});

}  // namespace warpsmith
