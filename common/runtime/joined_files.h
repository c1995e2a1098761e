// One file, or the files of one folder end to end in the order of their names, as one range of
// bytes. All stay open: what is removed from its folder meanwhile can still be read. Errors are
// kNotFound, kExhausted (a full disk) or kInternal, unless others are named. Thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/shared_bytes.h"
#include "common/base/unique_fd.h"
#include "schema/worker.h"

namespace warpsmith {

constexpr size_t kMostJoinedFiles = 1024;

class JoinedFiles {
 public:
  // To read, but for names that begin with a dot. kInvalidInput: a folder of too many.
  static Result<JoinedFiles> Open(const std::filesystem::path& path);
  // To write: a folder of `files`, or one file where there are none. Of what is at `path`, a file
  // that is wanted again and has no second name keeps its pages; all else is removed. `files` may
  // be a stranger's. kCorrupt: too many, not plain names in their order, or not of `size_bytes`.
  static Result<JoinedFiles> Create(const std::filesystem::path& path,
                                    const std::vector<WeightsFile>& files, uint64_t size_bytes);

  // Empty: it is one file.
  const std::vector<WeightsFile>& files() const { return files_; }
  uint64_t size_bytes() const { return parts_.empty() ? 0 : parts_.back().end; }

  // Fewer at the end, none beyond it.
  Result<std::string> Read(uint64_t offset, uint64_t bytes) const;
  // The same, but where it can be the file's own pages and no copy: of files that nobody writes.
  // They outlive this object, and keep their whole file on the disk.
  Result<SharedBytes> Share(uint64_t offset, uint64_t bytes) const;
  // The last call. Pages that are still shared become zeros, and keep no file.
  void TakeBack() const;
  // Within its size.
  Status Write(uint64_t offset, std::string_view bytes) const;

 private:
  struct Part {
    std::filesystem::path path;
    UniqueFd fd;
    uint64_t begin = 0, end = 0;
    std::shared_ptr<char> mapped = {};  // all of it, or null
  };
  Status AddToRead(const std::filesystem::path& path);
  Status AddToWrite(const std::filesystem::path& path, uint64_t bytes);
  // pread or pwrite, as often as it takes.
  template <typename Call, typename Byte>
  Status Transfer(const char* verb, Call call, uint64_t offset, Byte* data, uint64_t bytes) const;

  std::vector<WeightsFile> files_;
  std::vector<Part> parts_;
};

}  // namespace warpsmith
