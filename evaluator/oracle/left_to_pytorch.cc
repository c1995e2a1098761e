#include "evaluator/oracle/left_to_pytorch.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/suite/aten_operators.h"
#include "evaluator/judgement/launch_substitutes.h"
#include "evaluator/oracle/operator_observer.h"

namespace warpsmith {
namespace {

// Each result that could be the output costs an honest solution one run.
constexpr size_t kMaxTriedResults = 8;

// This holds a family of operators, and the distinct sizes of the operands and the first result.
using OperatorWork = std::pair<std::string, std::set<int64_t>>;

// Drops the overload, and the underscores of private and in-place operators.
std::string_view PlainName(std::string_view name) {
  name = name.substr(0, name.find('.'));
  if (name.starts_with('_')) name.remove_prefix(1);
  if (name.ends_with('_')) name.remove_suffix(1);
  return name;
}

std::string FamilyOf(std::string_view name) {
  constexpr std::array<std::string_view, 11> kProducts = {"mm",     "bmm",    "mv",       "dot",
                                                          "matmul", "addmm",  "baddbmm",  "addmv",
                                                          "linear", "einsum", "tensordot"};
  name = PlainName(name);
  if (std::ranges::count(kProducts, name) > 0) return "product";
  if (name.starts_with("conv")) return "convolution";
  if (name == "clone" || name == "to_copy") return "copy";
  if (name == "amax" || name == "amin") name.remove_prefix(1);
  return std::string(name.substr(0, name.find("_with_indices")));
}

// A copy is measured in bytes, because a recording turns most copies into transfers. Scalars are
// left out, because PyTorch passes a number as either a tensor or a scalar.
OperatorWork WorkOfOperator(std::string_view name, const std::vector<int64_t>& elements,
                            uint64_t result_bytes) {
  OperatorWork work{FamilyOf(name), {elements.begin(), elements.end()}};
  if (work.first == "copy") work.second = {static_cast<int64_t>(result_bytes)};
  std::erase_if(work.second, [](int64_t size) { return size <= 1; });
  return work;
}

int64_t ElementsOfView(const BufferView& view) { return ElementsOf({.shape = view.shape}); }

std::multiset<OperatorWork> WorkOfPytorch(const ResolvedPlan& plan) {
  std::multiset<OperatorWork> work;
  for (const ResolvedLaunch& step : plan.launches) {
    if (step.kind == StepKind::kCopy)
      work.insert(WorkOfOperator("copy", {}, step.transfer.bytes * step.transfer.rows));
    if (step.call.results.empty() || step.call.library != CalledLibrary::kPytorch) continue;
    const BufferView& result = step.call.results.front();
    std::vector<int64_t> elements = {ElementsOfView(result)};
    for (const OperatorArgument& argument : step.call.arguments)
      for (const BufferView& view : argument.tensors) elements.push_back(ElementsOfView(view));
    work.insert(WorkOfOperator(step.call.name, elements,
                               BytesOf({.dtype = result.dtype, .shape = result.shape})));
  }
  return work;
}

// Returns the reference's operators that depend on an input. Like the recorder, it keeps an allowed
// operator whole.
Result<std::multiset<OperatorWork>> WorkOfReference(Bench& bench, size_t case_index,
                                                    const ResolvedPlan& plan,
                                                    const BufferSet& set) {
  std::set<std::string_view> allowed;
  for (const AllowedOperator& one : AllowedOperators()) allowed.insert(PlainName(one.name));
  Result<Values> ran;
  const std::vector<TracedOperator> traced = TraceOperators(
      [&] {
        ran = bench.known.reference().Run(bench.case_at(case_index).dims, set.input_views(),
                                          plan.buffers);
      },
      [&](std::string_view name) { return allowed.contains(PlainName(name)); });
  if (!ran) return tl::unexpected(ran.error());

  std::set<const void*> dependent;
  for (const TensorView& input : set.input_views()) dependent.insert(input.data);
  std::multiset<OperatorWork> work;
  for (const TracedOperator& call : traced) {
    std::vector<int64_t> elements = {call.results.front().elements};
    bool depends = false;
    for (const TracedTensor& operand : call.operands) {
      elements.push_back(operand.elements);
      depends = depends || dependent.contains(operand.storage);
    }
    // These operators read only the layout of their operand.
    if (call.name.ends_with("_like") || call.name.starts_with("new_")) depends = false;
    for (const TracedTensor& result : call.results)
      if (depends)
        dependent.insert(result.storage);
      else
        dependent.erase(result.storage);
    if (depends) work.insert(WorkOfOperator(call.name, elements, call.results.front().bytes));
  }
  return work;
}

ResolvedLaunch CopyToOutput(const BufferView& from, int32_t output) {
  BufferView to{.buffer = output, .dtype = from.dtype, .shape = from.shape};
  to.strides.assign(to.shape.size(), 1);
  for (size_t d = to.shape.size(); d-- > 1;) to.strides[d - 1] = to.strides[d] * to.shape[d];
  return {.kind = StepKind::kOperatorCall,
          .call = {.name = "copy_",
                   .arguments = {{.kind = OperatorArgumentKind::kTensor, .tensors = {to}},
                                 {.kind = OperatorArgumentKind::kTensor, .tensors = {from}}},
                   .results = {to}}};
}

// Returns whether one of the last operators computes a task's only output without timed kernels.
std::variant<bool, Outcome> OperatorComputesOutput(const Task& task, const ResolvedPlan& plan,
                                                   PlanVariants& variants) {
  if (task.outputs.size() != 1) return false;
  const auto output = static_cast<int32_t>(task.inputs.size());
  const BufferSpec& spec = plan.buffers[task.inputs.size()];
  ResolvedPlan prefix = plan;
  std::erase_if(prefix.launches, IsOwnWork);
  for (size_t tried = 0; tried < kMaxTriedResults && prefix.launches.size() > SetupSteps(plan);
       prefix.launches.pop_back()) {
    const std::vector<BufferView>& results = prefix.launches.back().call.results;
    const auto result = std::ranges::find_if(results, [&](const BufferView& view) {
      return view.dtype == spec.dtype && ElementsOfView(view) == ElementsOf(spec);
    });
    if (result == results.end()) continue;
    ++tried;
    ResolvedPlan variant = prefix;
    if (result->buffer != output) variant.launches.push_back(CopyToOutput(*result, output));
    auto correct = variants.IsCorrectWith(std::move(variant));
    if (correct != std::variant<bool, Outcome>(false)) return correct;
  }
  return false;
}

Rejected LeftToPytorch(std::string_view evidence) {
  return {"the solution leaves all of the reference's work to PyTorch, which is the baseline: " +
              std::string(evidence) + "; replace at least one of the operators with a kernel",
          RejectionKind::kBaseline};
}

}  // namespace

Ending CheckWorkLeftToPytorch(Bench& bench, size_t case_index, const ResolvedPlan& plan,
                              PlanVariants& variants) {
  const Task& task = bench.known.task();
  if (!task.python_reference) {
    const auto needed = WorkOfReference(bench, case_index, plan, variants.set());
    if (!needed) return InfrastructureFrom(needed.error());
    if (!needed->empty() && std::ranges::includes(WorkOfPytorch(plan), *needed))
      return LeftToPytorch("it runs every operator of the reference, whatever its kernels add");
  }
  auto computes = OperatorComputesOutput(task, plan, variants);
  if (auto* trouble = std::get_if<Outcome>(&computes)) return std::move(*trouble);
  if (!std::get<bool>(computes)) return std::nullopt;
  return LeftToPytorch("one of its operators already computes the output without its kernels");
}

}  // namespace warpsmith
