// A private root of read-only bind mounts: a new user namespace gives the right to a new mount
// namespace, whose root holds nothing but what is named.
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "evaluator/sandbox/because.h"
#include "evaluator/sandbox/mounts.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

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
  (void)WriteText("/proc/self/setgroups", "deny");
  if (!WriteText("/proc/self/uid_map", std::to_string(uid) + " " + std::to_string(uid) + " 1") ||
      !WriteText("/proc/self/gid_map", std::to_string(gid) + " " + std::to_string(gid) + " 1")) {
    return Because("map of users");
  }
  if (std::string problem = BuildRoot(options, root); !problem.empty()) return problem;
  if (std::string problem = PivotInto(root); !problem.empty()) return problem;
  if (mount(nullptr, "/", nullptr, MS_REMOUNT | MS_RDONLY | MS_NOSUID | MS_NODEV, nullptr) != 0) {
    return Because("read-only root");
  }
  if (chdir(here.c_str()) != 0 && chdir("/") != 0) return Because("folder");
  return "";
}

}  // namespace warpsmith
