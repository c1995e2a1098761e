// A file of JSON lines that only grows, from which an interrupted score resumes.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <utility>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

class Journal {
 public:
  // Creates the file if necessary, and passes each line to `read`. A last line without a line end
  // is the remainder of a failed write, and is removed. kCorrupt: `read` returned false.
  [[nodiscard]] static Result<Journal> Open(const std::filesystem::path& path,
                                            const std::function<bool(const std::string&)>& read);

  // `line` has no line end.
  [[nodiscard]] Status Append(const std::string& line);
  // Makes the appended lines survive a loss of power.
  [[nodiscard]] Status Flush();

 private:
  Journal(std::filesystem::path path, UniqueFd file)
      : path_(std::move(path)), file_(std::move(file)) {}

  std::filesystem::path path_;
  UniqueFd file_;
};

}  // namespace warpsmith
