#include "devices/cuda/cuda_oracle_device.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "common/base/check.h"
#include "devices/cuda/nvrtc.h"
#include "devices/device/buffer_content.h"
#include "devices/device/normal_table.h"

namespace warpsmith {

extern const char kOracleKernels[];
extern const char kPhilox[];
extern const char kFloat8[];
extern const char kContentValue[];
extern const char kCompareValue[];

namespace {

constexpr uint64_t kEndAlignment = 16;
constexpr unsigned kCompareThreads = 256;  // text/oracle.cu reduces as many
// libtorch's share of a run's commands, for cutting long sequences: an eager chain of this many
// kernels.
constexpr size_t kCommandsOfARun = 20;
constexpr int kTimingAttempts = 3;
// Of the device's memory at most one part in so many is kept: a third of what no case may take.
constexpr uint64_t kKeptShare = 32;

uint64_t RoundUp(uint64_t value, uint64_t unit) { return (value + unit - 1) / unit * unit; }

Status ToStatus(CudaStatus status) {
  if (!status) return tl::unexpected<Error>(ToError(status.error()));
  return {};
}

Status ToStatus(CUresult code, const char* doing) {
  if (code != CUDA_SUCCESS) return tl::unexpected<Error>(ToError({code, doing}));
  return {};
}

}  // namespace

Result<std::unique_ptr<CudaOracleDevice>> CudaOracleDevice::Create(int index) {
  ASSIGN_OR_RETURN(auto context, CudaContext::Create(index));
  ASSIGN_OR_RETURN(const std::string cubin,
                   CompileOwnKernels(context->facts().architecture, "oracle.cu", kOracleKernels,
                                     {{"common/base/philox.h", kPhilox},
                                      {"common/model/tensors/float8.h", kFloat8},
                                      {"devices/device/content_value.h", kContentValue},
                                      {"devices/device/compare_value.h", kCompareValue}}));
  ASSIGN_OR_RETURN(auto timer, DeviceTimer::Create(context->driver(), context->facts()));
  std::unique_ptr<CudaOracleDevice> device(new CudaOracleDevice(std::move(context)));
  device->timer_ = std::move(timer);
  RETURN_IF_ERROR(ToStatus(device->Prepare(cubin)));
  return device;
}

CudaStatus CudaOracleDevice::Prepare(const std::string& cubin) {
  const Driver& driver = context_->driver();
  const char* doing = "preparing the oracle's kernels";
  auto granularity = SharedMemoryGranularity(driver, context_->device());
  CUDA_RETURN_IF_FAILED(granularity);
  granularity_ = *granularity;
  CUDA_TRY(driver.cuModuleLoadData(&module_, cubin.data()), doing);
  for (uint16_t number = 0; IsKnown(static_cast<Dtype>(number)); ++number) {
    const auto dtype = static_cast<Dtype>(number);
    const std::string name = fmt::format("warpsmith_fill_{}", ToString(dtype));
    CUDA_TRY(driver.cuModuleGetFunction(&fill_[dtype], module_, name.c_str()), doing);
  }
  for (const Dtype dtype : {Dtype::kFloat64, Dtype::kFloat32, Dtype::kFloat16, Dtype::kBFloat16}) {
    const std::string name = fmt::format("warpsmith_compare_{}", ToString(dtype));
    CUDA_TRY(driver.cuModuleGetFunction(&compare_[dtype], module_, name.c_str()), doing);
  }
  compare_blocks_ = static_cast<unsigned>(std::max(1, context_->facts().sm_count)) * 8;
  CUDA_TRY(driver.cuMemAlloc(&sums_, compare_blocks_ * sizeof(ValueSums)), doing);
  CUDA_TRY(driver.cuModuleGetFunction(&find_damage_, module_, "warpsmith_find_damage"), doing);
  CUDA_TRY(driver.cuModuleGetFunction(&digest_, module_, "warpsmith_digest"), doing);
  CUDA_TRY(driver.cuModuleGetFunction(&add_sums_, module_, "warpsmith_add_sums"), doing);
  CUDA_TRY(driver.cuMemAlloc(&scratch_, sizeof(uint64_t)), doing);
  const std::vector<float>& table = NormalTable();
  CUDA_TRY(driver.cuMemAlloc(&normal_table_, table.size() * sizeof(float)), doing);
  CUDA_TRY(driver.cuMemcpyHtoD(normal_table_, table.data(), table.size() * sizeof(float)), doing);
  return {};
}

CudaOracleDevice::~CudaOracleDevice() {
  const Driver& driver = context_->driver();
  FreeKept();
  for (auto& [id, memory] : lent_) Free(memory);
  if (normal_table_ != 0) driver.cuMemFree(normal_table_);
  if (scratch_ != 0) driver.cuMemFree(scratch_);
  if (sums_ != 0) driver.cuMemFree(sums_);
  timer_.reset();
  if (module_ != nullptr) driver.cuModuleUnload(module_);
}

Result<OracleBuffer> CudaOracleDevice::Allocate(uint64_t bytes, Access access,
                                                Placement placement) {
  OracleBuffer buffer;
  buffer.id = next_id_++;
  buffer.handle.access = access;
  buffer.handle.size = bytes;
  if (bytes == 0) return buffer;

  const uint64_t mapping_bytes = RoundUp(bytes, granularity_);
  // The runner keeps its mappings, so an output's memory must never become an input's.
  const auto kept = std::ranges::find_if(
      kept_, [&](const Memory& one) { return one.bytes == mapping_bytes && one.access == access; });
  Memory memory;
  if (kept != kept_.end()) {
    memory = *kept;
    kept_.erase(kept);
    kept_bytes_ -= mapping_bytes;
  } else {
    auto made = MakeMemory(mapping_bytes, access);
    if (!made && !kept_.empty()) {
      FreeKept();
      made = MakeMemory(mapping_bytes, access);
    }
    if (!made) return tl::unexpected<Error>(ToError(made.error()));
    memory = *made;
  }
  buffer.fd = memory.fd;
  buffer.handle.memory = memory.id;
  buffer.handle.mapping_bytes = mapping_bytes;
  buffer.handle.offset =
      placement == Placement::kEndsAtGuard ? mapping_bytes - RoundUp(bytes, kEndAlignment) : 0;
  buffer.mapping = reinterpret_cast<void*>(memory.mapping.address());
  buffer.data = reinterpret_cast<void*>(memory.mapping.address() + buffer.handle.offset);
  lent_.emplace(buffer.id, memory);
  return buffer;
}

CudaResult<CudaOracleDevice::Memory> CudaOracleDevice::MakeMemory(uint64_t bytes, Access access) {
  const Driver& driver = context_->driver();
  const std::string doing = fmt::format("allocating {} bytes", bytes);
  const CUmemAllocationProp properties = SharedMemoryProperties(context_->device());
  CUmemGenericAllocationHandle handle = 0;
  CUDA_TRY(driver.cuMemCreate(&handle, bytes, &properties, 0), doing);
  int fd = -1;
  if (const CUresult code = driver.cuMemExportToShareableHandle(
          &fd, handle, CU_MEM_HANDLE_TYPE_POSIX_FILE_DESCRIPTOR, 0);
      code != CUDA_SUCCESS) {
    driver.cuMemRelease(handle);
    return tl::unexpected<CudaFailure>({code, doing});
  }
  auto mapping = GuardedMapping::Map(driver, context_->device(), handle, bytes, true);
  if (!mapping) {
    close(fd);
    return tl::unexpected<CudaFailure>(mapping.error());
  }
  return Memory{*mapping, fd, bytes, age_, ++last_memory_id_, access};
}

void CudaOracleDevice::Release(const OracleBuffer& buffer) {
  const auto found = lent_.find(buffer.id);
  if (found == lent_.end()) return;
  Memory memory = found->second;
  lent_.erase(found);
  if (memory.age != age_) return Free(memory);
  kept_bytes_ += memory.bytes;
  kept_.push_back(memory);
}

void CudaOracleDevice::TrimReusable() {
  const auto most = static_cast<uint64_t>(std::max<int64_t>(facts().memory_bytes, 0)) / kKeptShare;
  for (; kept_bytes_ > most; kept_.pop_front()) {
    kept_bytes_ -= kept_.front().bytes;
    Free(kept_.front());
  }
}

void CudaOracleDevice::Free(Memory& memory) {
  context_->driver().cuStreamSynchronize(kStream);
  memory.mapping.Unmap(context_->driver());
  close(memory.fd);
}

void CudaOracleDevice::FreeKept() {
  for (Memory& memory : kept_) Free(memory);
  kept_.clear();
  kept_bytes_ = 0;
}

void CudaOracleDevice::RetireLent() {
  ++age_;
  FreeKept();
}

std::vector<uint64_t> CudaOracleDevice::ReusableMemory() const {
  std::vector<uint64_t> ids;
  for (const Memory& memory : kept_) ids.push_back(memory.id);
  for (const auto& [buffer, memory] : lent_) ids.push_back(memory.id);
  return ids;
}

CudaStatus CudaOracleDevice::Launch(CUfunction kernel, uint64_t items, void** arguments) {
  constexpr unsigned kThreads = 256;
  const uint64_t wanted = (items + kThreads - 1) / kThreads;
  const auto blocks = static_cast<unsigned>(
      std::clamp<uint64_t>(wanted, 1, static_cast<uint64_t>(context_->facts().sm_count) * 16));
  CUDA_TRY(context_->driver().cuLaunchKernel(kernel, blocks, 1, 1, kThreads, 1, 1, 0, kStream,
                                             arguments, nullptr),
           "launching one of the oracle's kernels");
  return {};
}

Status CudaOracleDevice::Fill(const OracleBuffer& buffer, const Content& content) {
  CHECK(static_cast<uint64_t>(content.elements) * SizeOf(content.dtype) <= buffer.handle.size,
        "the content fits its buffer");
  if (content.elements == 0) return {};
  void* data = buffer.data;
  auto count = static_cast<unsigned long long>(content.elements);
  ContentNumbers numbers = NumbersOf(content);
  void* arguments[] = {&data, &count, &numbers, &normal_table_};
  return ToStatus(Launch(fill_.at(content.dtype), (count + 3) / 4, arguments));
}

Status CudaOracleDevice::Poison(const OracleBuffer& buffer, uint32_t word) {
  if (buffer.mapping == nullptr) return {};
  return ToStatus(
      context_->driver().cuMemsetD32Async(reinterpret_cast<CUdeviceptr>(buffer.mapping), word,
                                          buffer.handle.mapping_bytes / 4, kStream),
      "poisoning a buffer");
}

Status CudaOracleDevice::PoisonInside(const OracleBuffer& buffer, uint32_t word) {
  if (buffer.data == nullptr) return {};
  const Driver& driver = context_->driver();
  const auto data = reinterpret_cast<CUdeviceptr>(buffer.data);
  const uint64_t words = buffer.handle.size / 4;
  if (words > 0)
    RETURN_IF_ERROR(
        ToStatus(driver.cuMemsetD32Async(data, word, words, kStream), "poisoning a buffer"));
  for (uint64_t byte = 4 * words; byte < buffer.handle.size; ++byte)
    RETURN_IF_ERROR(
        ToStatus(driver.cuMemsetD8Async(
                     data + byte, static_cast<unsigned char>(word >> (8 * (byte % 4))), 1, kStream),
                 "poisoning a buffer"));
  return {};
}

Status CudaOracleDevice::Zero(const OracleBuffer& buffer) {
  if (buffer.data == nullptr) return {};
  return ToStatus(context_->driver().cuMemsetD8Async(reinterpret_cast<CUdeviceptr>(buffer.data), 0,
                                                     buffer.handle.size, kStream),
                  "zeroing a buffer");
}

Result<std::optional<uint64_t>> CudaOracleDevice::FindDamage(const OracleBuffer& buffer,
                                                             uint32_t word) {
  if (buffer.mapping == nullptr) return std::nullopt;
  uint64_t first = UINT64_MAX;
  const Driver& driver = context_->driver();
  const char* doing = "searching a buffer for damage";
  RETURN_IF_ERROR(ToStatus(driver.cuMemsetD32Async(scratch_, UINT32_MAX, 2, kStream), doing));
  void* words = buffer.mapping;
  unsigned long long count = buffer.handle.mapping_bytes / 4;
  unsigned long long begin = buffer.handle.offset, end = begin + buffer.handle.size;
  void* arguments[] = {&words, &count, &begin, &end, &word, &scratch_};
  RETURN_IF_ERROR(ToStatus(Launch(find_damage_, count - buffer.handle.size / 4, arguments)));
  RETURN_IF_ERROR(ToStatus(driver.cuMemcpyDtoH(&first, scratch_, sizeof(first)), doing));
  if (first == UINT64_MAX) return std::nullopt;
  return first;
}

Result<uint64_t> CudaOracleDevice::Digest(const OracleBuffer& buffer) {
  uint64_t digest = 0;
  if (buffer.data == nullptr) return digest;
  const Driver& driver = context_->driver();
  const char* doing = "digesting a buffer";
  RETURN_IF_ERROR(ToStatus(driver.cuMemsetD32Async(scratch_, 0, 2, kStream), doing));
  void* data = buffer.data;
  unsigned long long bytes = buffer.handle.size;
  void* arguments[] = {&data, &bytes, &scratch_};
  RETURN_IF_ERROR(ToStatus(Launch(digest_, bytes / 8, arguments)));
  RETURN_IF_ERROR(ToStatus(driver.cuMemcpyDtoH(&digest, scratch_, sizeof(digest)), doing));
  return digest;
}

Result<ValueSums> CudaOracleDevice::CompareValues(const FloatingView& got,
                                                  const FloatingView& expected,
                                                  const ValueRule& rule) {
  CHECK(got.elements == expected.elements, "one expected value an element");
  ValueSums sums;
  if (got.elements == 0) return sums;
  // A fixed order of adding: the same memory gives the same sums.
  const Driver& driver = context_->driver();
  const char* doing = "comparing an output";
  const void* mine = got.data;
  const void* theirs = expected.data;
  int type = 0;  // text/oracle.cu's CompareWith
  switch (expected.dtype) {
    case Dtype::kFloat64: type = 0; break;
    case Dtype::kFloat32: type = 1; break;
    case Dtype::kFloat16: type = 2; break;
    case Dtype::kBFloat16: type = 3; break;
    default: CHECK(false, "only floating values are compared by value");
  }
  auto count = static_cast<unsigned long long>(got.elements);
  ValueRule own_rule = rule;
  void* arguments[] = {&mine, &theirs, &type, &count, &own_rule, &sums_};
  const auto blocks = static_cast<unsigned>(
      std::clamp<uint64_t>((count + kCompareThreads - 1) / kCompareThreads, 1, compare_blocks_));
  RETURN_IF_ERROR(
      ToStatus(driver.cuLaunchKernel(compare_.at(got.dtype), blocks, 1, 1, kCompareThreads, 1, 1, 0,
                                     kStream, arguments, nullptr),
               doing));
  unsigned parts = blocks;
  void* of_sum[] = {&sums_, &parts};
  if (parts > 1) RETURN_IF_ERROR(ToStatus(Launch(add_sums_, kCompareThreads, of_sum)));
  RETURN_IF_ERROR(ToStatus(driver.cuMemcpyDtoH(&sums, sums_, sizeof(sums)), doing));
  return sums;
}

Status CudaOracleDevice::Synchronize() {
  RETURN_IF_ERROR(ToStatus(context_->MakeCurrent()));
  return ToStatus(context_->driver().cuCtxSynchronize(), "waiting for the oracle's work");
}

Result<std::vector<double>> CudaOracleDevice::Time(size_t count,
                                                   const std::function<void(size_t)>& run) {
  for (int attempt = 0; attempt < kTimingAttempts; ++attempt) {
    auto runs = timer_->Time(count, kCommandsOfARun, [&](size_t i) {
      run(i);
      return CudaStatus();
    });
    if (!runs) return tl::unexpected<Error>(ToError(runs.error()));
    if (runs->held) return std::move(runs->run_us);
  }
  return Fail(ErrorCode::kTimeout,
              "the reference cannot be timed: it synchronizes with the device, or takes more than "
              "50 ms to enqueue");
}

}  // namespace warpsmith
