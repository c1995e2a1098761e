#include "evaluator/oracle/index_overflow.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/model/devices/device_kind.h"
#include "common/model/tasks/other_sizes.h"
#include "common/suite/task_shapes.h"
#include "evaluator/judgement/thin_cases.h"

namespace warpsmith {
namespace {

// A block with a grid-stride loop would touch gigabytes.
constexpr Duration kLastBlocksLimit = std::chrono::milliseconds(500);
constexpr Duration kSparseLoadLimit = std::chrono::seconds(10);
constexpr uint64_t kPageBytes = 4096, kBufferAlignment = 16;

// Returns the fault of the last blocks. Any other failure is a limit of this check. `finished` is
// set if the blocks have run to their end.
std::optional<DeviceFault> FaultOfLastBlocks(Bench& bench, CasePlans& plans, const Dims& dims,
                                             bool* finished = nullptr) {
  auto resolved = plans.For(bench.known.task(), dims);
  auto* plan = std::get_if<ResolvedPlan>(&resolved);
  if (plan == nullptr) return std::nullopt;
  plan->last_blocks_only = true;
  std::erase_if(plan->launches, [](const ResolvedLaunch& step) { return !IsKernelLaunch(step); });
  BindBuffers binding;
  std::vector<UniqueFd> files;
  std::vector<int> fds;
  for (BufferSpec& buffer : plan->buffers) {
    buffer.zero = false;
    const uint64_t bytes = BytesOf(buffer);
    // The buffer ends as near to the guard page as its alignment allows.
    const uint64_t mapped = (bytes + kPageBytes - 1) / kPageBytes * kPageBytes;
    binding.buffers.push_back({.mapping_bytes = mapped,
                               .offset = (mapped - bytes) / kBufferAlignment * kBufferAlignment,
                               .size = bytes,
                               .access = Access::kReadWrite});
    if (bytes == 0) continue;
    fds.push_back(files.emplace_back(memfd_create("sparse", MFD_CLOEXEC)).get());
    if (ftruncate(fds.back(), static_cast<off_t>(mapped)) != 0) return std::nullopt;
  }
  const CompiledCandidate& code = plans.CodeOf(*plan);
  const LoadModule module{.binary = bench.compiled.binary,
                          .kernels = code.kernels,
                          .plan = *plan,
                          .modules = code.modules};
  RunnerLink& runner = bench.runner;
  if (!std::holds_alternative<Done>(runner.Call(Stage::kLoad, module, {}, kSparseLoadLimit)) ||
      !std::holds_alternative<Done>(runner.Call(Stage::kVerify, binding, fds, kSparseLoadLimit)))
    return std::nullopt;
  auto ran =
      runner.Call(Stage::kVerify, RunPlan{.sets = {0}, .dirty_shared = true}, {}, kLastBlocksLimit);
  if (finished != nullptr) *finished = std::holds_alternative<Done>(ran);
  auto* fault = std::get_if<DeviceFault>(std::get_if<Outcome>(&ran));
  return fault != nullptr ? std::optional(std::move(*fault)) : std::nullopt;
}

}  // namespace

Ending FindIndexOverflow(Bench& bench, CasePlans& own_plans) {
  const Task& task = bench.known.task();
  if (bench.is_direct() || bench.device.facts().kind != DeviceKind::kHost ||
      !HasOtherSizes(task, DeviceKind::kHost))
    return std::nullopt;
  const Dims& own = task.cuda_cases.front().dims;
  const auto train = std::ranges::find(task.host_cases, CaseRole::kTrain, &Case::role);
  const auto exceeds_32_bits = [](const BufferSpec& one) { return ElementsOf(one) > INT32_MAX; };
  if (train == task.host_cases.end() ||
      std::ranges::none_of(TaskBuffers(task, own).value_or(std::vector<BufferSpec>()),
                           exceeds_32_bits))
    return std::nullopt;

  const StageClock clock(bench.stages, Stage::kVerify);
  std::optional<DeviceFault> fault = FaultOfLastBlocks(bench, own_plans, own);
  if (!fault || FaultOfLastBlocks(bench, bench.plans, train->dims)) return std::nullopt;
  fault->code += "; at the problem's own sizes";
  for (const auto& [name, size] : own) fault->code += " " + name + "=" + std::to_string(size);
  fault->code += ", offsets need 64 bits";
  bench.trial.reset();
  return std::move(*fault);
}

bool FaultsOnlyAt(Bench& bench, CasePlans& own_plans, const Dims& failed) {
  const Dims& own = bench.known.task().cuda_cases.front().dims;
  if (bench.is_direct() || IsOwnCase(bench.known.task(), failed)) return false;
  const StageClock clock(bench.stages, Stage::kVerify);
  bool finished = false;
  return FaultOfLastBlocks(bench, own_plans, failed) &&
         !FaultOfLastBlocks(bench, own_plans, own, &finished) && finished;
}

}  // namespace warpsmith
