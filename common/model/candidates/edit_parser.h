// Finds the edits in a language model's reply. Pure. There are three forms:
//
//   <<<<<<< SEARCH best      --- a/best.cu           *** Begin Patch
//   old text                 +++ b/best.cu           *** Update File: best.cu
//   =======                  @@ -7,2 +7,2 @@         @@ an earlier line
//   new text                  context                 context
//   >>>>>>> REPLACE          -old line               -old line
//                            +new line               +new line
//                                                    *** End Patch
//
// The name of the kernel to edit is optional: `last`, `best`, `starter` or `kernel N`. Any other
// file name is ignored. A fenced unified diff needs no headers, and its line counts may be wrong.
// A patch that adds a file holds a whole candidate.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

struct KernelEdit {
  // A hunk's texts are whole lines with their line feeds. Other texts lack their last line feed.
  std::string search, replacement;
  bool is_hunk = false;
  bool follows_hunk = false;         // The previous edit is a hunk of the same patch.
  std::optional<size_t> line;        // The hunk's header gives this index, after the earlier hunks.
  std::vector<std::string> anchors;  // The hunk comes after these lines.
  bool at_end = false;
};

struct ParsedReply {
  std::vector<KernelEdit> edits;
  std::string target;   // It is empty if the reply names no kernel.
  std::string problem;  // This is feedback about a malformed edit, or one in an unknown form.
  std::string whole;    // This is the whole candidate outside the edits, if there is one.
  bool whole_comes_last = false;
  bool adds_file = false;
};

// Ignores the reply's reasoning.
[[nodiscard]] ParsedReply ParseEdits(std::string_view reply);

// Returns the feedback for the edit with this number, which counts from 1.
[[nodiscard]] std::string EditFeedback(size_t number, std::string_view why);

}  // namespace warpsmith
