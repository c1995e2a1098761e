// The tokens of a CUDA candidate's files. The text before the first marker is candidate.cu. Pure.
//
// All errors of this directory use two codes. kInvalidInput is the message of a Rejected outcome,
// and kCorrupt is the log of a CompileError.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/candidates/lexer.h"

namespace warpsmith {

constexpr size_t kMaxSourceFiles = 128;

struct SourceFile {
  std::string name;    // This is a relative path without `..`.
  int first_line = 1;  // This is the line of the whole candidate on which the file starts.
  Tokens tokens;
};

struct SourceLocation {
  std::string_view file;
  int line = 0;  // It counts from the start of the file.
};

// The tokens refer to the store that was passed to Split.
class SourceFiles {
 public:
  [[nodiscard]] static Result<SourceFiles> Split(std::string_view source, TokenStore& store);

  const std::vector<SourceFile>& files() const { return files_; }

  // Returns the file that `#include "name"` in the file `from` means. It looks beside `from`, then
  // at the root, then for any file whose path ends in `name`.
  std::optional<size_t> Find(std::string_view name, size_t from) const;

  // Each `line` below is a line of the whole candidate.
  SourceLocation Locate(int line) const;
  // Returns "line 3", or "line 3 of a.cu" if there are several files.
  std::string Describe(int line) const;
  tl::unexpected<Error> Rejection(int line, std::string_view message) const;
  tl::unexpected<Error> SyntaxError(int line, std::string_view message) const;

  // Returns the text of a file's line, or an empty string if there is no such line.
  std::string_view LineText(SourceLocation location) const;

 private:
  std::vector<SourceFile> files_;
  std::vector<std::string_view> lines_;
};

}  // namespace warpsmith
