#include "evaluator/judgement/step_groups.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxWhyScalarBytes = 300;

using Sizes = std::vector<int64_t>;

double ElementCount(const Sizes& sizes) {
  return std::accumulate(sizes.begin(), sizes.end(), 1.0, std::multiplies<>());
}

// The tensors of a library step: its operands, and then its results.
struct StepTensors {
  std::vector<Sizes> shapes;
  size_t operands = 0;
  double bytes = 0;
};

StepTensors TensorsOfOperator(const OperatorCall& call) {
  StepTensors tensors;
  const auto add = [&](const BufferView& view) {
    tensors.shapes.push_back(view.shape);
    double elements = 1;  // A broadcast dimension takes no memory.
    for (size_t d = 0; d < view.shape.size(); ++d)
      if (d >= view.strides.size() || view.strides[d] != 0)
        elements *= static_cast<double>(view.shape[d]);
    tensors.bytes += elements * static_cast<double>(SizeOf(view.dtype));
  };
  for (const OperatorArgument& argument : call.arguments)
    std::ranges::for_each(argument.tensors, add);
  tensors.operands = tensors.shapes.size();
  std::ranges::for_each(call.results, add);
  return tensors;
}

StepTensors TensorsOfStep(const ResolvedPlan& plan, const ResolvedLaunch& step) {
  if (step.kind == StepKind::kOperatorCall) return TensorsOfOperator(step.call);
  StepTensors tensors;
  std::set<int32_t> used;
  for (const ResolvedArgument& argument : step.arguments) {
    for (const EmbeddedPointer& pointer : argument.pointers) used.insert(pointer.buffer);
    for (const EmbeddedTensorMap& map : argument.tensor_maps) used.insert(map.buffer);
    if (argument.buffer < 0) continue;
    used.insert(argument.buffer);
    tensors.shapes.push_back(plan.buffers.at(static_cast<size_t>(argument.buffer)).shape);
  }
  tensors.operands = std::max<size_t>(tensors.shapes.size(), 1) - 1;
  for (const int32_t buffer : used)
    if (buffer >= 0)
      tensors.bytes +=
          static_cast<double>(DataBytesOf(plan.buffers.at(static_cast<size_t>(buffer))));
  if (step.kind != StepKind::kLaunch)
    tensors.bytes = static_cast<double>(step.transfer.bytes * step.transfer.rows) *
                    (step.kind == StepKind::kCopy ? 2 : 1);
  return tensors;
}

bool IsTransposedConvolution(const ResolvedLaunch& step) {
  if (IsTransposed(step.op) || step.call.name.starts_with("conv_transpose")) return true;
  // `transposed` is the first boolean argument of aten::convolution.
  const auto flag = std::ranges::find(step.call.arguments, OperatorArgumentKind::kBoolean,
                                      &OperatorArgument::kind);
  return flag != step.call.arguments.end() && !flag->integers.empty() && flag->integers[0] != 0;
}

// Counts the multiplications and additions of products, convolutions and attention. Any other
// operator returns 0.
double LibraryFlops(const ResolvedLaunch& step, std::string_view name, const StepTensors& tensors) {
  const std::vector<Sizes>& shapes = tensors.shapes;
  if (tensors.operands < 2 || shapes.size() == tensors.operands ||
      std::ranges::any_of(shapes, [](const Sizes& sizes) { return ElementCount(sizes) == 0; }))
    return 0;
  const double results = ElementCount(shapes[tensors.operands]);
  const auto from_end = [&](size_t tensor, size_t back) {
    const Sizes& sizes = shapes[tensor];
    return sizes.size() > back ? static_cast<double>(sizes[sizes.size() - 1 - back]) : 0.0;
  };
  if (name == "mm" || name == "bmm" || name == "linear" || name == "mv" || name == "matmul")
    return 2 * results * from_end(0, 0);
  if (name.starts_with("addm") || name.starts_with("baddbmm") || name == "_addmm_activation")
    return 2 * results * from_end(1, 0);
  if (name.find("conv") != std::string_view::npos && !shapes[1].empty())
    return 2 * (IsTransposedConvolution(step) ? ElementCount(shapes[0]) : results) *
           ElementCount(shapes[1]) / static_cast<double>(shapes[1][0]);
  if (name.find("attention") != std::string_view::npos)
    return 2 * (ElementCount(shapes[0]) + results) * from_end(1, 1);
  return 0;
}

StepProfile ProfileOfStep(const ResolvedPlan& plan, const ResolvedLaunch& step,
                          const CompiledCandidate& code) {
  const StepTensors tensors = TensorsOfStep(plan, step);
  StepProfile profile{.library = IsLibraryStep(step), .count = 1, .bytes = tensors.bytes};
  if (IsKernelLaunch(step)) {
    const auto kernel = static_cast<size_t>(step.kernel);
    profile.name = code.kernels.at(kernel).name;
    profile.grid.assign(step.grid.begin(), step.grid.end());
    profile.block.assign(step.block.begin(), step.block.end());
    if (kernel < code.why_scalar.size())
      profile.why_scalar = code.why_scalar[kernel].substr(0, kMaxWhyScalarBytes);
  } else if (profile.library) {
    profile.name = step.op != LibraryOp::kNone ? std::string(ToString(step.op))
                                               : step.call.name.substr(0, step.call.name.find('.'));
    profile.flops = LibraryFlops(step, profile.name, tensors);
  } else {
    profile.name = ToString(step.kind);
  }
  return profile;
}

std::vector<StepGroup> Grouped(const std::vector<StepGroup>& singles, bool by_name_alone) {
  std::vector<StepGroup> groups;
  std::vector<const StepProfile*> firsts;
  for (const StepGroup& single : singles) {
    const StepProfile& own = single.profile;
    const auto same = std::ranges::find_if(firsts, [&](const StepProfile* first) {
      return by_name_alone ? first->name == own.name : *first == own;
    });
    if (same == firsts.end()) {
      firsts.push_back(&own);
      groups.push_back(single);
      continue;
    }
    StepGroup& group = groups[static_cast<size_t>(same - firsts.begin())];
    group.steps.push_back(single.steps.front());
    ++group.profile.count;
    group.profile.bytes += own.bytes;
    group.profile.flops += own.flops;
  }
  return groups;
}

}  // namespace

std::vector<StepGroup> GroupSteps(const ResolvedPlan& plan, const CompiledCandidate& code,
                                  size_t limit) {
  std::vector<StepGroup> singles;
  for (size_t i = 0; i < plan.launches.size(); ++i)
    if (plan.launches[i].kind != StepKind::kUpload && !plan.launches[i].setup)
      singles.push_back({{i}, ProfileOfStep(plan, plan.launches[i], code)});
  std::vector<StepGroup> groups = Grouped(singles, false);
  if (groups.size() > limit) return Grouped(singles, true);
  return groups;
}

void AddCountedWork(std::span<const LaunchWork> counted, std::vector<StepGroup>& groups) {
  constexpr double kMaxCount = 1e18;
  const auto checked = [](double count) { return count >= 0 && count <= kMaxCount ? count : 0; };
  for (StepGroup& group : groups) {
    LaunchWork sum;
    for (const size_t step : group.steps) {
      if (step >= counted.size()) continue;
      sum.scalar_flops += checked(counted[step].scalar_flops);
      sum.vector_flops += checked(counted[step].vector_flops);
      sum.accessed_bytes += checked(counted[step].accessed_bytes);
    }
    if (sum.accessed_bytes == 0) continue;
    group.profile.work = sum;
    group.profile.flops = sum.scalar_flops + sum.vector_flops;
    // A kernel may use only a part of a buffer.
    group.profile.bytes = std::min(group.profile.bytes, sum.accessed_bytes);
  }
}

}  // namespace warpsmith
