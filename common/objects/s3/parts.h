// Divides files into parts, which several threads transfer at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct FilePart {
  size_t file = 0;
  size_t index = 0;  // It counts within the file.
  uint64_t offset = 0;
  uint64_t size = 0;
};

// Returns at least one part, and at most S3's limit of 10,000. All but the last have the same size,
// as Cloudflare R2 requires. The parts depend only on `size`, so another process can continue.
[[nodiscard]] std::vector<FilePart> PartsOfFile(size_t file, uint64_t size);

// Calls `work` with each number below `count`, in ascending order and on several threads. After an
// error it starts no further call, and returns that error when the running ones have ended.
[[nodiscard]] Status ForEachInParallel(size_t count, const std::function<Status(size_t)>& work);

}  // namespace warpsmith
