// A mount whose locks do not exclude other hosts is refused, because two coordinators could corrupt
// the store. A file system of an unknown type counts as local.
#include "coordinator/shell/file_system.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>

#include "common/runtime/mount_table.h"

namespace warpsmith {
namespace {

constexpr auto kNetworkTypes = std::to_array<std::string_view>(
    {"beegfs", "ceph", "cifs", "fuse.ceph-fuse", "fuse.glusterfs", "fuse.juicefs", "gfs2", "gpfs",
     "lustre", "nfs", "nfs4", "ocfs2", "panfs", "smb3", "wekafs"});
constexpr auto kTypesWithoutLocks = std::to_array<std::string_view>(
    {"afs", "fuse.gcsfuse", "fuse.rclone", "fuse.s3fs", "fuse.sshfs"});
// The kernel shows these options of NFS, Lustre and CIFS mounts whose locks stay on the client.
constexpr auto kOptionsWithoutLocks = std::to_array<std::string_view>(
    {"nolock", "local_lock=all", "local_lock=flock", "local_lock=posix", "localflock", "nobrl"});

FileSystem Classify(const std::string& type, const std::string& options) {
  if (std::ranges::count(kTypesWithoutLocks, type) > 0)
    return {FileSystem::Kind::kNetworkWithoutLocks, type};
  if (std::ranges::count(kNetworkTypes, type) == 0) return {FileSystem::Kind::kLocal, type};
  const std::string delimited = "," + options + ",";
  for (const std::string_view option : kOptionsWithoutLocks)
    if (delimited.find(fmt::format(",{},", option)) != std::string::npos)
      return {FileSystem::Kind::kNetworkWithoutLocks, fmt::format("{} with {}", type, option)};
  return {FileSystem::Kind::kNetwork, type};
}

}  // namespace

FileSystem FindFileSystem(std::string_view device, const std::filesystem::path& root) {
  for (const MountEntry& mount : ReadMountTable(root))
    if (mount.device == device) return Classify(mount.type, mount.options);
  return {};
}

FileSystem FileSystemOf(const std::filesystem::path& directory) {
  struct stat status {};
  if (::stat(directory.empty() ? "." : directory.c_str(), &status) != 0) return {};
  return FindFileSystem(fmt::format("{}:{}", major(status.st_dev), minor(status.st_dev)));
}

}  // namespace warpsmith
