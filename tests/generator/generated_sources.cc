// generated_sources FOLDER SUITE...: writes the generator's source for every task into FOLDER.
//
// Each task gets a file per device and schedule. Schedule 0 is the heuristic's, and the others are
// drawn from fixed seeds. The file of a refused task holds the reason. It needs no GPU.
#include <fmt/format.h>

#include <cstdio>
#include <exception>
#include <filesystem>
#include <span>
#include <string>

#include "common/base/random.h"
#include "common/lowering/own_suite.h"
#include "common/runtime/files.h"
#include "devices/host/cpu_facts.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

constexpr uint64_t kSchedules = 9;

fusion::Choices ScheduleOf(uint64_t seed) {
  if (seed == 0) return {};
  return fusion::Choices([random = Random(seed)](const fusion::Decision& decision) mutable {
    return random.Below(decision.values.size());
  });
}

std::string SourceOrReason(const Result<fusion::Graph>& graph, const Task& task,
                           const DeviceFacts& device, fusion::Choices choices) {
  if (!graph) return graph.error().message;
  const Result<fusion::Generated> generated = Generate(*graph, task, device, choices);
  return generated ? generated->source : generated.error().message;
}

Status WriteSuite(const std::filesystem::path& folder, const char* file, GraphTracer& tracer) {
  ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(file));
  for (const Task& task : suite.tasks) {
    const Result<fusion::Graph> graph = tracer.Trace(task);
    if (!graph && graph.error().code != ErrorCode::kInvalidInput)
      return tl::unexpected(graph.error());
    const std::filesystem::path own = folder / task.id.value();
    std::filesystem::create_directories(own);
    for (const DeviceFacts& device : {HostFacts(), LikeAnH200()}) {
      for (uint64_t seed = 0; seed < kSchedules; ++seed) {
        RETURN_IF_ERROR(
            WriteFileAtomically(own / fmt::format("{}-{}.cu", device.architecture, seed),
                                SourceOrReason(graph, task, device, ScheduleOf(seed))));
      }
    }
  }
  return {};
}

Status WriteSuites(std::span<char*> arguments) {
  if (arguments.size() < 3)
    return Fail(ErrorCode::kInvalidInput, "usage: generated_sources FOLDER SUITE...");
  GraphTracer tracer;
  for (const char* suite : arguments.subspan(2))
    RETURN_IF_ERROR(WriteSuite(arguments[1], suite, tracer));
  return {};
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) try {
  const warpsmith::Status done = warpsmith::WriteSuites({argv, static_cast<size_t>(argc)});
  if (done) return 0;
  fmt::print(stderr, "{}\n", done.error().message);
  return warpsmith::ExitStatus(done.error().code);
} catch (const std::exception& error) {
  (void)std::fputs(error.what(), stderr);
  return warpsmith::ExitStatus(warpsmith::ErrorCode::kInternal);
}
