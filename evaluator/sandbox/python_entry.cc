// warpsmith-sandbox.so, through which the Python recorder enters its sandbox.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "evaluator/sandbox/recorder_sandbox.h"

// `readable` holds one path per line. The function returns 0 on success. Otherwise it writes the
// reason to `report`, and the caller must exit.
extern "C" __attribute__((visibility("default"))) int warpsmith_enter_recorder_sandbox(
    const char* readable, uint64_t memory_bytes, uint64_t cpu_seconds, char* report,
    size_t report_bytes) {
  std::vector<std::filesystem::path> paths;
  std::istringstream lines(readable);
  for (std::string line; std::getline(lines, line);)
    if (!line.empty()) paths.emplace_back(line);
  const warpsmith::Status entered = warpsmith::EnterInterpreterSandbox(
      {.memory_bytes = memory_bytes, .cpu = std::chrono::seconds(cpu_seconds)}, std::move(paths));
  (void)std::snprintf(report, report_bytes, "%s", entered ? "" : entered.error().message.c_str());
  return entered ? 0 : 1;
}
