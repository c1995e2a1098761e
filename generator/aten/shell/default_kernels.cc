#include "generator/aten/shell/default_kernels.h"

#include <memory>
#include <utility>

#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"

namespace warpsmith {

std::function<Result<std::string>(const SharedTask&, const DeviceFacts&)> OpenDefaultKernels() {
  return [tracer = std::make_shared<GraphTracer>()](
             const SharedTask& task, const DeviceFacts& device) -> Result<std::string> {
    ASSIGN_OR_RETURN(const fusion::Graph graph, tracer->Trace(*task));
    fusion::Choices heuristic;
    ASSIGN_OR_RETURN(fusion::Generated generated, Generate(graph, *task, device, heuristic));
    return std::move(generated.source);
  };
}

}  // namespace warpsmith
