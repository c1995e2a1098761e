// Reads the mounts of this process from /proc/self/mountinfo (proc_pid_mountinfo(5)).
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace warpsmith {

struct MountEntry {
  std::string device;             // It is written as MAJOR:MINOR.
  std::filesystem::path subtree;  // This folder of the file system appears at the mount point.
  std::filesystem::path point;
  std::string type;
  std::string options;  // These are the file system's own options, separated by commas.
};

// Returns the mounts in the kernel's order, or none if the table under `root` cannot be read.
[[nodiscard]] std::vector<MountEntry> ReadMountTable(const std::filesystem::path& root = "/");

}  // namespace warpsmith
