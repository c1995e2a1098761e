#include "evaluator/shell/gpu_presence.h"

#include <fstream>
#include <system_error>

namespace warpsmith {
namespace {

std::string FirstWord(const std::filesystem::path& file) {
  std::string word;
  std::ifstream(file) >> word;
  return word;
}

}  // namespace

std::string HiddenGpuProblem(const std::filesystem::path& root) {
  std::error_code ignored;
  if (std::filesystem::exists(root / "dev/dxg", ignored) &&
      std::filesystem::exists(root / "usr/lib/wsl/lib/libcuda.so.1", ignored))
    return "GPUs under WSL are unsupported, because Windows batches and preempts their work: use "
           "native Linux";
  for (const auto& device :
       std::filesystem::directory_iterator(root / "sys/bus/pci/devices", ignored)) {
    // PCI class 3 holds display and 3D controllers.
    if (FirstWord(device.path() / "vendor") != "0x10de" ||
        !FirstWord(device.path() / "class").starts_with("0x03"))
      continue;
    const auto driver = std::filesystem::read_symlink(device.path() / "driver", ignored).filename();
    if (driver.empty() || driver == "nouveau")
      return "the NVIDIA GPU at " + device.path().filename().string() +
             " has no NVIDIA driver: install driver 580 or newer";
  }
  return "";
}

}  // namespace warpsmith
