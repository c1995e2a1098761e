#include "tools/warpsmith/process/programs.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>

#include "common/base/text.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {
namespace {

bool CanRun(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::is_regular_file(path, error) && ::access(path.c_str(), X_OK) == 0;
}

bool Has(const std::string& python, const std::vector<std::string>& modules) {
  SubprocessOptions options;
  options.argv = {python, "-c",
                  "import importlib.util, sys\n"
                  "sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))"};
  options.argv.insert(options.argv.end(), modules.begin(), modules.end());
  options.stdout_path = options.stderr_path = "/dev/null";
  const auto child = RunToEnd(std::move(options), {.limit = std::chrono::seconds(60)});
  return child && child->status == 0;
}

}  // namespace

Result<std::string> OwnProgram(const std::string& name) {
  const auto path = ProgramDirectory() / name;
  if (CanRun(path)) return path.string();
  return Fail(ErrorCode::kMissing,
              fmt::format("{} is not there: build everything (cmake --build --preset release)",
                          path.string()));
}

Result<std::string> SystemProgram(const std::string& name) {
  if (const auto beside = ProgramDirectory() / name; CanRun(beside)) return beside.string();
  const char* path = std::getenv("PATH");
  for (const std::string_view folder : SplitAt(path ? path : "/usr/local/bin:/usr/bin:/bin", ':'))
    if (const auto candidate = std::filesystem::path(folder) / name; CanRun(candidate))
      return candidate.string();
  return Fail(
      ErrorCode::kMissing,
      name + " is not installed: install its system package, or run tools/setup in a checkout");
}

namespace {

// Returns WARPSMITH_PYTHON, else Warpsmith's own Python or the system's, whichever has the modules.
Result<std::string> PythonWith(const std::string& what, const std::vector<std::string>& modules,
                               const std::string& remedy = "run tools/setup") {
  const char* set = std::getenv("WARPSMITH_PYTHON");
  if (set && *set) return std::string(set);
  for (const std::string& name : {Python(), std::string("python3")})
    if (auto python = SystemProgram(name); python && Has(*python, modules)) return python;
  return Fail(ErrorCode::kMissing,
              "no Python with " + what + ": " + remedy + ", or name one with WARPSMITH_PYTHON");
}

}  // namespace

Result<std::string> PythonWithNumpy() { return PythonWith("NumPy", {"numpy"}); }

Result<std::string> PythonWithTorch() { return PythonWith("PyTorch", {"torch"}); }

Result<std::string> PythonWithMcp() {
  return PythonWith(
      "Warpsmith's package for coding assistants", {"mcp", "warpsmith.mcp"},
      "pip install './python[mcp]' in a checkout, or pip install mcp beside the wheel");
}

}  // namespace warpsmith
