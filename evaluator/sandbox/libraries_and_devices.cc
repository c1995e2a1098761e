// Measured by what they ask for, not by what they should: a rule that is too narrow shows itself as
// a device that is not there, or an operation that fails at its first use.
#include <link.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>

#include "common/runtime/install.h"
#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

std::set<fs::path> FoldersOfLoadedLibraries() {
  std::set<fs::path> folders;
  dl_iterate_phdr(
      [](dl_phdr_info* info, size_t, void* out) {
        const fs::path library = info->dlpi_name == nullptr ? "" : info->dlpi_name;
        if (library.is_absolute())
          static_cast<std::set<fs::path>*>(out)->insert(library.parent_path());
        return 0;
      },
      &folders);
  return folders;
}

std::string Setting(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

}  // namespace

Confinement LibrariesAndDevices() {
  Confinement all;
  all.readable = {"/usr",
                  "/lib",
                  "/lib32",
                  "/lib64",
                  "/opt",
                  "/nix/store",
                  "/run/nvidia",
                  "/run/opengl-driver",
                  "/proc",
                  "/sys",
                  "/dev/urandom",
                  "/dev/random",
                  "/etc/alternatives",
                  "/etc/ld.so.cache",
                  "/etc/localtime",
                  "/etc/nsswitch.conf",
                  "/etc/nvidia",
                  "/etc/passwd"};
  // Our own device code is compiled against the toolkit's headers.
  for (const fs::path& own : {ProgramDirectory(), ShareDirectory(), CudaRoot()})
    all.readable.push_back(own);
  for (const fs::path& folder : FoldersOfLoadedLibraries()) {
    all.readable.push_back(folder);
    // PyPI's torch/lib opens its toolkit from the packages beside it.
    all.readable.push_back(folder.parent_path().parent_path() / "nvidia");
  }
  const std::string paths = Setting("LD_LIBRARY_PATH", "");
  for (size_t at = 0; at < paths.size();) {
    const size_t end = std::min(paths.find(':', at), paths.size());
    if (end > at) all.readable.emplace_back(paths.substr(at, end - at));
    at = end + 1;
  }

  all.writable = {"/dev/null", "/dev/zero", "/proc/self"};
  std::error_code error;
  bool has_device = false;
  for (const auto& entry : fs::directory_iterator("/dev", error)) {
    if (!entry.path().filename().string().starts_with("nvidia")) continue;
    all.writable.push_back(entry.path());
    has_device = true;
  }
  if (!has_device) return all;
  const std::string home = Setting("HOME", "/root");
  all.writable.insert(all.writable.end(),
                      {"/dev/dri", "/dev/shm", Setting("CUDA_CACHE_PATH", home + "/.nv"),
                       Setting("CUDA_MPS_PIPE_DIRECTORY", "/tmp/nvidia-mps")});
  return all;
}

}  // namespace warpsmith
