#include "tools/warpsmith/evaluation/kernels.h"

#include <cuda_occupancy.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/model/outcomes/advice.h"
#include "common/model/tasks/task.h"
#include "common/suite/plan_file.h"
#include "common/suite/resolve.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

const char* LimitOf(unsigned factors) {
  if (factors & OCC_LIMIT_REGISTERS) return "registers";
  if (factors & OCC_LIMIT_SHARED_MEMORY) return "shared memory";
  if (factors & OCC_LIMIT_BLOCKS) return "blocks";
  return "threads per block";
}

// The launches on the case that says most; none where the record does not say what was judged.
std::vector<ResolvedLaunch> LaunchesOf(const JudgedCandidate& judged) {
  const Evaluation& evaluation = judged.evaluation;
  const auto& cases = CasesOf(judged.task, evaluation.device.kind);
  const auto plan = ParsePlan(judged.candidate);
  if (cases.empty() || !plan) return {};
  const Case* shown = &cases.front();
  if (const auto* correct = std::get_if<Correct>(&evaluation.outcome);
      correct && !correct->measurements.empty())
    shown = &std::ranges::max_element(correct->measurements, {}, &Measurement::candidate_us)
                 ->timed_case;
  auto resolved =
      ResolvePlan(*plan, evaluation.kernels, judged.task, shown->dims, evaluation.device);
  auto* launched = std::get_if<ResolvedPlan>(&resolved);
  return launched ? std::move(launched->launches) : std::vector<ResolvedLaunch>();
}

// A resource that a device kind may not have.
std::string OrDash(int64_t value) { return value < 0 ? "-" : std::to_string(value); }

std::vector<std::string> RowOfLaunch(const KernelInfo& kernel, const ResolvedLaunch& launch,
                                     const DeviceFacts& device) {
  const Occupancy occupancy = OccupancyOf(kernel, launch, device);
  return {kernel.name,
          std::to_string(launch.block[0] * launch.block[1] * launch.block[2]),
          OrDash(kernel.registers),
          OrDash(kernel.spill_bytes),
          std::to_string(std::max(kernel.static_shared_bytes, 0) + int64_t{launch.shared_bytes}),
          occupancy.share > 0 ? fmt::format("{:.0f} %", 100 * occupancy.share) : "-",
          occupancy.held_down_by};
}

// Triton's compiler fixes a kernel's block size and shared memory, so they need no launch.
std::vector<std::string> RowWithoutLaunch(const KernelInfo& kernel, const DeviceFacts& device) {
  if (kernel.triton && device.kind == DeviceKind::kCuda)
    return RowOfLaunch(
        kernel,
        {.block = {kernel.triton->threads, 1, 1}, .shared_bytes = kernel.triton->shared_bytes},
        device);
  return {kernel.name,
          "-",
          OrDash(kernel.registers),
          OrDash(kernel.spill_bytes),
          OrDash(kernel.static_shared_bytes),
          "-",
          ""};
}

std::string TunedText(const Evaluation& evaluation) {
  std::string text;
  for (const TunedKernel& tuned : evaluation.tuned) {
    if (tuned.compared < 2) continue;
    std::string dims;
    for (const auto& [name, size] : tuned.tuned_case.dims)
      dims += fmt::format("{}{}={}", dims.empty() ? "" : ", ", name, size);
    text += fmt::format("autotuned {} for {}: {} is the fastest of {}\n", tuned.kernel, dims,
                        tuned.config, tuned.compared);
  }
  std::set<std::string> listed;
  for (const TunedKernel& tuned : evaluation.tuned) {
    if (tuned.verified + tuned.unchecked < 2 || !listed.insert(tuned.kernel).second) continue;
    text += fmt::format("verified configurations of {}: {}", tuned.kernel, tuned.verified);
    if (tuned.unchecked > 0)
      text += fmt::format("; Triton may pick {} more, which are unchecked", tuned.unchecked);
    text += "\n";
  }
  return text.empty() ? text : "\n" + text;
}

}  // namespace

Occupancy OccupancyOf(const KernelInfo& kernel, const ResolvedLaunch& launch,
                      const DeviceFacts& device) {
  const int warps = WarpsOfSm(device.architecture);
  if (warps == 0 || kernel.registers < 0) return {};
  const int capability = ComputeCapability(device.architecture).value_or(0);
  cudaOccDeviceProp sm;
  sm.computeMajor = capability / 10;
  sm.computeMinor = capability % 10;
  sm.maxThreadsPerBlock = device.max_threads_per_block;
  sm.maxThreadsPerMultiprocessor = warps * device.warp_size;
  sm.regsPerBlock = sm.regsPerMultiprocessor = 64 << 10;
  sm.warpSize = device.warp_size;
  sm.numSms = device.sm_count;
  sm.sharedMemPerBlock = 48 << 10;
  sm.sharedMemPerBlockOptin = static_cast<size_t>(device.max_shared_bytes);
  sm.reservedSharedMemPerBlock = static_cast<size_t>(device.reserved_shared_bytes);
  sm.sharedMemPerMultiprocessor = sm.sharedMemPerBlockOptin + sm.reservedSharedMemPerBlock;
  cudaOccFuncAttributes function;
  function.maxThreadsPerBlock = device.max_threads_per_block;
  function.numRegs = kernel.registers;
  function.sharedSizeBytes = static_cast<size_t>(std::max(kernel.static_shared_bytes, 0));
  function.shmemLimitConfig = FUNC_SHMEM_LIMIT_OPTIN;
  function.maxDynamicSharedSizeBytes = launch.shared_bytes;
  function.numBlockBarriers = 1;
  const cudaOccDeviceState state;
  cudaOccResult result;
  const auto threads = static_cast<int>(launch.block[0] * launch.block[1] * launch.block[2]);
  if (cudaOccMaxActiveBlocksPerMultiprocessor(&result, &sm, &function, &state, threads,
                                              launch.shared_bytes) != CUDA_OCC_SUCCESS)
    return {};
  const int there =
      result.activeBlocksPerMultiprocessor * ((threads + device.warp_size - 1) / device.warp_size);
  return {static_cast<double>(there) / warps, there < warps ? LimitOf(result.limitingFactors) : ""};
}

std::string ShowKernels(const JudgedCandidate& judged) {
  const auto& kernels = judged.evaluation.kernels;
  if (kernels.empty()) return "";
  const auto launches = LaunchesOf(judged);
  Table table({"kernel", ">threads", ">registers", ">spill bytes", ">shared bytes", ">occupancy",
               "limited by"});
  for (const ResolvedLaunch& launch : launches) {
    if (launch.op != LibraryOp::kNone) continue;
    const KernelInfo& k = kernels.at(static_cast<size_t>(launch.kernel));
    table.Add(RowOfLaunch(k, launch, judged.evaluation.device));
  }
  if (launches.empty())  // it may be why it was refused
    for (const KernelInfo& k : kernels) table.Add(RowWithoutLaunch(k, judged.evaluation.device));
  return "\n" + table.ToString() + TunedText(judged.evaluation);
}

}  // namespace warpsmith
