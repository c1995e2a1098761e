// Uploads files in parallel, and sends only what the storage lacks.
//
// An upload keeps no state of its own. It asks the storage for the object and for the parts of an
// unfinished upload, and skips those whose ETag is the MD5 digest of the local bytes. It can
// therefore continue in another process, and never joins the parts of different contents.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/objects/s3/bucket.h"
#include "common/objects/s3/parts.h"

namespace warpsmith {

struct UploadSource {
  std::string key;
  uint64_t size = 0;
  std::function<Result<S3Body>(const FilePart&)> open;  // It must be thread-safe.
};

// Each object appears whole or not at all. After a failure, the storage keeps the finished parts.
[[nodiscard]] Status UploadObjects(const S3Bucket& bucket,
                                   const std::vector<UploadSource>& sources);

}  // namespace warpsmith
