#include "evaluator/oracle/reference_graphs.h"

#include <torch/csrc/jit/ir/ir.h>
#include <torch/csrc/jit/passes/dead_code_elimination.h>
#include <torch/csrc/jit/passes/inliner.h>
#include <torch/csrc/jit/passes/remove_mutation.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

using JitNode = torch::jit::Node;
using JitValue = torch::jit::Value;

// These are the operations that may lead from an unrounded value to a quantized output.
enum class TailStep : uint8_t { kOther, kReshape, kCast, kClamp, kShift, kRound };

TailStep TailStepOf(const JitNode& node) {
  using enum TailStep;
  static const std::map<std::string_view, TailStep> steps{
      {"to", kCast},           {"_to_copy", kCast},      {"type_as", kCast},
      {"clamp", kClamp},       {"clip", kClamp},         {"clamp_min", kClamp},
      {"clamp_max", kClamp},   {"add", kShift},          {"sub", kShift},
      {"round", kRound},       {"view", kReshape},       {"_unsafe_view", kReshape},
      {"view_as", kReshape},   {"reshape", kReshape},    {"reshape_as", kReshape},
      {"flatten", kReshape},   {"unflatten", kReshape},  {"squeeze", kReshape},
      {"unsqueeze", kReshape}, {"t", kReshape},          {"transpose", kReshape},
      {"permute", kReshape},   {"contiguous", kReshape}, {"clone", kReshape},
      {"slice", kReshape},     {"narrow", kReshape},     {"detach", kReshape}};
  if (!node.kind().is_aten() || node.outputs().size() != 1 ||
      node.output()->type()->kind() != c10::TypeKind::TensorType)
    return kOther;
  const std::string_view name = node.kind().toUnqualString();
  // view(dtype) reinterprets bits, and round(decimals) does not round to an integer.
  if (name == "view" && node.input(1)->type()->kind() == c10::TypeKind::IntType) return kOther;
  if (name == "round" && node.inputs().size() > 1) return kOther;
  const auto found = steps.find(name);
  return found == steps.end() ? kOther : found->second;
}

// The nodes from an output back to its unrounded value, each with the operand that leads there.
using Tail = std::vector<std::pair<JitNode*, size_t>>;

// Returns the operand of an addition that leads to a `round`. A zero point is often rounded too, so
// the first operand has priority.
std::optional<size_t> RoundedOperand(const JitNode& sum) {
  for (size_t operand = 0; operand < 2; ++operand) {
    const JitNode* node = sum.input(operand)->node();
    for (;; node = node->input(0)->node()) {
      const TailStep step = TailStepOf(*node);
      if (step == TailStep::kRound) return operand;
      if (step == TailStep::kOther) break;
    }
  }
  return std::nullopt;
}

Tail TailOf(JitValue* output) {
  Tail tail;
  bool cast = false;
  for (JitNode* node = output->node();;) {
    const TailStep step = TailStepOf(*node);
    cast = cast || step == TailStep::kCast;
    if (!cast && step != TailStep::kReshape) return {};
    const auto operand = step == TailStep::kShift ? RoundedOperand(*node) : 0;
    if (step == TailStep::kOther || !operand) return tail;
    tail.emplace_back(node, *operand);
    if (step == TailStep::kRound) return tail;
    node = node->input(*operand)->node();
  }
}

// Builds a second tail beside the first, because other outputs may use the rounded values.
JitValue* Unrounded(torch::jit::Graph& graph, JitValue* output) {
  const Tail tail = TailOf(output);
  if (tail.empty()) return output;
  JitValue* value = tail.back().first->input(tail.back().second);
  for (auto step = tail.rbegin(); step != tail.rend(); ++step) {
    const auto& [node, operand] = *step;
    const torch::jit::WithInsertPoint before(node);
    const TailStep kind = TailStepOf(*node);
    if (kind == TailStep::kCast || kind == TailStep::kRound) {
      value = graph.insert(c10::aten::clone, {value});  // The reference may write to it later.
      continue;
    }
    JitNode* copy = graph.insertNode(graph.createClone(node, [](JitValue* same) { return same; }));
    copy->replaceInput(operand, value);
    value = copy->output();
  }
  return value;
}

}  // namespace

std::shared_ptr<torch::jit::Graph> UnroundedGraph(torch::jit::Graph& reference, const Task& task) {
  std::shared_ptr<torch::jit::Graph> graph = reference.copy();
  torch::jit::Inline(*graph);
  torch::jit::RemoveTensorMutation(graph);  // This turns round_ and clamp_ into round and clamp.
  JitNode* results = graph->return_node();
  if (JitNode* source = results->input(0)->node(); source->kind() == c10::prim::TupleConstruct)
    results = source;
  for (size_t i = 0; i < task.outputs.size() && i < results->inputs().size(); ++i)
    if (task.outputs[i].compare == CompareKind::kQuantized)
      results->replaceInput(i, Unrounded(*graph, results->input(i)));
  torch::jit::EliminateDeadCode(graph);
  return graph;
}

namespace {

// Returns the values of the named variables, in the order in which the graph computes them.
std::vector<torch::jit::Value*> NamedTensors(torch::jit::Graph& graph,
                                             std::span<const std::string> names) {
  std::vector<torch::jit::Value*> values;
  for (torch::jit::Node* node : graph.nodes())
    if (node->outputs().size() == 1 && node->output()->type()->cast<c10::TensorType>() &&
        std::ranges::count(names, node->output()->debugNameBase()) > 0)
      values.push_back(node->output());
  return values;
}

// Returns the values that may depend on the elements of an input. A factory takes only its device.
std::set<const torch::jit::Value*> ValuesOfInputs(const torch::jit::Graph& graph) {
  std::set<const torch::jit::Value*> dependent;
  for (const torch::jit::Value* input : graph.inputs())
    if (!input->type()->isSubtypeOf(*c10::NumberType::get())) dependent.insert(input);
  const auto depends = [&](const torch::jit::Value* value) { return dependent.contains(value); };
  for (const torch::jit::Node* node : graph.nodes()) {
    if (node->kind() == c10::prim::device || node->kind() == c10::prim::dtype) continue;
    if (!node->blocks().empty() || std::ranges::any_of(node->inputs(), depends))
      dependent.insert(node->outputs().begin(), node->outputs().end());
  }
  return dependent;
}

Status CheckConstants(torch::jit::Graph& graph, std::span<const std::string> names) {
  const auto values = NamedTensors(graph, names);
  const auto dependent = ValuesOfInputs(graph);
  for (const std::string& name : names)
    if (std::ranges::count(values, name, &torch::jit::Value::debugNameBase) == 0)
      return Fail(ErrorCode::kInvalidInput,
                  "`" + name + "` is not a tensor that the reference computes outside of branches");
  for (const torch::jit::Value* value : values)
    if (dependent.contains(value))
      return Fail(ErrorCode::kInvalidInput, "`" + value->debugNameBase() + "` depends on an input");
  return {};
}

}  // namespace

Result<SplitReference> SplitAtConstants(torch::jit::Graph& reference,
                                        std::span<const std::string> names) {
  RETURN_IF_ERROR(CheckConstants(reference, names));
  SplitReference split{reference.copy(), reference.copy()};

  torch::jit::Graph& head = *split.constants;
  const auto built = NamedTensors(head, names);
  head.eraseOutput(0);
  // The later nodes may write to an input, so dead-code elimination would keep them.
  while (head.return_node()->prev() != built.back()->node()) head.return_node()->prev()->destroy();
  head.registerOutput(head.appendNode(head.createTuple(built))->output());
  torch::jit::EliminateDeadCode(split.constants);

  for (torch::jit::Value* value : NamedTensors(*split.call, names)) {
    value->replaceAllUsesWith(split.call->addInput());
    value->node()->destroy();
  }
  torch::jit::EliminateDeadCode(split.call);
  return split;
}

}  // namespace warpsmith
