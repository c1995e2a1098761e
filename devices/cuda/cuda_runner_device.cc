#include "devices/cuda/cuda_runner_device.h"

#include <fmt/format.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/model/tasks/plan.h"
#include "common/model/tensors/dtype.h"
#include "devices/cuda/nvrtc.h"
#include "devices/cuda/output_capture.h"
#include "devices/cuda/plan_profile.h"
#include "devices/cuda/step_arguments.h"
#include "devices/device/buffer_content.h"

namespace warpsmith {

extern const char kRunnerKernels[];

namespace {

// Device heap and printf's buffer take device memory from nobody's account: as little as there is.
constexpr size_t kHeapBytes = 64 * 1024;
constexpr size_t kPrintBytes = 64 * 1024;
constexpr unsigned kPortableCluster = 8;
constexpr size_t kCommandsOfAStep = 8;  // that one of the library's may enqueue, and more than most

Failed FailWith(Outcome outcome, std::string output = "") {
  return Failed{std::move(outcome), std::move(output)};
}

Failed OracleMistake(std::string what) {
  return FailWith(Infrastructure{InfrastructureKind::kInternal, std::move(what)});
}

unsigned Product(const std::array<uint32_t, 3>& dims) { return dims[0] * dims[1] * dims[2]; }

// Returns an upper estimate of the commands that one run of the plan enqueues.
size_t CommandsOfRun(const ResolvedPlan& plan, StepRange steps) {
  size_t commands = 0;
  for (size_t i = steps.begin; i < steps.end; ++i)
    commands +=
        QueueSlots(plan.launches[i]) + (IsLibraryStep(plan.launches[i]) ? kCommandsOfAStep : 0);
  for (const BufferSpec& buffer : plan.buffers) commands += buffer.zero ? 1 : 0;
  return commands;
}

}  // namespace

Result<std::unique_ptr<CudaRunnerDevice>> CudaRunnerDevice::Create(int index, Use use) {
  setenv("CUDA_MODULE_LOADING", use == Use::kLibrary ? "LAZY" : "EAGER", 1);
  ASSIGN_OR_RETURN(auto context, CudaContext::Create(index));
  ASSIGN_OR_RETURN(const std::string cubin,
                   CompileOwnKernels(context->facts().architecture, "runner.cu", kRunnerKernels));
  const Driver& driver = context->driver();
  driver.cuCtxSetLimit(CU_LIMIT_MALLOC_HEAP_SIZE, kHeapBytes);
  driver.cuCtxSetLimit(CU_LIMIT_PRINTF_FIFO_SIZE, kPrintBytes);
  driver.cuCtxSetLimit(CU_LIMIT_PERSISTING_L2_CACHE_SIZE, 0);
  ASSIGN_OR_RETURN(auto timer, DeviceTimer::Create(driver, context->facts()));
  std::unique_ptr<CudaRunnerDevice> device(new CudaRunnerDevice(std::move(context), use));
  device->timer_ = std::move(timer);
  if (auto prepared = device->Prepare(cubin); !prepared)
    return tl::unexpected<Error>(ToError(prepared.error()));
  return device;
}

CudaStatus CudaRunnerDevice::Prepare(const std::string& cubin) {
  const Driver& driver = context_->driver();
  const char* doing = "preparing the runner's kernels";
  CUDA_TRY(driver.cuModuleLoadData(&own_module_, cubin.data()), doing);
  CUDA_TRY(driver.cuModuleGetFunction(&dirty_shared_, own_module_, "warpsmith_dirty_shared"),
           doing);
  CUDA_TRY(driver.cuFuncSetAttribute(dirty_shared_, CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES,
                                     static_cast<int>(facts().max_shared_bytes)),
           doing);
  return DirtyShared(0);
}

CudaRunnerDevice::~CudaRunnerDevice() {
  ForgetAll();
  timer_.reset();
  if (own_module_ != nullptr) context_->driver().cuModuleUnload(own_module_);
}

void CudaRunnerDevice::ForgetAll() {
  context_->driver().cuCtxSynchronize();
  sets_.clear();
  symbols_ = {};
  modules_.Unload();
}

RunnerDevice::Reply CudaRunnerDevice::Load(const LoadModule& module) {
  ForgetAll();
  memory_.KeepOnly(module.reusable_memory);
  if (const auto mistake = MalformedStep(module.plan, module.kernels.size()))
    return OracleMistake(*mistake);
  plan_ = module.plan;
  if (library_)
    library_->Begin(plan_);
  else if (LibrarySteps(plan_) > 0)
    return OracleMistake("a plan with library steps, and no library");
  if (OnlyUnloads(module)) return Done{};
  CudaMoment moment = CudaMoment::kLoad;
  std::string problem;
  const CudaStatus loaded = LoadKernels(module, moment, problem);
  if (!problem.empty()) return FailWith(Rejected{problem});
  if (!loaded) return FailWith(OutcomeOf(loaded.error(), moment));
  return Done{};
}

CudaStatus CudaRunnerDevice::LoadKernels(const LoadModule& module, CudaMoment& moment,
                                         std::string& problem) {
  const Driver& driver = context_->driver();
  const auto symbols = modules_.Load(module);
  CUDA_RETURN_IF_FAILED(symbols);
  symbols_ = *symbols;
  moment = CudaMoment::kLaunch;
  for (size_t i = 0; i < plan_.launches.size(); ++i) {
    const ResolvedLaunch& launch = plan_.launches[i];
    if (!IsKernelLaunch(launch)) continue;
    const CUfunction function = symbols_.kernels[static_cast<size_t>(launch.kernel)];
    const std::string doing = fmt::format("launch {} ({})", i + 1,
                                          module.kernels[static_cast<size_t>(launch.kernel)].name);
    // The binary's own word on its parameters: an argument that is too short would let the driver
    // read past it.
    size_t offset = 0, size = 0;
    for (size_t p = 0; p < launch.arguments.size(); ++p) {
      if (driver.cuFuncGetParamInfo(function, p, &offset, &size) != CUDA_SUCCESS ||
          size != ArgumentSize(launch.arguments[p])) {
        problem = fmt::format("{}: argument {} does not fit the kernel's parameter", doing, p + 1);
        return {};
      }
    }
    if (driver.cuFuncGetParamInfo(function, launch.arguments.size(), &offset, &size) ==
        CUDA_SUCCESS) {
      problem =
          fmt::format("{}: the kernel has more parameters than the plan has arguments", doing);
      return {};
    }
    if (launch.shared_bytes > 0) {
      int fixed = 0;
      CUDA_TRY(driver.cuFuncGetAttribute(&fixed, CU_FUNC_ATTRIBUTE_SHARED_SIZE_BYTES, function),
               doing);
      CUDA_TRY(driver.cuFuncSetAttribute(function, CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES,
                                         static_cast<int>(facts().max_shared_bytes) - fixed),
               doing);
    }
    if (Product(launch.cluster) > kPortableCluster)
      CUDA_TRY(driver.cuFuncSetAttribute(function,
                                         CU_FUNC_ATTRIBUTE_NON_PORTABLE_CLUSTER_SIZE_ALLOWED, 1),
               doing);
  }
  return {};
}

RunnerDevice::Reply CudaRunnerDevice::Bind(const BindBuffers& buffers, std::span<const int> fds) {
  BoundSet set;
  CudaStatus bound = MapBuffers(buffers, fds, set.buffers);
  for (const int fd : fds) close(fd);
  if (!bound) return FailWith(OutcomeOf(bound.error(), CudaMoment::kMemory));
  if (buffers.buffers.size() != plan_.buffers.size())
    return OracleMistake("a buffer set and the plan have different numbers of buffers");
  std::vector<uint64_t> addresses;
  for (const Bound& buffer : set.buffers) addresses.push_back(buffer.data);
  auto steps = BoundSteps::Create(context_->driver(), plan_, symbols_, addresses);
  if (!steps) {
    // The driver rejects the parameters of a tensor map here, and those are the candidate's.
    const bool memory = steps.error().code == CUDA_ERROR_OUT_OF_MEMORY;
    return FailWith(OutcomeOf(steps.error(), memory ? CudaMoment::kMemory : CudaMoment::kLaunch));
  }
  set.steps = std::move(*steps);
  if (sets_.contains(buffers.set)) context_->driver().cuCtxSynchronize();
  const BoundSet& kept = sets_[buffers.set] = std::move(set);
  if (LibrarySteps(plan_) == 0) return Done{};
  auto refused = library_->MakeReady(Addresses(kept.buffers));
  context_->driver().cuCtxSynchronize();  // a fault shows in what comes next
  if (refused) return FailWith(std::move(*refused));
  return Done{};
}

CudaStatus CudaRunnerDevice::MapBuffers(const BindBuffers& buffers, std::span<const int> fds,
                                        std::vector<Bound>& set) {
  size_t next_fd = 0;
  for (const BufferHandle& handle : buffers.buffers) {
    Bound bound;
    bound.size = handle.size;
    if (handle.size > 0) {
      if (next_fd >= fds.size() || handle.offset > handle.mapping_bytes ||
          handle.mapping_bytes - handle.offset < handle.size)
        return tl::unexpected<CudaFailure>({CUDA_ERROR_INVALID_VALUE, "mapping a buffer"});
      const auto address = memory_.Map(handle, fds[next_fd++]);
      CUDA_RETURN_IF_FAILED(address);
      bound.data = *address + handle.offset;
    }
    set.push_back(bound);
  }
  return {};
}

RunnerDevice::Reply CudaRunnerDevice::Run(const RunPlan& run) {
  for (const uint32_t number : run.sets)
    if (!sets_.contains(number)) return OracleMistake(fmt::format("set {} is not bound", number));

  OutputCapture capture;
  const Driver& driver = context_->driver();
  CudaMoment moment = CudaMoment::kLaunch;
  Done done;
  bool held = true;
  refused_.reset();
  const StepRange steps = StepsOf(plan_, run.part);
  const auto work = [&]() -> CudaStatus {
    if (run.timed) {
      CudaStatus enqueued;
      // No sets: the turn alone. The device is handed over all the same, which the baseline's
      // next run feels.
      const size_t turns = std::max<size_t>(run.sets.size(), 1);
      auto runs = timer_->Time(turns, CommandsOfRun(plan_, steps), [&](size_t i) {
        if (!run.sets.empty()) enqueued = EnqueuePlan(sets_.at(run.sets[i]), steps);
        return enqueued;
      });
      if (enqueued) moment = CudaMoment::kRun;
      CUDA_RETURN_IF_FAILED(runs);
      held = runs->held;
      if (!run.sets.empty()) done.run_us = std::move(runs->run_us);
      done.sm_clock_mhz = runs->sm_clock_mhz;
    } else {
      uint32_t dirt = run.dirt;
      for (const uint32_t number : run.sets) {
        if (run.dirty_shared) CUDA_RETURN_IF_FAILED(DirtyShared(dirt++));
        CUDA_RETURN_IF_FAILED(EnqueuePlan(sets_.at(number), steps));
      }
      // A setup step could leave weights in shared memory, which the L2 flush does not clear.
      if (run.part == PlanPart::kSetup) CUDA_RETURN_IF_FAILED(DirtyShared(dirt));
      moment = CudaMoment::kRun;
      CUDA_TRY(driver.cuStreamSynchronize(kStream), "running the candidate");
    }
    return {};
  };
  const CudaStatus worked = work();
  // Also after a launch that was refused: what ran before it must be over, and printed.
  const CUresult rest = driver.cuCtxSynchronize();
  done.output = capture.Finish();
  if (!worked) {
    // A launch call may return what an earlier launch did.
    const Outcome outcome = rest != CUDA_SUCCESS && IsDeviceFault(rest)
                                ? OutcomeOf({rest, "running the candidate"}, CudaMoment::kRun)
                            : refused_ ? std::move(*refused_)
                                       : OutcomeOf(worked.error(), moment);
    return FailWith(outcome, std::move(done.output));
  }
  if (rest != CUDA_SUCCESS)
    return FailWith(OutcomeOf({rest, "running the candidate"}, CudaMoment::kRun),
                    std::move(done.output));
  if (!held)
    return FailWith(Infrastructure{InfrastructureKind::kTooNoisy,
                                   "the host took more than 50 ms to enqueue a timed sequence"},
                    std::move(done.output));
  return done;
}

Profiled CudaRunnerDevice::Profile(const ProfilePlan& plan) {
  if (use_ != Use::kProfiles)
    return {.unavailable = "no profiling runner started; see the worker's log"};
  if (LibrarySteps(plan_) > 0) return {.unavailable = "the plan has library steps"};
  const auto found = sets_.find(plan.set);
  if (found == sets_.end()) return {.unavailable = fmt::format("set {} is not bound", plan.set)};
  const BoundSet& set = found->second;
  std::vector<size_t> launches;  // These are the indices of the steps that launch a kernel.
  for (size_t i = 0; i < plan_.launches.size(); ++i)
    if (IsKernelLaunch(plan_.launches[i])) launches.push_back(i);
  const auto cupti = LoadCupti();
  if (!cupti) return {.unavailable = cupti.error().message};
  OutputCapture capture;  // what it prints was heard when it was judged
  const auto prepare = [&]() -> CudaStatus {
    CUDA_RETURN_IF_FAILED(timer_->Flush());
    return EnqueueZeros(set.buffers);
  };
  const auto transfers_before = [&](size_t launch) -> CudaStatus {
    for (size_t i = launch == 0 ? 0 : launches[launch - 1] + 1; i < launches[launch]; ++i)
      CUDA_RETURN_IF_FAILED(set.steps->Enqueue(i));
    return {};
  };
  const auto wait = [&]() -> CudaStatus {
    CUDA_TRY(context_->driver().cuCtxSynchronize(), "running the plan for its profile");
    return {};
  };
  return ProfileOf(**cupti,
                   {.context = context_->context(),
                    .index = context_->device(),
                    .peak_bytes_per_s = facts().peak_bandwidth_bytes_per_s},
                   {.launches = launches.size(),
                    .prepare = prepare,
                    .launch = [&](size_t i) { return set.steps->Enqueue(launches[i]); },
                    .wait = wait,
                    .before = transfers_before});
}

CudaStatus CudaRunnerDevice::DirtyShared(uint32_t dirt) {
  auto bytes = static_cast<unsigned>(facts().max_shared_bytes / 4 * 4);
  unsigned pattern = SharedDirt(dirt);
  void* arguments[] = {&bytes, &pattern};
  // One such block fills an SM: twice as many blocks as SMs reach all of them.
  CUDA_TRY(
      context_->driver().cuLaunchKernel(dirty_shared_, 2 * static_cast<unsigned>(facts().sm_count),
                                        1, 1, 1024, 1, 1, bytes, kStream, arguments, nullptr),
      "dirtying shared memory");
  return {};
}

std::vector<void*> CudaRunnerDevice::Addresses(const std::vector<Bound>& set) {
  std::vector<void*> addresses;
  for (const Bound& bound : set) addresses.push_back(reinterpret_cast<void*>(bound.data));
  return addresses;
}

CudaStatus CudaRunnerDevice::EnqueuePlan(const BoundSet& set, StepRange steps) {
  if (steps.begin == 0) CUDA_RETURN_IF_FAILED(EnqueueZeros(set.buffers));
  const std::vector<void*> addresses = Addresses(set.buffers);
  for (size_t i = steps.begin; i < steps.end; ++i) {
    timer_->CountCommands(QueueSlots(plan_.launches[i]));
    if (!IsLibraryStep(plan_.launches[i])) {
      CUDA_RETURN_IF_FAILED(set.steps->Enqueue(i));
    } else if ((refused_ = library_->Do(i, addresses))) {
      return tl::unexpected<CudaFailure>({CUDA_ERROR_NOT_SUPPORTED, "a library step"});
    }
  }
  return {};
}

CudaStatus CudaRunnerDevice::EnqueueZeros(const std::vector<Bound>& set) {
  for (size_t i = 0; i < plan_.buffers.size(); ++i)
    if (plan_.buffers[i].zero && set[i].size > 0)
      CUDA_TRY(context_->driver().cuMemsetD8Async(set[i].data, 0, set[i].size, kStream),
               fmt::format("zero-filling {}", plan_.buffers[i].name));
  return {};
}

}  // namespace warpsmith
