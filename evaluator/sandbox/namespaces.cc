// A private root of read-only bind mounts: a new user namespace gives the right to a new mount
// namespace, whose root holds nothing but what is named.
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/base/unique_fd.h"
#include "evaluator/sandbox/because.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

bool WriteText(const char* path, const std::string& text) {
  UniqueFd fd(open(path, O_WRONLY | O_CLOEXEC));
  return fd.valid() &&
         write(fd.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size());
}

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

std::string BuildRoot(const SandboxOptions& options, const fs::path& root) {
  if (mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) return Because("private /");
  if (mount("none", root.c_str(), "tmpfs", MS_NOSUID | MS_NODEV, "size=4m") != 0) {
    return Because("tmpfs");
  }
  for (const fs::path& path : options.readable) {
    if (std::string problem = Bind(root, path, MS_RDONLY | MS_NODEV); !problem.empty())
      return problem;
  }
  for (const fs::path& path : options.writable) {
    if (std::string problem = Bind(root, path, MS_NODEV | MS_NOEXEC); !problem.empty())
      return problem;
  }
  for (const char* device : {"/dev/null", "/dev/urandom"}) {
    if (std::string problem = Bind(root, device, MS_NOEXEC); !problem.empty()) return problem;
  }
  return "";
}

}  // namespace

std::string ApplyPrivateRoot(const SandboxOptions& options) {
  const uid_t uid = getuid();
  const gid_t gid = getgid();
  // Mounted over a folder that is everywhere, and that nobody in here may look into.
  const fs::path root = "/proc";
  std::error_code error;
  std::string here = fs::current_path(error).string();

  if (unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWIPC) != 0) {
    return Because("the kernel allows no user namespaces");
  }
  WriteText("/proc/self/setgroups", "deny");
  if (!WriteText("/proc/self/uid_map", std::to_string(uid) + " " + std::to_string(uid) + " 1") ||
      !WriteText("/proc/self/gid_map", std::to_string(gid) + " " + std::to_string(gid) + " 1")) {
    return Because("map of users");
  }
  if (std::string problem = BuildRoot(options, root); !problem.empty()) return problem;
  if (chdir(root.c_str()) != 0 || syscall(SYS_pivot_root, ".", ".") != 0) {
    return Because("pivot_root");
  }
  if (umount2(".", MNT_DETACH) != 0 || chdir("/") != 0) return Because("leave the old root");
  if (mount(nullptr, "/", nullptr, MS_REMOUNT | MS_RDONLY | MS_NOSUID | MS_NODEV, nullptr) != 0) {
    return Because("read-only root");
  }
  if (chdir(here.c_str()) != 0 && chdir("/") != 0) return Because("folder");
  return "";
}

}  // namespace warpsmith
