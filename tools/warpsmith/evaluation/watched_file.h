// A file that somebody edits.
#pragma once

#include <optional>
#include <string>

namespace warpsmith {

class WatchedFile {
 public:
  explicit WatchedFile(std::string path) : path_(std::move(path)) {}
  const std::string& path() const { return path_; }

  // Its text, once for each time that it is saved. While it is half saved there is none: empty,
  // gone for a moment, or other than at the last look. To be called every tenth of a second or so.
  std::optional<std::string> Take();

 private:
  std::string path_;
  std::string seen_, taken_;
};

}  // namespace warpsmith
