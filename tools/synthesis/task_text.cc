#include "tools/synthesis/task_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace warpsmith::synthesis {
namespace {

// With the hash, an id stays within the 64 characters that suites allow.
constexpr size_t kMaxIdPrefix = 54;

// `suffix` follows the returned tensor.
std::string FunctionText(const TypedGraph& graph, const std::string& suffix) {
  std::vector<std::string> parameters;
  for (const TypedTensor& tensor : graph.tensors)
    if (!tensor.init.empty()) parameters.push_back(tensor.name + ": Tensor");
  for (const Dimension& dimension : graph.dimensions)
    if (dimension.in_reference) parameters.push_back(dimension.name + ": int");
  std::string text = fmt::format("def reference({}) -> Tensor:\n", fmt::join(parameters, ", "));
  for (const TypedOperator& applied : graph.operators) {
    if (suffix.empty() && &applied == &graph.operators.back())
      return text + "    return " + applied.expression + "\n";
    text += fmt::format("    {} = {}\n", graph.tensors[applied.result].name, applied.expression);
  }
  return text + "    return " + graph.tensors[graph.operators.back().result].name + suffix + "\n";
}

std::string ShapeYaml(const TypedGraph& graph, const Shape& shape) {
  std::vector<std::string> lengths;
  for (const Extent& extent : shape) lengths.push_back(graph.Text(extent));
  return fmt::format("[{}]", fmt::join(lengths, ", "));
}

std::string CasesYaml(const TypedGraph& graph, const std::vector<Sizes>& cases) {
  std::vector<std::string> maps;
  for (const Sizes& sizes : cases) {
    std::vector<std::string> members;
    for (size_t i = 0; i < sizes.size(); ++i)
      members.push_back(fmt::format("{}: {}", graph.dimensions[i].name, sizes[i]));
    maps.push_back(fmt::format("{{{}}}", fmt::join(members, ", ")));
  }
  return fmt::format("[{}]", fmt::join(maps, ", "));
}

std::string DeviceYaml(const TypedGraph& graph, const TimedCases& timed,
                       const std::vector<Sizes>& edge) {
  return fmt::format("        train: {}\n        holdout: {}\n        edge: {}\n",
                     CasesYaml(graph, {timed.train}), CasesYaml(graph, {timed.holdout}),
                     CasesYaml(graph, edge));
}

}  // namespace

std::string ReferenceText(const TypedGraph& graph) {
  // The strides of a view survive most operators.
  const bool strided = std::ranges::any_of(graph.operators, &TypedOperator::view);
  return FunctionText(graph, strided ? ".contiguous()" : "");
}

std::vector<std::string> AblatedReferences(const TypedGraph& graph) {
  std::vector<std::string> references;
  for (size_t i = 0; i < graph.operators.size(); ++i)
    for (const size_t operand : graph.operators[i].operands) {
      TypedGraph ablated = graph;
      ablated.operators[i].expression = graph.tensors[operand].name;
      // The oracle rejects an output that is strided or that aliases an input.
      references.push_back(FunctionText(ablated, ".contiguous().clone()"));
    }
  return references;
}

std::string RoundedReference(const TypedGraph& graph) {
  TypedGraph rounded = graph;
  for (TypedOperator& applied : rounded.operators) {
    std::string& text = applied.expression;
    if (!applied.cancelled.empty())
      text = fmt::format("({0} + {1}).float().double() - {1}", text, applied.cancelled);
    text = fmt::format("({}).float().double()", text);
  }
  return FunctionText(rounded, "");
}

std::string TaskEntry(const TypedGraph& graph, const GraphCases& cases, uint64_t hash,
                      const std::string& split) {
  std::string id;
  std::set<std::string> families;
  for (const TypedOperator& applied : graph.operators) {
    if (id.size() + applied.name.size() < kMaxIdPrefix) id += applied.name + "_";
    families.insert(applied.family);
  }
  std::string text =
      fmt::format("  - id: {}{:08x}\n    tags: [synthetic, {}, operators_{}, {}]\n", id, hash >> 32,
                  split, graph.operators.size(), fmt::join(families, ", "));
  text += "    inputs:\n";
  for (const TypedTensor& tensor : graph.tensors)
    if (!tensor.init.empty())
      text += fmt::format("      {}: {{dtype: float32, shape: {}, init: {}}}\n", tensor.name,
                          ShapeYaml(graph, tensor.shape), tensor.init);
  text += fmt::format("    outputs:\n      out: {{dtype: float32, shape: {}, rtol: 1e-4}}\n",
                      ShapeYaml(graph, graph.tensors[graph.operators.back().result].shape));
  text += "    reference: |\n";
  const std::string reference = ReferenceText(graph);
  for (size_t begin = 0, end = 0; begin < reference.size(); begin = end) {
    end = reference.find('\n', begin) + 1;
    text += "      " + reference.substr(begin, end - begin);
  }
  // The default roofline bound assumes that a kernel reads all of its inputs.
  if (std::ranges::any_of(graph.operators, &TypedOperator::skips_elements))
    text += "    work: {read_bytes: 0}\n";
  return text + "    cases:\n      gpu:\n" + DeviceYaml(graph, cases.gpu, cases.edge) +
         "      host:\n" + DeviceYaml(graph, cases.host, cases.edge);
}

std::string SuiteHeader(const std::string& name) {
  return "# Made by `warpsmith synthesize`.\nsuite: " + name + "\ntasks:\n";
}

}  // namespace warpsmith::synthesis
