#include "evaluator/compiler/system_headers.h"

#include <array>
#include <sstream>
#include <string_view>

#include "devices/host/tool_process.h"

namespace warpsmith {
namespace {

// libstdc++ and the allowed system headers include these files and folders of libc and Linux.
constexpr std::array kLibcHeaders = {"alloca.h",
                                     "asm",
                                     "asm-generic",
                                     "assert.h",
                                     "bits",
                                     "complex.h",
                                     "ctype.h",
                                     "endian.h",
                                     "errno.h",
                                     "features.h",
                                     "features-time64.h",
                                     "fenv.h",
                                     "gnu",
                                     "inttypes.h",
                                     "libintl.h",
                                     "limits.h",
                                     "linux",
                                     "locale.h",
                                     "math.h",
                                     "pthread.h",
                                     "sched.h",
                                     "semaphore.h",
                                     "setjmp.h",
                                     "signal.h",
                                     "stdc-predef.h",
                                     "stdint.h",
                                     "stdio.h",
                                     "stdlib.h",
                                     "string.h",
                                     "strings.h",
                                     "sys",
                                     "syscall.h",
                                     "tgmath.h",
                                     "time.h",
                                     "uchar.h",
                                     "unistd.h",
                                     "wchar.h",
                                     "wctype.h"};

}  // namespace

std::vector<std::filesystem::path> StandardLibraryHeaders(const std::string& gxx,
                                                          const std::filesystem::path& scratch) {
  if (gxx.empty()) return {};
  std::istringstream log(RunTool({gxx, "-E", "-Wp,-v", "-x", "c++", "/dev/null"}, scratch, {}).log);
  std::vector<std::filesystem::path> headers;
  for (std::string line; std::getline(log, line);) {
    if (!line.starts_with(" /")) continue;
    const std::filesystem::path folder = std::filesystem::path(line.substr(1)).lexically_normal();
    const std::string name = folder.string();
    if (name.find("/c++/") != std::string::npos || name.find("/gcc/") != std::string::npos) {
      headers.push_back(folder);
      continue;
    }
    std::error_code error;
    for (const char* header : kLibcHeaders)
      if (std::filesystem::exists(folder / header, error)) headers.push_back(folder / header);
  }
  return headers;
}

}  // namespace warpsmith
