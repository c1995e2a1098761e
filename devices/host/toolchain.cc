#include "devices/host/toolchain.h"

#include <dlfcn.h>
#include <sys/auxv.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <mutex>
#include <set>
#include <string_view>

#include "common/base/text.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// The loader, g++, then all the rest: prints each file and what it would load.
constexpr const char* kListing = R"sh(
loader=$1 gxx=$2
shift
for name in cc1plus as; do set -- "$@" "$(command -v "$("$gxx" -print-prog-name=$name)")"; done
for file in "$@"; do echo "$file"; "$loader" --list "$file"; done
)sh";

// The one that loaded this program.
std::string LoaderPath() {
  Dl_info about{};
  dladdr(reinterpret_cast<void*>(getauxval(AT_BASE)), &about);
  return about.dli_fname == nullptr ? "" : about.dli_fname;
}

bool IsCompilerCache(const fs::path& program) {
  std::error_code error;
  const std::string name = fs::canonical(program, error).filename().string();
  return std::ranges::any_of(std::initializer_list<std::string_view>{"ccache", "sccache", "distcc"},
                             [&](std::string_view cache) { return name == cache; });
}

// "12.2.0"; empty where there is no g++ that says so.
std::string GxxVersion() {
  const std::string gxx = Toolchain().gxx;
  const auto child = RunToEnd({.argv = {gxx, "-dumpfullversion"}},
                              {.capture = {1}, .limit = std::chrono::seconds(10)});
  return child ? std::string(FirstLine(child->captured.at(1))) : "";
}

}  // namespace

std::string FindProgram(std::initializer_list<const char*> names) {
  const char* path = std::getenv("PATH");
  const std::string folders = path == nullptr ? "/usr/local/bin:/usr/bin:/bin" : path;
  for (const char* name : names)
    for (const std::string_view folder : SplitAt(folders, ':')) {
      const std::string candidate = std::string(folder) + "/" + name;
      if (access(candidate.c_str(), X_OK) == 0 && !IsCompilerCache(candidate)) return candidate;
    }
  return "";
}

std::vector<fs::path> FilesOf(const Toolchain& toolchain, const std::vector<fs::path>& others) {
  SubprocessOptions options;
  options.argv = {"/bin/sh", "-c", kListing, "sh", LoaderPath(), toolchain.gxx, toolchain.linker};
  for (const fs::path& other : others) options.argv.push_back(other.string());
  options.stderr_path = "/dev/null";
  const auto listing = RunToEnd(options, {.capture = {1}, .limit = std::chrono::seconds(20)});
  if (!listing) return {};
  const std::string& text = listing->captured.at(1);
  std::set<fs::path> files = {"/etc/ld.so.cache"};
  // "/usr/bin/g++" · "  libc.so.6 => /lib/libc.so.6 (0x7f...)"
  for (const std::string_view line : SplitAt(text, '\n')) {
    const size_t begin = line.find('/');
    if (begin == std::string_view::npos) continue;
    files.insert(line.substr(begin, line.rfind(" (0x") - begin));
  }
  return {files.begin(), files.end()};
}

bool TakesPlugin(const std::string& gxx, const std::filesystem::path& plugin, bool own_group) {
  static std::mutex mutex;
  static std::map<std::pair<std::string, std::string>, bool> known;
  const std::lock_guard lock(mutex);
  const auto [found, added] = known.try_emplace({gxx, plugin.string()}, false);
  if (!added || access(plugin.c_str(), R_OK) != 0) return found->second;
  SubprocessOptions options;
  options.own_group = own_group;
  options.argv = {
      gxx,        "-fplugin=" + plugin.string(), "-c", "-fsyntax-only", "-nostdinc", "-x", "c++",
      "/dev/null"};
  options.stdout_path = options.stderr_path = "/dev/null";
  const auto exit = RunToEnd(options, {.limit = std::chrono::seconds(10)});
  return found->second = exit && exit->signal == 0 && exit->status == 0;
}

std::string_view HostInstructionSet() {
  if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("bmi2") ||
      !__builtin_cpu_supports("fma") || !__builtin_cpu_supports("f16c"))
    return "x86-64";
  const bool avx512 = __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw") &&
                      __builtin_cpu_supports("avx512cd") && __builtin_cpu_supports("avx512dq") &&
                      __builtin_cpu_supports("avx512vl");
  return avx512 ? "x86-64-v4" : "x86-64-v3";
}

// Copies are as wide as the vectors, because two halves that are stored and read back as one vector
// stall the CPU.
std::vector<std::string> HostVectorFlags() {
  const std::string_view level = HostInstructionSet();
  if (level == "x86-64-v4")
    return {"-march=x86-64-v4", "-mprefer-vector-width=512", "-mmove-max=512"};
  if (level == "x86-64-v3") return {"-march=x86-64-v3", "-mmove-max=256"};
  return {};
}

std::string HostToolkit() {
  const std::string version = GxxVersion();
  return (version.empty() ? "no g++" : "g++ " + version) + ", " + std::string(HostInstructionSet());
}

}  // namespace warpsmith
