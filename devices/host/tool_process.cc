#include "devices/host/tool_process.h"

#include <fmt/format.h>

#include <csignal>
#include <fstream>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {
namespace {

// This only guards against a hang. A compiler's supervisor gives up earlier.
constexpr int kWallTimeFactor = 100;

}  // namespace

ToolResult RunTool(std::vector<std::string> argv, const std::filesystem::path& folder,
                   const ToolLimits& limits) {
  SubprocessOptions options;
  options.own_group = limits.own_group;
  options.cpu_limit = std::chrono::ceil<std::chrono::seconds>(limits.time);
  options.argv = std::move(argv);
  options.directory = folder;
  options.env = {{"LC_ALL", "C"}, {"TMPDIR", folder.string()}};
  options.stdout_path = "/dev/null";
  options.stderr_path = folder / "log";
  auto started = Subprocess::Start(options);
  if (!started)
    return {
        false, "",
        Infrastructure{InfrastructureKind::kDriver,
                       started.error().message +
                           ": the first g++ and linker on the PATH must be binaries, not scripts"}};
  const auto exit = started->Wait(kWallTimeFactor * limits.time);
  if (!exit) {
    started->Stop(Duration::zero());
    return {false, "",
            Infrastructure{InfrastructureKind::kInternal,
                           options.argv[0] + " hangs without using the CPU"}};
  }
  ToolResult result;
  result.log = ReadFile(folder / "log", 8 << 20).value_or("");
  result.ok = exit->signal == 0 && exit->status == 0;
  const bool memory = result.log.find("out of memory") != std::string::npos ||
                      result.log.find("virtual memory exhausted") != std::string::npos;
  // The g++ driver reports a signal that ended one of its own children.
  const bool killed =
      exit->signal != 0 || result.log.find("signal terminated program") != std::string::npos;
  if (exit->signal == SIGXCPU ||
      (!result.ok && result.log.find("CPU time limit exceeded signal") != std::string::npos))
    result.failure = Timeout{Stage::kCompile};
  else if (!result.ok && memory)
    result.failure = ResourceError{"the compiler ran out of memory", Cause::kCompiler};
  else if (killed)
    result.failure = ResourceError{"the compiler was stopped: it needed too much memory or disk",
                                   Cause::kCompiler};
  return result;
}

Status WriteText(const std::filesystem::path& path, std::string_view text) {
  std::ofstream out(path, std::ios::binary);
  out.write(text.data(), static_cast<std::streamsize>(text.size()));
  out.close();
  if (!out)
    return Fail(ErrorCode::kExhausted,
                fmt::format("cannot write {}: is the disk full?", path.string()));
  return {};
}

}  // namespace warpsmith
