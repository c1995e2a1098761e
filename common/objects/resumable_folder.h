// A private folder under TMPDIR for the files of a transfer. Unlike a TempDirectory, it stays after
// a failure or a kill, and the same user's next attempt finds it again.
#pragma once

#include <filesystem>
#include <string_view>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

class ResumableFolder {
 public:
  // Returns the folder that an earlier attempt left for the same `purpose`, or an empty one. No
  // two objects have the same folder at a time.
  [[nodiscard]] static Result<ResumableFolder> Open(std::string_view purpose);

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  // Deletes the folder with its files.
  void Discard() const;

 private:
  std::filesystem::path path_;
  UniqueFd lock_;
};

}  // namespace warpsmith
