// The steps that build a private root in a new mount namespace. Each function that returns a string
// returns its problem, or "".
#pragma once

#include <filesystem>
#include <string>

namespace warpsmith {

// Writes one of the kernel's files, such as a map of user ids, in a single call.
[[nodiscard]] bool WriteText(const char* path, const std::string& text);

// Mounts `path` at the same place under `root`, with these MS_ flags. A missing path is skipped.
[[nodiscard]] std::string Bind(const std::filesystem::path& root, const std::filesystem::path& path,
                               unsigned long flags);

// Makes `root` the root, and detaches the old one.
[[nodiscard]] std::string PivotInto(const std::filesystem::path& root);

}  // namespace warpsmith
