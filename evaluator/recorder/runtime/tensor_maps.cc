// The part of the CUDA driver API that encodes TMA tensor maps. A map holds only a marker and its
// index here. The runner encodes the real map, so the driver checks the remaining constraints.
#include <string>
#include <string_view>
#include <utility>

#include "evaluator/recorder/core/address_map.h"
#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/standin/cuda.h"
#include "evaluator/recorder/standin/cuda_runtime_api.h"

namespace warpsmith::recorder {
namespace {

constexpr uint32_t kMaxMapRank = 5;

// Returns the error that the driver returns. Host code may then choose a kernel without TMA.
CUresult InvalidMap(const std::string& reason) {
  NoteError("a tensor map is invalid: " + reason);
  return CUDA_ERROR_INVALID_VALUE;
}

CUresult StoreMap(CUtensorMap* map, RecordedTensorMap recorded, void* address) {
  recorded.address = AddressOf(address);
  if (!IsDeviceAddress(recorded.address) || recorded.address % 16 != 0)
    return InvalidMap("the address must be on the device and a multiple of 16");
  const uint64_t words[16] = {kRecordedTensorMapMarker, AddTensorMap(std::move(recorded))};
  __builtin_memcpy(static_cast<void*>(map), words, sizeof words);  // The map may be misaligned.
  return CUDA_SUCCESS;
}

}  // namespace

extern "C" {

CUresult cuTensorMapEncodeTiled(CUtensorMap* map, CUtensorMapDataType type, cuuint32_t rank,
                                void* address, const cuuint64_t* shape,
                                const cuuint64_t* stride_bytes, const cuuint32_t* box,
                                const cuuint32_t* element_strides, CUtensorMapInterleave interleave,
                                CUtensorMapSwizzle swizzle, CUtensorMapL2promotion promotion,
                                CUtensorMapFloatOOBfill fill) {
  if (rank < 1 || rank > kMaxMapRank) return InvalidMap("the rank must be between 1 and 5");
  RecordedTensorMap recorded;
  recorded.data_type = type;
  recorded.shape.assign(shape, shape + rank);
  recorded.stride_bytes.assign(stride_bytes, stride_bytes + rank - 1);
  recorded.box.assign(box, box + rank);
  recorded.element_strides.assign(element_strides, element_strides + rank);
  recorded.interleave = interleave;
  recorded.swizzle = swizzle;
  recorded.l2_promotion = promotion;
  recorded.out_of_bounds_fill = fill;
  for (const uint64_t stride : recorded.stride_bytes)
    if (stride % 16 != 0) return InvalidMap("each stride must be a multiple of 16 bytes");
  for (const uint32_t size : recorded.box)
    if (size < 1 || size > 256) return InvalidMap("each box size must be between 1 and 256");
  return StoreMap(map, std::move(recorded), address);
}

CUresult cuTensorMapReplaceAddress(CUtensorMap* map, void* address) {
  const RecordedTensorMap* old = FindTensorMap(map->opaque[1]);
  if (map->opaque[0] != kRecordedTensorMapMarker || old == nullptr)
    return InvalidMap("the map is not encoded");
  return StoreMap(map, *old, address);
}

CUresult cuTensorMapEncodeIm2col(CUtensorMap*, CUtensorMapDataType, cuuint32_t, void*,
                                 const cuuint64_t*, const cuuint64_t*, const int*, const int*,
                                 cuuint32_t, cuuint32_t, const cuuint32_t*, CUtensorMapInterleave,
                                 CUtensorMapSwizzle, CUtensorMapL2promotion,
                                 CUtensorMapFloatOOBfill) {
  RejectUnsupported("cuTensorMapEncodeIm2col is not supported");
}

CUresult cuGetErrorName(CUresult error, const char** name) {
  *name = error == CUDA_SUCCESS               ? "CUDA_SUCCESS"
          : error == CUDA_ERROR_INVALID_VALUE ? "CUDA_ERROR_INVALID_VALUE"
                                              : "CUDA_ERROR_UNKNOWN";
  return CUDA_SUCCESS;
}

// The errors of both APIs share their numbers.
CUresult cuGetErrorString(CUresult error, const char** text) {
  *text = cudaGetErrorString(static_cast<cudaError_t>(error));
  return CUDA_SUCCESS;
}

cudaError_t cudaGetDriverEntryPoint(const char* name, void** function, unsigned long long,
                                    cudaDriverEntryPointQueryResult* status) {
  const std::pair<std::string_view, void*> functions[] = {
      {"cuTensorMapEncodeTiled", reinterpret_cast<void*>(cuTensorMapEncodeTiled)},
      {"cuTensorMapEncodeIm2col", reinterpret_cast<void*>(cuTensorMapEncodeIm2col)},
      {"cuTensorMapReplaceAddress", reinterpret_cast<void*>(cuTensorMapReplaceAddress)},
      {"cuGetErrorName", reinterpret_cast<void*>(cuGetErrorName)},
      {"cuGetErrorString", reinterpret_cast<void*>(cuGetErrorString)},
  };
  for (const auto& [known, address] : functions) {
    if (known != name) continue;
    *function = address;
    if (status != nullptr) *status = cudaDriverEntryPointSuccess;
    return cudaSuccess;
  }
  RejectUnsupported(std::string("the driver function ") + name + " is not supported");
}

}  // extern "C"

}  // namespace warpsmith::recorder
