#include "common/runtime/triton_installation.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <sstream>

#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {
namespace {

// The recorder and the compiler call internal functions of this release.
constexpr const char* kSupportedTriton = "3.6.";

// Importing Triton would take ten times as long as reading its version.
constexpr const char* kTritonProbe = R"python(
import sys
sys.path[:] = filter(None, sys.path)
import importlib.util, os
path = os.path.realpath(importlib.util.find_spec("triton").origin)
version = open(path).read().split("__version__")[1].split()[1].strip("'\"")
packages, library = os.path.dirname(os.path.dirname(path)), os.path.dirname(os.__file__)
print(version, os.path.realpath(sys.executable), packages, os.path.realpath(library), sep="\n")
)python";

Result<TritonInstallation> ProbeTriton() {
  const auto python =
      RunToEnd({.argv = {"/usr/bin/env", Python(), "-c", kTritonProbe}, .stderr_path = "/dev/null"},
               {.capture = {1}, .limit = std::chrono::seconds(20)});
  std::array<std::string, 4> lines;
  std::istringstream text(python ? python->captured.at(1) : "");
  for (std::string& line : lines) std::getline(text, line);
  if (lines[0].starts_with(kSupportedTriton))
    return TritonInstallation{lines[0], lines[1], lines[2], lines[3]};
  const std::string found = lines[0].empty() ? "no Triton" : "Triton " + lines[0];
  return Fail(ErrorCode::kMissing,
              fmt::format("a Triton kernel needs Triton {}x, but {} has {}: run `pip install "
                          "'warpsmith[triton]'` or tools/setup",
                          kSupportedTriton, Python(), found));
}

}  // namespace

const Result<TritonInstallation>& InstalledTriton() {
  static const Result<TritonInstallation> kInstalled = ProbeTriton();
  return kInstalled;
}

}  // namespace warpsmith
