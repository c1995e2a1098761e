#include "policy/search/shell/fusion_spaces.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"

namespace warpsmith {
namespace {

Status CheckHeuristic(const fusion::Graph& graph, const Task& task) {
  Status last;
  for (const DeviceKind kind : {DeviceKind::kHost, DeviceKind::kCuda}) {
    if (std::ranges::count(CasesOf(task, kind), CaseRole::kTrain, &Case::role) == 0) continue;
    fusion::Choices heuristic;
    const Result<fusion::Generated> generated = Generate(graph, task, {.kind = kind}, heuristic);
    if (generated) return {};
    last = tl::unexpected(generated.error());
  }
  return last;
}

}  // namespace

search::RunSearch::MakeSpace OpenFusionSpaces() {
  return [tracer = std::make_shared<GraphTracer>()](
             const SharedTask& task, const DeviceFacts& device) -> Result<search::Space> {
    ASSIGN_OR_RETURN(fusion::Graph traced, tracer->Trace(*task));
    return [graph = std::move(traced), task, device](fusion::Choices& choices) {
      return Generate(graph, *task, device, choices).map([](fusion::Generated&& generated) {
        return std::move(generated).source;
      });
    };
  };
}

std::map<TaskId, std::string> FindUnsupportedTasks(std::span<const Task* const> tasks) {
  GraphTracer tracer;
  std::map<TaskId, std::string> reasons;
  for (const Task* task : tasks) {
    const Status supported = tracer.Trace(*task).and_then(
        [&](const fusion::Graph& graph) { return CheckHeuristic(graph, *task); });
    if (supported) continue;
    if (supported.error().code != ErrorCode::kInvalidInput) return {};
    reasons[task->id] = search::Unsupported(task->id, supported.error()).value().message;
  }
  return reasons;
}

}  // namespace warpsmith
