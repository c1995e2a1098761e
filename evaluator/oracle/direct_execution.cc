#include "evaluator/oracle/direct_execution.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/model/devices/device_kind.h"
#include "common/model/devices/worker_parts.h"
#include "common/model/tensors/precision.h"
#include "evaluator/recorder/core/problem_binding.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/core/weight_inputs.h"

namespace warpsmith {
namespace {

// It covers importing a kernel library, compiling with it and autotuning.
constexpr Duration kDirectBuildLimit = std::chrono::minutes(10);
constexpr uint32_t kWarmUpSet = 63;
constexpr size_t kCopySamples = 7;

const Rejected* AsMissingBuildTool(const Outcome* outcome) {
  const auto* rejected = std::get_if<Rejected>(outcome);
  return rejected != nullptr && rejected->cause == Cause::kBuildTools ? rejected : nullptr;
}

// Training masks a missing part, and a solution can forge its process's answer. A new process that
// runs none of the solution's code therefore repeats the check.
Outcome ConfirmMissingBuildTool(Bench& bench, const ResolvedPlan& plan, Outcome claim) {
  const std::string check = std::string("from warpsmith.direct import build_tools\n") +
                            "build_tools.require(cuda=" +
                            (bench.device.facts().kind == DeviceKind::kCuda ? "True" : "False") +
                            ")\ndef solve(): pass\n";
  const LoadModule control{.plan = plan, .direct = DirectProgram{.solution = check}};
  const auto answer = bench.runner.Call(Stage::kLoad, control, {}, kDirectBuildLimit);
  const Rejected* confirmed = AsMissingBuildTool(std::get_if<Outcome>(&answer));
  if (confirmed == nullptr) return claim;
  return MissingPartFailure({kDirectPart, confirmed->why});
}

}  // namespace

Task WithFixedWeights(Task task) {
  for (InputSpec& input : task.inputs)
    if (input.init.then.empty() && IsWeight(task, input.name)) input.init.then = "x";
  return task;
}

ResolvedPlan DirectPlan(const Task& task, RecordRequest request, uint64_t seed) {
  ResolvedPlan plan{.precision = CandidatePrecision(task)};
  for (AddressedBuffer& buffer : request.buffers) {
    buffer.spec.value.reset();
    plan.buffers.push_back(buffer.spec);
  }
  // The solution sees the weights outside its time, so they reveal only half of the seed.
  for (size_t i = 0; i < task.inputs.size(); ++i)
    if (IsWeight(task, task.inputs[i].name)) plan.buffers[i].seed = (seed >> 32) | 1;
  // The process looks for a fallback to PyTorch if `calls` exceeds 1.
  const bool scored = std::ranges::any_of(CasesOf(task, request.device.kind), [&](const Case& one) {
    return one.role != CaseRole::kEdge && one.dims == request.dims;
  });
  request.calls = scored ? 2 : 1;
  plan.direct_case = RequestLine(request);
  return plan;
}

Ending LoadDirectly(Bench& bench, const ResolvedPlan& plan) {
  const Task& task = bench.known.task();
  const Case of{CaseRole::kEdge, bench.plans.DimsOf(plan)};
  BufferSet warm_up(bench.device, task, of, plan, kWarmUpSet);
  // The solution sees this data outside its time, so the seed must tell nothing about later data.
  const Status filled = warm_up.Allocate(Placement::kAligned256)
                            .and_then([&] { return warm_up.Fill(SecretSeed(), {}); })
                            .and_then([&] { return bench.device.Synchronize(); });
  if (!filled) return InfrastructureFrom(filled.error());
  const bool is_module = bench.compiled.form == CandidateForm::kModelNew && task.problem;
  const LoadModule module{
      .plan = plan,
      .direct = DirectProgram{
          .solution = bench.compiled.direct_source,
          .problem = is_module ? KernelBenchProblem{task.problem->source, BindingWithProtocol(task)}
                               : KernelBenchProblem{},
          .ops = task.ops}};
  auto answer = bench.runner.Call(Stage::kLoad, module, {}, kDirectBuildLimit);
  if (std::holds_alternative<Done>(answer))
    answer = bench.runner.Call(Stage::kLoad, warm_up.binding(), warm_up.fds(), kDirectBuildLimit);
  auto* outcome = std::get_if<Outcome>(&answer);
  if (outcome == nullptr) return std::nullopt;
  if (AsMissingBuildTool(outcome) == nullptr) return std::move(*outcome);
  return ConfirmMissingBuildTool(bench, plan, std::move(*outcome));
}

Result<double> OutputCopyUs(Bench& bench, const BufferSet& from, const BufferSet& to) {
  if (!bench.is_direct() || bench.compiled.form != CandidateForm::kModelNew ||
      TraitsOf(bench.device.facts().kind).memory != BufferMemory::kDevice)
    return 0;
  ASSIGN_OR_RETURN(const std::vector<double> us, bench.device.Time(kCopySamples, [&](size_t) {
    for (size_t i = 0; i < to.outputs().size(); ++i) CopyInto(to.outputs(), i, from.outputs(), i);
  }));
  return std::ranges::min(us);
}

}  // namespace warpsmith
