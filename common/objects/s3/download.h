// Downloads objects in parallel, and continues an interrupted download.
//
// A journal has a checksum of each written part, which covers the object's ETag and the part's
// bytes. A part is fetched unless the file's present bytes give such a checksum. The journal thus
// needs no sync, and a changed object or a damaged file is fetched again.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/objects/s3/bucket.h"

namespace warpsmith {

struct DownloadTarget {
  std::string key;
  std::filesystem::path path;
};

// The files are durable after a success, and incomplete after a failure. The journal stays.
[[nodiscard]] Status DownloadObjects(const S3Bucket& bucket,
                                     const std::vector<DownloadTarget>& targets,
                                     const std::filesystem::path& journal);

}  // namespace warpsmith
