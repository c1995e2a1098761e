#include "devices/cuda/bound_steps.h"

#include <array>
#include <cstring>
#include <utility>

#include "common/model/tasks/plan.h"
#include "devices/cuda/step_arguments.h"

namespace warpsmith {
namespace {

constexpr size_t kUploadAlignment = 256;

CUresult EncodeTensorMap(const Driver& driver, const EmbeddedTensorMap& map, uint64_t address,
                         CUtensorMap& encoded) {
  // A map of rank 1 has no strides, but the driver rejects a null array.
  std::vector<uint64_t> strides = map.stride_bytes;
  strides.push_back(0);
  return driver.cuTensorMapEncodeTiled(
      &encoded, static_cast<CUtensorMapDataType>(map.data_type),
      static_cast<cuuint32_t>(map.shape.size()),
      reinterpret_cast<void*>(address),  // NOLINT(performance-no-int-to-ptr)
      map.shape.data(), strides.data(), map.box.data(), map.element_strides.data(),
      static_cast<CUtensorMapInterleave>(map.interleave),
      static_cast<CUtensorMapSwizzle>(map.swizzle),
      static_cast<CUtensorMapL2promotion>(map.l2_promotion),
      static_cast<CUtensorMapFloatOOBfill>(map.out_of_bounds_fill));
}

}  // namespace

CudaResult<std::unique_ptr<BoundSteps>> BoundSteps::Create(const Driver& driver,
                                                           const ResolvedPlan& plan,
                                                           const ModuleSymbols& symbols,
                                                           std::span<const uint64_t> addresses) {
  std::unique_ptr<BoundSteps> steps(new BoundSteps(driver, plan));
  CUDA_RETURN_IF_FAILED(steps->Bind(symbols, addresses));
  return steps;
}

BoundSteps::~BoundSteps() {
  if (uploads_ != nullptr) driver_.cuMemFreeHost(uploads_);
}

CudaStatus BoundSteps::Bind(const ModuleSymbols& symbols, std::span<const uint64_t> addresses) {
  const TensorMapEncoder encode = [&](const auto& map, uint64_t address, CUtensorMap& encoded) {
    return EncodeTensorMap(driver_, map, address, encoded);
  };
  std::string uploads;
  steps_.resize(plan_.launches.size());
  for (size_t i = 0; i < steps_.size(); ++i) {
    const ResolvedLaunch& planned = plan_.launches[i];
    Step& step = steps_[i];
    if (IsLibraryStep(planned)) continue;
    if (IsKernelLaunch(planned)) {
      step.kernel = symbols.kernels[static_cast<size_t>(planned.kernel)];
      for (const ResolvedArgument& argument : planned.arguments) {
        auto bytes = ParameterBytes(argument, addresses, encode);
        if (!bytes) return tl::unexpected(std::move(bytes.error()));
        step.parameters.push_back(std::move(*bytes));
      }
      for (std::string& bytes : step.parameters) step.parameter_pointers.push_back(bytes.data());
      continue;
    }
    const std::string& symbol = planned.transfer.symbol;
    step.destination = symbol.empty() ? PointerValue(planned.arguments[0], addresses)
                                      : symbols.variables.at(symbol) +
                                            static_cast<uint64_t>(planned.arguments[0].offset);
    step.source = PointerValue(planned.arguments[1], addresses);
    if (planned.kind != StepKind::kUpload) continue;
    auto bytes = RelocatedBytes(planned.arguments[1], addresses, encode);
    if (!bytes) return tl::unexpected(std::move(bytes.error()));
    step.upload_offset = (uploads.size() + kUploadAlignment - 1) & ~(kUploadAlignment - 1);
    uploads.resize(step.upload_offset);
    uploads += *bytes;
  }
  if (uploads.empty()) return {};
  CUDA_TRY(driver_.cuMemHostAlloc(&uploads_, uploads.size(), 0), "allocating memory for uploads");
  std::memcpy(uploads_, uploads.data(), uploads.size());
  return {};
}

CudaStatus BoundSteps::Enqueue(size_t index) {
  const ResolvedLaunch& planned = plan_.launches[index];
  if (planned.kind == StepKind::kLaunch) return Launch(planned, steps_[index]);
  if (planned.transfer.bytes == 0 || planned.transfer.rows == 0) return {};
  if (planned.kind == StepKind::kMemset)
    CUDA_TRY(Memset(planned, steps_[index]), "enqueueing a memset");
  else
    CUDA_TRY(Copy(planned, steps_[index]), "enqueueing a copy");
  return {};
}

CudaStatus BoundSteps::Launch(const ResolvedLaunch& launch, Step& step) const {
  std::array<CUlaunchAttribute, 3> attributes{};
  CUlaunchConfig config{.gridDimX = launch.grid[0],
                        .gridDimY = launch.grid[1],
                        .gridDimZ = launch.grid[2],
                        .blockDimX = launch.block[0],
                        .blockDimY = launch.block[1],
                        .blockDimZ = launch.block[2],
                        .sharedMemBytes = launch.shared_bytes,
                        .hStream = kStream,
                        .attrs = nullptr,
                        .numAttrs = 0};
  const auto add = [&](CUlaunchAttributeID id) -> CUlaunchAttributeValue& {
    config.attrs = attributes.data();
    CUlaunchAttribute& attribute = attributes[config.numAttrs++];
    attribute.id = id;
    return attribute.value;
  };
  if (launch.cluster != std::array<uint32_t, 3>{1, 1, 1})
    add(CU_LAUNCH_ATTRIBUTE_CLUSTER_DIMENSION).clusterDim = {
        .x = launch.cluster[0], .y = launch.cluster[1], .z = launch.cluster[2]};
  if (launch.cooperative) add(CU_LAUNCH_ATTRIBUTE_COOPERATIVE).cooperative = 1;
  if (launch.carveout_percent >= 0)
    add(CU_LAUNCH_ATTRIBUTE_PREFERRED_SHARED_MEMORY_CARVEOUT).sharedMemCarveout =
        static_cast<unsigned>(launch.carveout_percent);
  CUDA_TRY(driver_.cuLaunchKernelEx(&config, step.kernel, step.parameter_pointers.data(), nullptr),
           "launching");
  return {};
}

CUresult BoundSteps::Memset(const ResolvedLaunch& memset, const Step& step) const {
  const Transfer& transfer = memset.transfer;
  const uint8_t value = memset.arguments[1].bits[0];
  if (transfer.rows == 1)
    return driver_.cuMemsetD8Async(step.destination, value, transfer.bytes, kStream);
  return driver_.cuMemsetD2D8Async(step.destination, transfer.destination_pitch, value,
                                   transfer.bytes, transfer.rows, kStream);
}

CUresult BoundSteps::Copy(const ResolvedLaunch& copy, const Step& step) const {
  const Transfer& transfer = copy.transfer;
  const bool upload = copy.kind == StepKind::kUpload;
  const char* data = upload ? static_cast<const char*>(uploads_) + step.upload_offset : nullptr;
  if (transfer.rows == 1)
    return upload
               ? driver_.cuMemcpyHtoDAsync(step.destination, data, transfer.bytes, kStream)
               : driver_.cuMemcpyDtoDAsync(step.destination, step.source, transfer.bytes, kStream);
  // cuMemcpy2DAsync may reject a pitch that cuMemAllocPitch did not choose, so a 3D copy of depth
  // 1 replaces it.
  CUDA_MEMCPY3D rows{};
  rows.srcMemoryType = upload ? CU_MEMORYTYPE_HOST : CU_MEMORYTYPE_DEVICE;
  rows.srcHost = data;
  rows.srcDevice = step.source;
  rows.srcPitch = upload ? transfer.bytes : transfer.source_pitch;
  rows.dstMemoryType = CU_MEMORYTYPE_DEVICE;
  rows.dstDevice = step.destination;
  rows.dstPitch = transfer.destination_pitch;
  rows.WidthInBytes = transfer.bytes;
  rows.srcHeight = rows.dstHeight = rows.Height = transfer.rows;
  rows.Depth = 1;
  return driver_.cuMemcpy3DAsync(&rows, kStream);
}

}  // namespace warpsmith
