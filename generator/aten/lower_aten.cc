#include "generator/aten/lower_aten.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/suite/task_shapes.h"
#include "generator/aten/call.h"
#include "generator/aten/trace_reader.h"

namespace warpsmith {
namespace aten {
namespace {

const Lowerings& AllLowerings() {
  static const Lowerings kAll = [] {
    Lowerings all;
    for (const auto kind :
         {SourceLowerings, PointwiseLowerings, DivisionLowerings, ReductionLowerings, ViewLowerings,
          PiecewiseLowerings, IndexingLowerings, PoolingLowerings, ProductLowerings})
      all.merge(kind());
    return all;
  }();
  return kAll;
}

// Any graph is right for a case whose outputs are all empty, so such cases are left out.
std::vector<Dims> CasesWithElements(const Task& task) {
  std::vector<Dims> all;
  std::vector<Dims> with_elements;
  for (const auto* cases : {&task.host_cases, &task.cuda_cases}) {
    for (const Case& listed : *cases) {
      all.push_back(listed.dims);
      if (std::ranges::any_of(task.outputs, [&](const OutputSpec& output) {
            const auto sizes = EvaluateShape(output.shape, listed.dims);
            return !sizes || std::ranges::count(*sizes, 0) == 0;
          }))
        with_elements.push_back(listed.dims);
    }
  }
  return with_elements.empty() ? all : with_elements;
}

tl::unexpected<Error> UnsupportedOperation(const TracedNode& node, const std::string& condition) {
  const bool is_part = !node.origin.empty() && !node.operation.starts_with(node.origin);
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("the operation {}{} is not supported{}", node.operation,
                          is_part ? " (in " + node.origin + ")" : "",
                          condition.empty() ? "" : " " + condition));
}

bool HasTracedShape(const Call& call, NodeId result, const Shape& traced) {
  return std::ranges::equal(call.ShapeOf(result), traced,
                            [&](const Index& a, const Index& b) { return call.AlwaysEqual(a, b); });
}

bool HasNegativeSize(const Shape& shape, const std::vector<Dims>& cases) {
  return std::ranges::any_of(shape, [&](const Index& size) {
    return std::ranges::any_of(cases, [&](const Dims& dims) { return size.Evaluate(dims) < 0; });
  });
}

Status LowerNode(LoweringState& state, const TracedNode& node) {
  const auto lowering = AllLowerings().find(node.operation);
  if (lowering == AllLowerings().end()) return UnsupportedOperation(node, "");
  Call call(state, node);
  const Nodes results = lowering->second(call);
  for (size_t i = 0; i < node.results.size() && call.refusal().empty(); ++i) {
    if (!node.results[i]) continue;
    const TensorType& type = *node.results[i];
    if (i >= results.size())
      call.Refuse("with all its results");
    else if (!HasTracedShape(call, results[i], type.shape) ||
             HasNegativeSize(type.shape, state.cases))
      call.Refuse("with a shape that fits only some of the cases");
    else
      state.tensors.push_back(call.Convert(call.Expand(results[i], type.shape), type.dtype));
  }
  if (!call.refusal().empty()) return UnsupportedOperation(node, call.refusal());
  return {};
}

// The trace follows one case, so this check finds a shape that PyTorch derived for that case only.
Status AddOutput(LoweringState& state, const OutputSpec& output, NodeId node) {
  const auto fits = [&](const Dims& dims) {
    const auto declared = EvaluateShape(output.shape, dims);
    return declared && std::ranges::equal(*declared, state.graph[node].shape, {}, {},
                                          [&](const Index& size) { return size.Evaluate(dims); });
  };
  if (state.graph[node].dtype != output.dtype || !std::ranges::all_of(state.cases, fits))
    return Fail(ErrorCode::kInvalidInput,
                "a traced output lacks its declared dtype or shape in some case");
  state.graph.AddOutput(output.name, node);
  return {};
}

}  // namespace
}  // namespace aten

Result<fusion::Graph> LowerAten(const Task& task, const Json& trace) {
  aten::LoweringState state{.task = task, .cases = aten::CasesWithElements(task)};
  if (state.cases.empty()) return Fail(ErrorCode::kInvalidInput, "the task has no case");
  ASSIGN_OR_RETURN(const aten::Trace read, aten::ReadTrace(trace, state.cases.front()));
  if (read.outputs.size() != task.outputs.size())
    return Fail(ErrorCode::kInvalidInput, "the reference does not return one tensor per output");
  for (const aten::TracedNode& node : read.nodes) RETURN_IF_ERROR(aten::LowerNode(state, node));
  for (size_t i = 0; i < task.outputs.size(); ++i)
    RETURN_IF_ERROR(aten::AddOutput(state, task.outputs[i], state.tensors[read.outputs[i]]));
  return fusion::Transform(state.graph, nullptr);
}

}  // namespace warpsmith
