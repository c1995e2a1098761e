#include "evaluator/sandbox/mounts.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/unique_fd.h"
#include "evaluator/sandbox/because.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// Creates `target` as a folder or file like `source`. An existing target belongs to an earlier
// mount, which may be read-only.
std::string MakeMountPoint(const fs::path& source, const fs::path& target) {
  std::error_code error;
  if (fs::exists(fs::symlink_status(target, error))) return "";
  const int made = fs::is_directory(source, error) ? mkdir(target.c_str(), 0755)
                                                   : mknod(target.c_str(), S_IFREG | 0600, 0);
  return made == 0 ? "" : Because(target);
}

// Resolves `path`, starting at `resolved`, and repeats each folder and symbolic link on its way
// under `root`. The kernel must never follow a link under `root` before pivot_root, because an
// absolute link would lead back to the old root. The path must exist, which rules out loops.
std::string MirrorPath(const fs::path& root, const fs::path& path, fs::path& resolved) {
  for (const fs::path& name : path) {
    if (name.empty() || name == ".") continue;
    const fs::path next = name == ".." ? resolved.parent_path() : resolved / name;
    const fs::path target = root / next.relative_path();
    std::error_code error;
    const fs::path link = fs::read_symlink(next, error);
    if (error) {
      resolved = next;
      if (std::string problem = MakeMountPoint(next, target); !problem.empty()) return problem;
      continue;
    }
    if (!fs::is_symlink(target, error) && symlink(link.c_str(), target.c_str()) != 0)
      return Because(target);
    if (std::string problem = MirrorPath(root, link, resolved); !problem.empty()) return problem;
  }
  return "";
}

}  // namespace

bool WriteText(const char* path, const std::string& text) {
  UniqueFd fd(open(path, O_WRONLY | O_CLOEXEC));
  return fd.valid() &&
         write(fd.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size());
}

std::string Bind(const fs::path& root, const fs::path& path, unsigned long flags) {
  std::error_code error;
  if (!fs::exists(path, error)) return "";
  fs::path source;
  if (std::string problem = MirrorPath(root, fs::absolute(path, error), source); !problem.empty())
    return problem;
  const fs::path target = root / source.relative_path();
  if (mount(source.c_str(), target.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0) {
    return Because("bind " + path.string());
  }
  struct statvfs about {};  // what holds there already cannot be taken back
  if (statvfs(target.c_str(), &about) == 0 && (about.f_flag & ST_NOEXEC) != 0) flags |= MS_NOEXEC;
  if (statvfs(target.c_str(), &about) == 0 && (about.f_flag & ST_RDONLY) != 0) flags |= MS_RDONLY;
  flags |= MS_BIND | MS_REMOUNT | MS_NOSUID;
  if (mount(nullptr, target.c_str(), nullptr, flags, nullptr) != 0) {
    return Because("remount " + path.string());
  }
  return "";
}

std::string PivotInto(const fs::path& root) {
  if (chdir(root.c_str()) != 0 || syscall(SYS_pivot_root, ".", ".") != 0)
    return Because("pivot_root");
  if (umount2(".", MNT_DETACH) != 0 || chdir("/") != 0) return Because("leave the old root");
  return "";
}

}  // namespace warpsmith
