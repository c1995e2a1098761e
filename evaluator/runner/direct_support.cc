// warpsmith-direct.so, through which a PyTorch process enters its sandbox and maps the oracle's
// buffers on a GPU. Each function returns null on success, and otherwise the reason.
#include <cstdint>
#include <filesystem>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "devices/cuda/driver.h"
#include "devices/cuda/imported_memory.h"
#include "evaluator/sandbox/direct_sandbox.h"

namespace warpsmith {
namespace {

const char* KeptReason(std::string why) {
  static std::string kept;
  kept = std::move(why);
  return kept.c_str();
}

// These are never destroyed, because the process ends by a signal.
CudaContext* gpu_context = nullptr;
ImportedMemory* gpu_memory = nullptr;

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

// `readable` holds one path per line.
const char* warpsmith_enter_direct_sandbox(const char* readable, const char* scratch) {
  std::vector<std::filesystem::path> paths;
  std::istringstream lines(readable);
  for (std::string line; std::getline(lines, line);) paths.emplace_back(line);
  const Status entered = EnterDirectSandbox(paths, scratch);
  return entered ? nullptr : KeptReason(entered.error().message);
}

// It opens the device's primary context, which PyTorch uses too.
const char* warpsmith_open_gpu(int index) {
  auto context = CudaContext::Create(index);
  if (!context) return KeptReason(context.error().message);
  gpu_context = context->release();
  gpu_memory =
      std::make_unique<ImportedMemory>(gpu_context->driver(), gpu_context->device()).release();
  return nullptr;
}

const char* warpsmith_map_buffer(int fd, uint64_t mapping_bytes, uint64_t memory, int writable,
                                 uint64_t* address) {
  const BufferHandle handle{.mapping_bytes = mapping_bytes,
                            .access = writable != 0 ? Access::kReadWrite : Access::kReadOnly,
                            .memory = memory};
  const auto mapped = gpu_memory->Map(handle, fd);
  if (!mapped) return KeptReason(ToError(mapped.error()).message);
  *address = *mapped;
  return nullptr;
}

// The caller has waited for the device.
const char* warpsmith_unmap_buffers() {
  gpu_memory->KeepOnly({});
  return nullptr;
}

}  // extern "C"
#pragma GCC visibility pop

}  // namespace warpsmith
