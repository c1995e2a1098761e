// warpsmith-sandbox.so, through which the Python recorder and a baseline's build enter their
// sandboxes.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <sstream>
#include <string>
#include <vector>

#include "evaluator/sandbox/direct_sandbox.h"
#include "evaluator/sandbox/recorder_sandbox.h"

namespace {

std::vector<std::filesystem::path> PathsIn(const char* text) {
  std::vector<std::filesystem::path> paths;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    if (!line.empty()) paths.emplace_back(line);
  return paths;
}

int Report(const warpsmith::Status& entered, char* report, size_t report_bytes) {
  (void)std::snprintf(report, report_bytes, "%s", entered ? "" : entered.error().message.c_str());
  return entered ? 0 : 1;
}

}  // namespace

// `readable` holds one path per line. The function returns 0 on success. Otherwise it writes the
// reason to `report`, and the caller must exit.
extern "C" __attribute__((visibility("default"))) int warpsmith_enter_recorder_sandbox(
    const char* readable, uint64_t memory_bytes, uint64_t cpu_seconds, bool threads, char* report,
    size_t report_bytes) {
  return Report(warpsmith::EnterInterpreterSandbox({.memory_bytes = memory_bytes,
                                                    .cpu = std::chrono::seconds(cpu_seconds),
                                                    .threads = threads},
                                                   PathsIn(readable)),
                report, report_bytes);
}

// The paths and the result are as above.
extern "C" __attribute__((visibility("default"))) int warpsmith_enter_build_sandbox(
    const char* readable, const char* writable, char* report, size_t report_bytes) {
  return Report(warpsmith::EnterBuildSandbox(PathsIn(readable), PathsIn(writable)), report,
                report_bytes);
}
