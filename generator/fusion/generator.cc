#include "generator/fusion/generator.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/column_sums.h"
#include "generator/fusion/groups.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/layouts.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/passes.h"
#include "generator/fusion/program.h"
#include "generator/fusion/rewrites.h"
#include "generator/fusion/row_passes.h"
#include "generator/fusion/variances.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

Status CheckGraph(const Graph& graph, const Task& task, DeviceKind device) {
  if (std::ranges::none_of(CasesOf(task, device),
                           [](const Case& listed) { return listed.role == CaseRole::kTrain; }))
    return Fail(ErrorCode::kInvalidInput, "the task has no train case for this device");
  for (NodeId id = 0; id < graph.size(); ++id) {
    const Node& node = graph[id];
    if (node.kind == Node::Kind::kTopK &&
        node.shape[node.axes[0]].constant().value_or(kMaxTopK + 1) > kMaxTopK)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("topk is supported for a constant k of at most {}", kMaxTopK));
  }
  return {};
}

// The approximate functions are exact enough for 16-bit results. On the host device, they are also
// exact enough for float32.
bool PickFastMath(const Graph& graph, const Target& target, Choices& choices) {
  bool narrow = true;
  for (const OutputSpec& output : target.task().outputs) {
    if (!IsFloating(output.dtype) || output.compare != CompareKind::kValue) return false;
    narrow = narrow && SizeOf(output.dtype) == 2;
  }
  if (!narrow && !target.is_host()) return false;
  for (NodeId id = 0; id < graph.size(); ++id) {
    const Node& node = graph[id];
    if (node.kind == Node::Kind::kPointwise &&
        FindOperation(node.name)->HasFastForm(target.device().kind))
      return choices.PickFlag("math.fast", true);
  }
  return false;
}

bool PickFma(const Graph& graph, const Target& target, Choices& choices) {
  const auto is_rounded = [](const OutputSpec& output) {
    return IsFloating(output.dtype) && output.compare == CompareKind::kValue;
  };
  if (!target.is_host() || !std::ranges::all_of(target.task().outputs, is_rounded)) return false;
  for (NodeId id = 0; id < graph.size(); ++id) {
    const auto is_product = [&](NodeId operand) {
      while (graph[operand].kind == Node::Kind::kView) operand = graph[operand].operands[0];
      return graph[operand].name == "mul";
    };
    if ((graph[id].name == "add" || graph[id].name == "sum") &&
        std::ranges::any_of(graph[id].operands, is_product))
      return choices.PickFlag("math.fma", true);
  }
  return false;
}

// Returns whether more of a group's loads are adjacent along its rows than across them.
bool RowsAreContiguous(const Program& program, const Group& original) {
  int64_t balance = 0;
  for (const bool along : {true, false}) {
    const std::string variable = along ? "col" : "row";
    const auto divisor = InnermostDivisor(original, variable);
    const Group group = divisor ? SplitVariable(original, variable, *divisor) : original;
    for (const ValueId id : group.values.Reachable(group.Roots(), true)) {
      const Value& load = group.values[id];
      if (load.kind == Value::Kind::kLoad &&
          IsContiguous(group.values, load.indices[0], InnerVariable(group, variable)))
        balance +=
            (along ? 1 : -1) * program.target().Typical(Product(program.graph()[load.node].shape));
    }
  }
  return balance >= 0;
}

void WriteLoopKernel(Program& program, const Group& group, Choices& choices) {
  if (WriteCoalescedKernel(program, group, choices)) {
    // The other kinds of scope count this kernel too, so that it does not rename later ones.
    for (const char* kind :
         group.reduces_rows ? std::vector{"reduction", "rows", "columns"} : std::vector{"elements"})
      choices.NextScope(kind);
    return;
  }
  if (!ColumnSums(group).empty()) return WriteRowKernel(program, group, choices);
  if (!group.reduces_rows) {
    if (!WriteTransposeKernel(program, group, choices)) WriteElementKernel(program, group, choices);
    return;
  }
  std::vector<std::string> methods = {"per_row", "per_column"};
  std::string heuristic = RowsAreContiguous(program, group) ? "per_row" : "per_column";
  if (heuristic == "per_column" && SuitsRowTileKernel(program, group)) {
    methods.emplace_back("per_tile");
    // A tile has no vector loads, so a shorter row would keep too few bytes in flight.
    constexpr int64_t kShortestRow = 8;
    if (program.target().Typical(group.extents.at("col")) >= kShortestRow) heuristic = "per_tile";
  }
  const std::string method =
      choices.Pick(choices.NextScope("reduction") + ".threads", methods, heuristic);
  // Both kinds of scope count every reduction, so that a method does not rename later kernels.
  choices.NextScope(method == "per_column" ? "rows" : "columns");
  if (method == "per_row")
    WriteRowKernel(program, group, choices);
  else if (method == "per_tile")
    WriteRowTileKernel(program, group, choices);
  else
    WriteElementKernel(program, group, choices);
}

}  // namespace

Result<Generated> Generate(const Graph& graph, const Task& task, const DeviceFacts& device,
                           Choices& choices) {
  RETURN_IF_ERROR(CheckGraph(graph, task, device.kind));
  const Target target(task, device);
  const Graph rewritten =
      ApplyRewrites(ChooseAttentionMethods(graph, target, choices), choices, task.propagate_nan);
  const Graph direct =
      ChooseProductMethods(ReduceInMemoryOrder(rewritten, target), target, choices);
  const Graph lowered =
      SplitReductions(ChooseVarianceMethods(direct, target, choices), target, choices);
  const Fused fused = Fuse(lowered, target, choices);
  Program program(
      fused, target,
      {.fast = PickFastMath(lowered, target, choices), .fma = PickFma(lowered, target, choices)});
  Generated generated;
  for (const Group& group : fused.groups) {
    switch (group.kind) {
      case Group::Kind::kLoops: WriteLoopKernel(program, group, choices); break;
      case Group::Kind::kScan: WriteScanKernel(program, group, choices); break;
      case Group::Kind::kTopK: WriteTopKKernel(program, group, choices); break;
      case Group::Kind::kMatmul: WriteMatmulKernel(program, group, choices); break;
      case Group::Kind::kLibrary: program.AddLibraryStep(group.anchor); break;
    }
    ++(group.kind == Group::Kind::kLibrary ? generated.library_steps : generated.kernels);
  }
  ASSIGN_OR_RETURN(generated.source, program.Finish());
  generated.traffic = program.traffic();
  return generated;
}

}  // namespace warpsmith::fusion
