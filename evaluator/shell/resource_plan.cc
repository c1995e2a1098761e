// CUTLASS gets up to half of the memory above a worker's minimum. The rest raises the compilers'
// reserve and the limits of baseline builders and of the running candidate. A worker with too
// little memory lowers these, down to 1 GiB each. Without a limit, the plan divides twice the
// machine's memory.
#include "evaluator/shell/resource_plan.h"

#include <algorithm>

#include "devices/device/cutlass_headers.h"

namespace warpsmith {
namespace {

constexpr uint64_t kPlanMib = uint64_t{1} << 20;
// These three are estimates for processes that run no candidate's host code. The first covers the
// supervisor with its caches, the fork server and the policy. A slot has an oracle and two runners.
constexpr uint64_t kSupervisorBytes = 1536 * kPlanMib;
constexpr uint64_t kGpuSlotBytes = 2560 * kPlanMib;
constexpr uint64_t kHostSlotBytes = 1024 * kPlanMib;
// A Python recorder may add 2 GiB to its address space, and may copy the fork server's heap.
constexpr uint64_t kRecorderBytes = 2304 * kPlanMib;
constexpr uint64_t kUsualBudgetBytes = kCompileLimitBytes - kCompilerShareBytes;
constexpr uint64_t kUsualBuilderBytes = 4096 * kPlanMib;
constexpr uint64_t kUsualSolutionBytes = 8192 * kPlanMib;
constexpr uint64_t kLowestLimitBytes = 1024 * kPlanMib;
constexpr uint64_t kCutlassExtraBytes = (kCutlassMemoryFactor - 1) * kCompileLimitBytes;
constexpr uint64_t kOvercommitFactor = 2;
constexpr int kMaxPlannedCompilers = 256;

uint64_t BytesOf(int count, uint64_t each) { return static_cast<uint64_t>(count) * each; }

uint64_t BytesLeft(uint64_t from, uint64_t taken) { return from - std::min(from, taken); }

// Recording takes less CPU time than compiling, so a tight plan has half as many recorders.
int FewestRecorders(int compilers) { return (compilers + 1) / 2; }

uint64_t PoolBytes(int compilers, int recorders) {
  return BytesOf(compilers, kCompilerShareBytes) + BytesOf(recorders, kRecorderBytes);
}

// A GPU's slot busy-waits on one core, and half of the cores are kept for the host device's slot.
int CompilersForCores(int cores, const WorkerDemand& demand) {
  const int half = (cores + 1) / 2;
  return std::clamp(demand.on_gpus ? std::max(cores - demand.device_slots, half) : half, 1,
                    kMaxPlannedCompilers);
}

}  // namespace

ResourcePlan PlanResources(const WorkerResources& resources, const WorkerDemand& demand) {
  const int solutions = demand.allow_direct || !demand.on_gpus ? demand.device_slots : 0;
  const uint64_t fixed =
      kSupervisorBytes +
      BytesOf(demand.device_slots, demand.on_gpus ? kGpuSlotBytes : kHostSlotBytes);
  const uint64_t usual = kUsualBudgetBytes + BytesOf(demand.baseline_builders, kUsualBuilderBytes) +
                         BytesOf(solutions, kUsualSolutionBytes);
  const uint64_t cutlass = demand.on_gpus ? kCutlassExtraBytes : 0;
  ResourcePlan plan{.resources = resources, .needed_bytes = fixed + usual + PoolBytes(1, 1)};

  // The pools come first. They leave up to half of the spare memory to CUTLASS.
  const bool limited = resources.memory_is_limited;
  const int asked = std::max(demand.compilers, 1);
  const uint64_t memory = limited ? resources.memory_bytes
                                  : std::max(kOvercommitFactor * resources.memory_bytes,
                                             fixed + usual + 2 * cutlass + PoolBytes(asked, asked));
  const uint64_t for_cutlass = std::min(cutlass, BytesLeft(memory, plan.needed_bytes) / 2);
  const uint64_t for_pools = BytesLeft(memory, fixed + usual + for_cutlass);
  plan.compilers = demand.compilers > 0 ? asked : CompilersForCores(resources.cores, demand);
  while (plan.compilers > 1 &&
         PoolBytes(plan.compilers, FewestRecorders(plan.compilers)) > for_pools)
    --plan.compilers;
  plan.recorders = plan.compilers;
  while (plan.recorders > 1 && PoolBytes(plan.compilers, plan.recorders) > for_pools)
    --plan.recorders;

  // The other limits divide the rest, in proportion to their usual sizes above the lowest limit.
  const uint64_t taken = fixed + PoolBytes(plan.compilers, plan.recorders);
  const uint64_t lowest = BytesOf(1 + demand.baseline_builders + solutions, kLowestLimitBytes);
  const uint64_t spare_mib = BytesLeft(memory, taken + for_cutlass + lowest) / kPlanMib;
  const auto limit_for = [&](uint64_t usual_bytes) {
    const uint64_t weight_mib = (usual_bytes - kLowestLimitBytes) / kPlanMib;
    return kLowestLimitBytes + spare_mib * weight_mib / ((usual - lowest) / kPlanMib) * kPlanMib;
  };
  plan.compile_budget_bytes = for_cutlass + limit_for(kUsualBudgetBytes);
  if (demand.baseline_builders > 0) plan.builder_bytes = limit_for(kUsualBuilderBytes);
  if (solutions > 0) plan.solution_bytes = limit_for(kUsualSolutionBytes);
  if (!limited) plan.solution_bytes = std::min(plan.solution_bytes, resources.memory_bytes);
  plan.total_bytes = taken + plan.compile_budget_bytes +
                     BytesOf(demand.baseline_builders, plan.builder_bytes) +
                     BytesOf(solutions, plan.solution_bytes);
  return plan;
}

}  // namespace warpsmith
