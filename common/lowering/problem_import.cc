#include "common/lowering/problem_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

#include "common/runtime/file_cache.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr Duration kUntrustedImportLimit = std::chrono::minutes(5);
constexpr size_t kMaxImportedBytes = size_t{4} << 20;
constexpr size_t kMaxRefusalBytes = 2000;
constexpr uint64_t kImportCacheBytes = uint64_t{256} << 20;
constexpr int kAnswerDescriptor = 3;

std::string SandboxFlag() {
  return "--sandbox=" + (ProgramDirectory() / "warpsmith-sandbox.so").string();
}

// Words an error of RunToEnd for the problem's author.
tl::unexpected<Error> ImportFailure(const Error& error) {
  if (error.code == ErrorCode::kTimeout)
    return Fail(ErrorCode::kInvalidInput,
                "importing the problem takes more than 5 minutes; run `warpsmith import "
                "kernelbench` yourself and send its suite");
  if (error.code == ErrorCode::kInvalidInput)
    return Fail(error.code, "the problem's task is larger than 4 MiB");
  if (error.code == ErrorCode::kUnavailable) return Fail(error.code, "the import was interrupted");
  return tl::unexpected(error);
}

Result<std::string> RunImporter(const std::string& source, const ProblemSettings& settings,
                                bool for_service, const std::stop_token& stop) {
  if (source.size() > kMaxProblemBytes)
    return Fail(ErrorCode::kInvalidInput, "the problem is larger than 256 KiB");
  ASSIGN_OR_RETURN(const auto scratch, TempDirectory::Make("warpsmith-import"));
  const auto file = scratch.path() / "problem.py";
  RETURN_IF_ERROR(WriteFileAtomically(file, source, Sync::kNo));

  SubprocessOptions options;
  options.argv = {"/usr/bin/env"};
  // A service's environment holds keys, and the sandbox needs a process with one thread.
  if (for_service)
    options.argv.insert(options.argv.end(), {"-i", "PATH=/usr/local/bin:/usr/bin:/bin",
                                             "TMPDIR=" + scratch.path().string()});
  options.argv.insert(options.argv.end(), {"OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1"});
  options.argv.insert(options.argv.end(),
                      {"PYTHONPATH=" + (ShareDirectory() / "python").string(), Python(), "-B", "-m",
                       "warpsmith.importer.single_problem", file.string()});
  if (settings.exact_sizes) options.argv.emplace_back("--exact-sizes");
  if (settings.allow_trivial) options.argv.emplace_back("--allow-trivial");
  options.argv.push_back(fmt::format("--protocol={}", ToString(settings.protocol)));
  if (!settings.dtype.empty()) options.argv.push_back("--dtype=" + settings.dtype);
  if (for_service)
    options.argv.insert(options.argv.end(), {SandboxFlag(), "--shared"});
  else
    AddSandboxFlag(options.argv);
  options.directory = scratch.path();
  options.stdout_path = "/dev/null";
  if (for_service) options.stderr_path = "/dev/null";
  const auto exit =
      RunToEnd(options, {.capture = {kAnswerDescriptor},
                         .limit = for_service ? kUntrustedImportLimit : Duration::max(),
                         .max_bytes = kMaxImportedBytes,
                         .stop = [&] { return stop.stop_requested(); }});
  if (!exit) return ImportFailure(exit.error());
  std::string answer = exit->captured.at(kAnswerDescriptor);
  if (exit->status == 0 && !answer.empty()) return answer;
  answer.resize(std::min(answer.size(), kMaxRefusalBytes));
  constexpr int kNoSuchCommand = 127;
  if (exit->status == kNoSuchCommand || exit->status == ExitStatus(ErrorCode::kMissing))
    return Fail(ErrorCode::kMissing, !answer.empty()
                                         ? answer
                                         : "importing a problem needs a Python with PyTorch: run "
                                           "tools/setup, or name one with WARPSMITH_PYTHON");
  return Fail(ErrorCode::kInvalidInput,
              !answer.empty()
                  ? answer
                  : "the process that ran the problem ended early, possibly for lack of memory");
}

// A new release of the importer, or another Python, may write another task.
std::string ImportKey(const std::string& source, const ProblemSettings& settings) {
  std::vector<std::filesystem::path> files;
  std::error_code error;
  for (const auto& entry :
       std::filesystem::directory_iterator(ShareDirectory() / "python/warpsmith/importer", error))
    if (entry.path().extension() == ".py") files.push_back(entry.path());
  std::ranges::sort(files);
  Sha256 key;
  key.Update(
      fmt::format("{} {} {}", Sha256Hex(source), SettingsKey(settings), Sha256Hex(Python())));
  for (const auto& file : files) key.Update(ReadFile(file).value_or(""));
  return key.Finish();
}

}  // namespace

void AddSandboxFlag(std::vector<std::string>& argv) {
  const char* trust = std::getenv("WARPSMITH_TRUST_TASKS");
  if (trust == nullptr || std::string_view(trust) != "1") argv.push_back(SandboxFlag());
}

Result<std::string> ImportOwnProblem(const std::string& source, const ProblemSettings& settings) {
  if (CacheDirectory().empty()) return RunImporter(source, settings, false, {});
  FileCache cache(CacheDirectory() / "problems", kImportCacheBytes);
  const std::string key = ImportKey(source, settings);
  if (auto known = cache.Find(key)) return std::move(*known);
  ASSIGN_OR_RETURN(std::string suite, RunImporter(source, settings, false, {}));
  (void)cache.Add(key, suite);  // Without the entry, the next call imports the problem again.
  return suite;
}

Result<std::string> ImportUntrustedProblem(const std::string& source,
                                           const ProblemSettings& settings,
                                           const std::stop_token& stop) {
  return RunImporter(source, settings, true, stop);
}

}  // namespace warpsmith
