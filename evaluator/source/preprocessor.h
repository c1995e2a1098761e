// Preprocesses one translation unit. It reads only the candidate's own files: any other header is
// listed and not opened, so the macros of such headers stay unexpanded. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "evaluator/source/macros.h"

namespace warpsmith {

struct HeaderUse {
  std::string name;
  int line = 0;
};

struct PreprocessedUnit {
  // The tokens contain no directive and nothing that a compiler could take for one.
  Tokens tokens;
  std::vector<HeaderUse> headers;  // These are the includes in branches that are taken.
  bool asserts_disabled = false;   // NDEBUG was defined at an include.
};

struct PreprocessorOptions {
  std::string predefined;                            // Each line is the text after a `#define`.
  std::function<bool(std::string_view)> has_header;  // It answers __has_include.
};

[[nodiscard]] Result<PreprocessedUnit> Preprocess(const SourceFiles& files, size_t file,
                                                  const PreprocessorOptions& options,
                                                  TokenStore& store, ExpansionBudget& budget);

// Returns the files to compile: every source file that no other file includes. Without a source
// file, it returns the files that no other file includes, except for Python files.
std::vector<size_t> TranslationUnits(const SourceFiles& files);

}  // namespace warpsmith
