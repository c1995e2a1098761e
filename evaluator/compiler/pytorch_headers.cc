#include "evaluator/compiler/pytorch_headers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <sstream>
#include <thread>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/runtime/sha256.h"
#include "devices/host/toolchain.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;
using Words = std::vector<std::string>;

constexpr int kPyTorchStandard = 17;
constexpr auto kStopPoll = std::chrono::milliseconds(100);
constexpr const char* kCommandFile = "command";  // It is written last, and marks a complete folder.
constexpr const char* kReadableFile = "readable";

// Importing PyTorch would take seconds.
constexpr const char* kIncludeProbe = R"python(
import sys
sys.path[:] = filter(None, sys.path)
import importlib.util, os, sysconfig
print(os.path.dirname(os.path.realpath(importlib.util.find_spec("torch").origin)))
print(sysconfig.get_path("include"))
)python";

struct HeaderModule {
  const char* name;
  const char* text;
};

// Instantiating pybind11's `def` would take most of a check's time. It cannot fail for a function
// of tensors and numbers, so the module has overloads without a body for those. For other
// functions, the example binding instantiates most of the templates in advance.
constexpr const char* kExtensionModule =
    "#include \"types.h\"\n#include <torch/extension.h>"
    R"header(
inline void WarpsmithExampleBinding(pybind11::module& m) {
  m.def("f", static_cast<at::Tensor (*)(at::Tensor, int, int64_t, float, double, bool)>(0));
}
template <typename T>
constexpr bool kWarpsmithPlain =
    std::is_arithmetic_v<T> || std::is_void_v<T> || std::is_same_v<T, at::Tensor> ||
    std::is_same_v<T, const at::Tensor&> || std::is_same_v<T, std::vector<at::Tensor>>;
struct WarpsmithModule : pybind11::module_ {
  template <typename... T>
  using IfPlain = std::enable_if_t<(kWarpsmithPlain<T> && ...), WarpsmithModule&>;
  using module_::def;
  template <typename R, typename... A>
  IfPlain<R, A...> def(const char*, R (*)(A...));
  template <typename R, typename... A, size_t N>
  IfPlain<R, A...> def(const char*, R (*)(A...), const char (&doc)[N]);
};
#undef PYBIND11_MODULE
#define PYBIND11_MODULE(name, m, ...) void PYBIND11_CONCAT(WarpsmithInit, name)(WarpsmithModule& m)
)header";

constexpr std::array<HeaderModule, 3> kHeaderModules = {{
    {"types", "#include <torch/types.h>\n"},
    {"nvcc",
     "#include \"types.h\"\n#include <warpsmith_nvcc.h>\n#include <warpsmith_nvcc_torch.h>\n"
     "#include <cuda.h>\n"},
    {"extension", kExtensionModule},
}};

Words LinesOf(const std::string& text) {
  std::istringstream stream(text);
  Words lines;
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  return lines;
}

Status WriteLines(const fs::path& file, const Words& lines) {
  return WriteFileAtomically(file, fmt::format("{}\n", fmt::join(lines, "\n")));
}

Words Joined(Words first, const Words& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// Returns the lines of a command's output and errors. Fails with kMissing if the command fails.
Result<Words> OutputLines(Words argv, const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const EndedChild child,
                   RunToEnd({.argv = std::move(argv), .env = {{"LC_ALL", "C"}}},
                            {.capture = {1, 2}, .stop = [&] { return stop.load(); }}));
  const std::string text = child.captured.at(1) + child.captured.at(2);
  if (child.status != 0) return Fail(ErrorCode::kMissing, text.substr(0, 1000));
  return LinesOf(text);
}

struct HeaderSources {
  Words command;
  std::string versions;
  bool clang = false;
};

// The flags are those of torch.utils.cpp_extension.
Result<HeaderSources> FindHeaderSources(int standard, const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const PyTorchLocation location, FindPyTorch(stop));
  RETURN_IF_ERROR(CheckPythonHeaders(location));
  const fs::path& torch = location.package;
  const fs::path& python = location.python_headers;
  const fs::path cuda = CudaRoot() / "include";
  const std::string clang = FindClang();
  const std::string compiler = clang.empty() ? Toolchain().gxx : clang;
  if (compiler.empty()) return Fail(ErrorCode::kMissing, "no compiler: install clang-19");

  HeaderSources sources{.clang = !clang.empty()};
  sources.command = {compiler, fmt::format("-std=c++{}", standard),
                     "-DTORCH_API_INCLUDE_EXTENSION_H"};
  // The replacements must come first. With -I they would not, once -isystem names them again.
  for (const fs::path& folder : {ShareDirectory() / "recorder/nvcc", torch / "include",
                                 torch / "include/torch/csrc/api/include", cuda, cuda / "cccl",
                                 python, torch.parent_path() / "nvidia/cudnn/include"})
    sources.command.push_back("-isystem" + folder.string());
  // Clang rejects some code that g++ and nvcc only warn about, such as narrowing in braces.
  sources.command =
      Joined(sources.command, sources.clang ? Words{"-Wno-everything", "-fno-caret-diagnostics"}
                                            : Words{"-w", "-Wno-narrowing", "-fmessage-length=0",
                                                    "-fno-diagnostics-show-caret"});
  // A module is invalid once a header that it has read is replaced, even by an equal file.
  for (const fs::path& file :
       {fs::path(compiler), torch / "include/torch/extension.h", python / "Python.h",
        fs::path("/usr/include/features.h"), fs::path(Toolchain().gxx), cuda / "cuda.h"}) {
    std::error_code ignored;
    const auto changed = fs::last_write_time(file, ignored).time_since_epoch();
    // An image's layers keep only whole seconds.
    sources.versions +=
        fmt::format("{} ", std::chrono::floor<std::chrono::seconds>(changed).count());
  }
  for (const char* own : {"math_functions.h", "warpsmith_nvcc.h", "warpsmith_nvcc_torch.h"})
    sources.versions += ReadFile(ShareDirectory() / "recorder/nvcc" / own).value_or("");
  for (const HeaderModule& module : kHeaderModules) sources.versions += module.text;
  return sources;
}

Result<Words> SearchedFolders(const Words& command, const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const Words lines,
                   OutputLines(Joined(command, {"-E", "-Wp,-v", "-xc++", "/dev/null"}), stop));
  Words folders;
  for (const std::string& line : lines)
    if (line.starts_with(" /")) folders.push_back(fs::path(line.substr(1)).lexically_normal());
  return folders;
}

Words ModuleFlags() { return {"-fmodules", "-fno-implicit-modules", "-fno-implicit-module-maps"}; }

Status BuildModules(const Words& command, const fs::path& folder, const std::atomic<bool>& stop) {
  LogInfo("precompiling_pytorch_headers", {{"folder", folder.string()}});
  const fs::path map = folder / "module.modulemap";
  Words modules;
  for (const auto& [name, text] : kHeaderModules) {
    modules.push_back(fmt::format(R"(module {0} {{ header "{0}.h" export * }})", name));
    RETURN_IF_ERROR(WriteFileAtomically(folder / fmt::format("{}.h", name), text));
  }
  RETURN_IF_ERROR(WriteLines(map, modules));
  Words build = Joined(Joined(command, ModuleFlags()), {"-Xclang", "-fno-pch-timestamp", "-Xclang",
                                                        "-emit-module", "-c", "-xc++", map});
  for (const HeaderModule& module : kHeaderModules) {
    const std::string name = module.name;
    const std::string file = folder / (name + ".pcm");
    const Result<Words> built =
        OutputLines(Joined(build, {"-fmodule-name=" + name, "-o", file}), stop);
    if (!built) return Wrap(built.error(), "cannot precompile PyTorch's headers");
    build.push_back("-fmodule-file=" + file);
  }
  return {};
}

// g++ reads one precompiled header per source, so the small headers of nvcc get none.
Status BuildGccHeaders(const Words& command, const fs::path& folder,
                       const std::atomic<bool>& stop) {
  LogInfo("precompiling_pytorch_headers", {{"folder", folder.string()}});
  for (const auto& [name, text] : kHeaderModules)
    RETURN_IF_ERROR(WriteFileAtomically(folder / fmt::format("{}.h", name), text));
  // g++ would take the other header's file while it is half written, so each gets its name later.
  const auto build = [&](const std::string& name) -> Status {
    const std::string header = folder / (name + ".h");
    const Result<Words> built =
        OutputLines(Joined(command, {"-xc++-header", header, "-o", header + ".new"}), stop);
    if (!built) return Wrap(built.error(), "cannot precompile PyTorch's headers");
    return {};
  };
  auto types = std::async(std::launch::async, build, "types");
  RETURN_IF_ERROR(build("extension"));
  RETURN_IF_ERROR(types.get());
  RETURN_IF_ERROR(CommitFile(folder / "types.h.new", folder / "types.h.gch"));
  return CommitFile(folder / "extension.h.new", folder / "extension.h.gch");
}

// A build folder has this one, which the target pytorch_headers fills. So does the worker's image.
fs::path InstalledHeaderCache() { return ProgramDirectory().parent_path() / "pytorch_headers"; }

Status FillFolder(const HeaderSources& sources, int standard, const fs::path& folder,
                  const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const Words searched, SearchedFolders(sources.command, stop));
  RETURN_IF_ERROR(WriteLines(folder / kReadableFile, Joined(searched, {folder})));
  // In the sandbox, Clang could not find libstdc++ by itself.
  Words command = Joined(sources.command, {"-nostdinc"});
  for (const std::string& one : searched) command.push_back("-isystem" + one);
  // PyTorch's headers stop an older standard with an error, which ends a check at once.
  if (standard < kPyTorchStandard)
    command.emplace_back("-Wfatal-errors");
  else if (sources.clang)
    RETURN_IF_ERROR(BuildModules(command, folder, stop));
  else
    RETURN_IF_ERROR(BuildGccHeaders(command, folder, stop));
  return WriteLines(folder / kCommandFile, command);
}

}  // namespace

std::string FindClang() {
  return FindProgram(
      {"clang++-19", "clang++-20", "clang++-21", "clang++-18", "clang++-17", "clang++"});
}

Result<PyTorchLocation> FindPyTorch(const std::atomic<bool>& stop) {
  const Result<Words> found = OutputLines({"/usr/bin/env", Python(), "-c", kIncludeProbe}, stop);
  if (!found && stop) return tl::unexpected(found.error());
  if (!found || found->size() < 2)
    return Fail(ErrorCode::kMissing, fmt::format("{} has no PyTorch: run tools/setup", Python()));
  return PyTorchLocation{(*found)[0], (*found)[1]};
}

Status CheckPythonHeaders(const PyTorchLocation& location) {
  if (fs::exists(location.python_headers / "Python.h")) return {};
  return Fail(ErrorCode::kMissing, fmt::format("{} has no Python.h: install python3-dev",
                                               location.python_headers.string()));
}

int CxxStandardOf(std::string_view text) {
  const size_t options = text.rfind("// nvcc-options:");
  const size_t flag = text.find("-std=", options);
  const size_t digits = text.find("++", flag);
  if (digits == std::string_view::npos) return kPyTorchStandard;
  const std::string_view year = text.substr(digits + 2, 2);
  if (year.starts_with('2')) return 20;
  return year == "11" || year == "14" ? 14 : kPyTorchStandard;
}

fs::path PyTorchHeaderCache(const fs::path& fallback) {
  if (fs::path built = InstalledHeaderCache(); access(built.c_str(), W_OK) == 0) return built;
  fs::path own = CacheDirectory() / "pytorch_headers";
  const bool writable = own.is_absolute() && MakeDirectories(own) && access(own.c_str(), W_OK) == 0;
  return writable ? own : fallback;
}

Result<PyTorchHeaders> PyTorchHeaders::Prepare(const fs::path& cache, int standard,
                                               const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const HeaderSources sources, FindHeaderSources(standard, stop));
  const std::string key = fmt::format("{}{}", sources.versions, fmt::join(sources.command, " "));
  const std::string name = Sha256Hex(key).substr(0, 16);
  if (auto installed = Open(InstalledHeaderCache() / name)) return installed;
  const fs::path folder = cache / name;
  RETURN_IF_ERROR(MakeDirectories(folder));
  while (!fs::exists(folder / kCommandFile)) {
    const Result<UniqueFd> lock = LockDirectory(folder, "another evaluator");
    if (!lock) {
      if (stop || lock.error().code != ErrorCode::kExhausted) return tl::unexpected(lock.error());
      std::this_thread::sleep_for(kStopPoll);
      continue;
    }
    if (fs::exists(folder / kCommandFile)) break;
    RETURN_IF_ERROR(FillFolder(sources, standard, folder, stop));
  }
  return Open(folder);
}

Result<PyTorchHeaders> PyTorchHeaders::Open(const fs::path& folder) {
  ASSIGN_OR_RETURN(const std::string command, ReadFile(folder / kCommandFile));
  ASSIGN_OR_RETURN(const std::string readable, ReadFile(folder / kReadableFile));
  if (command.empty()) return Fail(ErrorCode::kCorrupt, folder.string() + " is damaged: delete it");
  PyTorchHeaders headers;
  headers.folder_ = folder;
  headers.command_ = LinesOf(command);
  headers.readable_ = LinesOf(readable);
  headers.has_modules_ = fs::exists(folder / "extension.pcm");
  headers.has_gcc_headers_ = fs::exists(folder / "extension.h.gch");
  return headers;
}

Words PyTorchHeaders::CheckCommand(const std::string& file, const PyTorchUnit& unit) const {
  // Without -c, g++ looks for its linker's plugin, which the sandbox does not hold.
  Words command = Joined(command_, {"-c", "-fsyntax-only", file});
  if (has_modules_) command.emplace_back("-ferror-limit=0");
  if (unit.largest_header == TorchHeader::kNone) return command;
  Words modules = {unit.largest_header == TorchHeader::kTypes ? "types" : "extension"};
  if (has_gcc_headers_) return Joined(command, {"-include", folder_ / (modules.front() + ".h")});
  if (!has_modules_) return command;
  if (unit.is_cuda) modules.emplace_back("nvcc");
  for (const std::string& name : modules) {
    const std::string path = folder_ / name;
    command = Joined(command, {"-fmodule-file=" + path + ".pcm", "-include", path + ".h"});
  }
  return Joined(command, ModuleFlags());
}

}  // namespace warpsmith
