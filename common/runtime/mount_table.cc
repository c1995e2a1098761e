#include "common/runtime/mount_table.h"

#include <charconv>
#include <fstream>
#include <sstream>
#include <utility>

namespace warpsmith {
namespace {

// The kernel writes a space, a tab, a newline and a backslash as three octal digits.
std::string UnescapeMountPath(const std::string& text) {
  std::string path;
  for (size_t at = 0; at < text.size(); ++at) {
    char next = text[at];
    if (next == '\\' && at + 3 < text.size()) {
      std::from_chars(&text[at + 1], &text[at + 4], next, 8);
      at += 3;
    }
    path += next;
  }
  return path;
}

}  // namespace

std::vector<MountEntry> ReadMountTable(const std::filesystem::path& root) {
  std::vector<MountEntry> mounts;
  std::ifstream table(root / "proc/self/mountinfo");
  for (std::string line; std::getline(table, line);) {
    std::istringstream fields(line);
    std::string skipped, device, subtree, point;
    fields >> skipped >> skipped >> device >> subtree >> point;
    while (fields >> skipped && skipped != "-") {
    }
    MountEntry mount{
        .device = device, .subtree = UnescapeMountPath(subtree), .point = UnescapeMountPath(point)};
    if (!(fields >> mount.type)) continue;
    // The source, which precedes the options, may be empty.
    mount.options = line.substr(line.rfind(' ') + 1);
    mounts.push_back(std::move(mount));
  }
  return mounts;
}

}  // namespace warpsmith
