// compile_for_gpus SUITE [FOLDER]: writes each task's heuristic candidate for an A100 and for an
// H200, compiles it with NVRTC, and checks its launches on the task's GPU cases. It needs no GPU.
//
// It prints one JSON line per task, with the problem on each architecture. An empty text is
// success. FOLDER receives TASK.ARCHITECTURE.cu, .cubin, and .json with the kernels' resources.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <span>
#include <string>

#include "common/lowering/own_suite.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/suite/resolve.h"
#include "common/wire/json.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

DeviceFacts LikeAnA100() {
  constexpr int64_t kSharedBytes = int64_t{163} * 1024;
  return {.kind = DeviceKind::kCuda,
          .architecture = "sm_80",
          .sm_count = 108,
          .max_shared_bytes = kSharedBytes};
}

Status Save(const std::string& stem, const std::string& source, const CompiledCandidate& compiled) {
  RETURN_IF_ERROR(WriteFileAtomically(stem + ".cu", source, Sync::kNo));
  RETURN_IF_ERROR(
      WriteFileAtomically(stem + ".json", JsonLine(ToJson(compiled.kernels)), Sync::kNo));
  const std::string cubin(compiled.binary.begin(), compiled.binary.end());
  return WriteFileAtomically(stem + ".cubin", cubin, Sync::kNo);
}

std::string ProblemOn(const DeviceFacts& device, const Task& task,
                      const Result<fusion::Graph>& graph, NvrtcCompiler& compiler,
                      const std::filesystem::path& folder) {
  if (!graph) return graph.error().message;
  if (std::ranges::count(task.cuda_cases, CaseRole::kTrain, &Case::role) == 0)
    return "the task has no train case for a GPU";
  fusion::Choices heuristic;
  const Result<fusion::Generated> generated = Generate(*graph, task, device, heuristic);
  if (!generated) return generated.error().message;
  const CompileReply reply = compiler.Compile(
      {.text = generated->source, .device_kind = device.kind, .architecture = device.architecture});
  if (const auto* outcome = std::get_if<Outcome>(&reply.result)) return Describe(*outcome);
  const auto& compiled = std::get<CompiledCandidate>(reply.result);
  if (!folder.empty()) {
    const std::string name = task.id.value().substr(task.id.value().find('/') + 1);
    const Status saved =
        Save(folder / (name + "." + device.architecture), generated->source, compiled);
    if (!saved) return saved.error().message;
  }
  for (const Case& listed : task.cuda_cases) {
    const auto resolved = ResolvePlan(compiled.plan, compiled.kernels, task, listed.dims, device);
    if (const auto* outcome = std::get_if<Outcome>(&resolved)) return Describe(*outcome);
  }
  return "";
}

Status CompileSuite(std::span<char*> arguments) {
  if (arguments.size() != 2 && arguments.size() != 3)
    return Fail(ErrorCode::kInvalidInput, "usage: compile_for_gpus SUITE [FOLDER]");
  const std::filesystem::path folder = arguments.size() == 3 ? arguments[2] : "";
  ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(arguments[1]));
  GraphTracer tracer;
  NvrtcCompiler compiler;
  for (const Task& task : suite.tasks) {
    const Result<fusion::Graph> graph = tracer.Trace(task);
    Json line{{"task", task.id.value()}};
    for (const DeviceFacts& device : {LikeAnA100(), LikeAnH200()})
      line[device.architecture] = ProblemOn(device, task, graph, compiler, folder);
    fmt::print("{}\n", JsonLine(line));
  }
  return {};
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) try {
  const warpsmith::Status done = warpsmith::CompileSuite({argv, static_cast<size_t>(argc)});
  if (done) return 0;
  fmt::print(stderr, "{}\n", done.error().message);
  return warpsmith::ExitStatus(done.error().code);
} catch (const std::exception& error) {
  (void)std::fputs(error.what(), stderr);
  return warpsmith::ExitStatus(warpsmith::ErrorCode::kInternal);
}
