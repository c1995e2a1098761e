#include "evaluator/oracle/index_targets.h"

#include <algorithm>
#include <regex>
#include <set>
#include <vector>

#include "common/model/tensors/dtype.h"
#include "evaluator/oracle/pointed_axis.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

std::vector<std::string> SizeTexts(const at::Tensor& tensor) {
  std::vector<std::string> texts;
  for (const int64_t size : tensor.sizes()) texts.push_back(std::to_string(size));
  return texts;
}

// An intermediate has no declared shape. It borrows that of an input with the same sizes, because
// names tell axes apart where sizes happen to be equal.
int64_t IntermediateAxis(const Task& task, const Values& inputs, const at::Tensor& intermediate,
                         const OutputSpec& output, const at::Tensor& indices) {
  for (size_t i = 0; i < task.inputs.size(); ++i) {
    if (TensorOf(inputs, i).sizes() != intermediate.sizes()) continue;
    const int64_t axis = PointedAxis(task.inputs[i], output);
    if (axis != kLastAxis) return axis;
  }
  return PointedAxis({.shape = SizeTexts(intermediate)}, {.shape = SizeTexts(indices)});
}

}  // namespace

bool IndexesIntermediate(const Task& task, const OutputSpec& output) {
  return output.compare == CompareKind::kIndexByValue &&
         std::ranges::find(task.inputs, output.index_into, &InputSpec::name) == task.inputs.end();
}

std::string IntermediateScript(const Task& task, const OutputSpec& output) {
  static const std::regex identifier(R"([A-Za-z_]\w*)");
  const std::string& expression = output.index_into;
  std::set<std::string> named(
      std::sregex_token_iterator(expression.begin(), expression.end(), identifier),
      std::sregex_token_iterator{});
  std::string parameters;
  const auto add = [&](const std::string& name, const char* type) {
    if (named.erase(name) > 0) parameters += (parameters.empty() ? "" : ", ") + name + ": " + type;
  };
  for (const InputSpec& input : task.inputs)
    add(input.name, input.present.empty() ? "Tensor" : "Optional[Tensor]");
  for (const ScalarSpec& scalar : task.scalars)
    add(scalar.name, IsFloating(scalar.dtype) ? "float" : "int");
  for (const auto* cases : {&task.cuda_cases, &task.host_cases})
    if (!cases->empty())
      for (const auto& [name, size] : cases->front().dims) add(name, "int");
  return "def reference(" + parameters + ") -> Tensor:\n    return (" + expression + ")\n";
}

void SetIndexTarget(const Task& task, size_t output, const Values& inputs,
                    const Values& intermediates, Comparand& comparand) {
  const OutputSpec& spec = task.outputs[output];
  if (spec.compare != CompareKind::kIndexByValue) return;
  const auto input = std::ranges::find(task.inputs, spec.index_into, &InputSpec::name);
  if (input != task.inputs.end()) {
    comparand.pointed = &inputs;
    comparand.pointed_index = static_cast<size_t>(input - task.inputs.begin());
    comparand.pointed_axis = PointedAxis(*input, spec);
  } else if (!intermediates.empty()) {
    comparand.pointed = &intermediates;
    comparand.pointed_index = output;
    comparand.pointed_is_computed = true;
    comparand.pointed_axis =
        IntermediateAxis(task, inputs, TensorOf(intermediates, output), spec,
                         TensorOf(*comparand.expected, comparand.expected_index));
  }
}

}  // namespace warpsmith
