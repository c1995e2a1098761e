// Splits a candidate into its files, and joins files into the one source that is stored. A marker,
// which is a line `// file: NAME` or `# file: NAME`, starts a file. Pure, and linear in the source.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// The members refer to the source that was split.
struct FileSection {
  std::string_view marker;  // It includes its line ending.
  std::string_view name;
  std::string_view text;
};

// Removes the first line from a text that is not empty, and returns it with its line ending.
std::string_view TakeSourceLine(std::string_view& text);

// Returns the name if the text's first line is a marker, or "". A name is a path without blanks, so
// a comment in prose is no marker.
[[nodiscard]] std::string_view MarkedFileName(std::string_view text);

// Returns the text before the first marker as a section without a name, and then each file. A line
// inside a string of a Python file is no marker.
[[nodiscard]] std::vector<FileSection> SplitFiles(std::string_view source, bool starts_in_python);

// CommentOutOtherFiles also hides a Python file if its marker has slashes.
enum class MarkerStyle : uint8_t { kOfLanguage, kSlashes };

// Returns the file's marker and its text, which ends in a line feed.
[[nodiscard]] std::string JoinedFile(std::string_view name, std::string_view text,
                                     MarkerStyle style = MarkerStyle::kOfLanguage);

// Returns the text with an empty line in place of each marker.
[[nodiscard]] std::string WithoutFileMarkers(std::string_view text);

// Returns whether an import statement can name the file at this relative path.
[[nodiscard]] bool IsModulePath(std::string_view path);

// This module replaces the problem's own file among the files that a solution imports.
constexpr std::string_view kProblemAlias =
    "import sys\n\nimport reference\n\nsys.modules[__name__] = reference\n";

// Removes the modules that were added with kSlashes from a candidate, and returns them by path. An
// alias of the problem is not among them.
[[nodiscard]] std::map<std::string, std::string> TakeImportedFiles(std::string& candidate);

// Returns a Python candidate as one file that Python can parse: the lines of its other files start
// with `#|`. A source without other files is returned as it is.
[[nodiscard]] std::string CommentOutOtherFiles(std::string_view source);

// Reverses CommentOutOtherFiles, and leaves every other comment as it is.
[[nodiscard]] std::string UncommentOtherFiles(std::string_view text);

}  // namespace warpsmith
