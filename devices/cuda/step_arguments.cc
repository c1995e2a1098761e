#include "devices/cuda/step_arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstring>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

constexpr size_t kParameterBytesPerSlot = 512;
constexpr size_t kSlotsOfLibraryStep = 3;  // An operator often converts or copies a tensor too.

bool NamesBuffer(int32_t buffer, const ResolvedPlan& plan) {
  return buffer >= 0 && std::cmp_less(buffer, plan.buffers.size());
}

bool IsWellFormed(const EmbeddedTensorMap& map) {
  const size_t rank = map.shape.size();
  return rank > 0 && map.stride_bytes.size() + 1 >= rank && map.box.size() == rank &&
         map.element_strides.size() == rank;
}

const char* MalformedArgument(const ResolvedArgument& argument, const ResolvedPlan& plan) {
  if (argument.buffer >= 0 && !NamesBuffer(argument.buffer, plan))
    return "an argument names a buffer that is not there";
  for (const EmbeddedPointer& pointer : argument.pointers)
    if (!NamesBuffer(pointer.buffer, plan) ||
        pointer.at + sizeof(uint64_t) > argument.aggregate.size())
      return "an embedded pointer is out of range";
  for (const EmbeddedTensorMap& map : argument.tensor_maps)
    if (!NamesBuffer(map.buffer, plan) || !IsWellFormed(map) ||
        map.at + sizeof(CUtensorMap) > argument.aggregate.size())
      return "a tensor map is malformed";
  return nullptr;
}

const char* MalformedLaunch(const ResolvedLaunch& step, size_t kernels) {
  if (step.kernel < 0 || std::cmp_greater_equal(step.kernel, kernels))
    return "a launch names a kernel that is not there";
  for (const ResolvedArgument& argument : step.arguments)
    if (ArgumentSize(argument) == 0) return "an argument has no type";
  return nullptr;
}

const char* MalformedTransfer(const ResolvedLaunch& step) {
  if (step.arguments.size() != 2) return "a transfer needs two arguments";
  if (step.transfer.symbol.empty() && step.arguments[0].buffer < 0)
    return "a transfer has no destination";
  if (step.kind == StepKind::kCopy && step.arguments[1].buffer < 0) return "a copy has no source";
  uint64_t bytes = 0;
  if (step.kind == StepKind::kUpload &&
      (__builtin_mul_overflow(step.transfer.bytes, step.transfer.rows, &bytes) ||
       bytes != step.arguments[1].aggregate.size()))
    return "an upload's data has the wrong size";
  return nullptr;
}

uint64_t AddressIn(std::span<const uint64_t> addresses, int32_t buffer, int64_t offset) {
  return addresses[static_cast<size_t>(buffer)] + static_cast<uint64_t>(offset);
}

}  // namespace

std::optional<std::string> MalformedStep(const ResolvedPlan& plan, size_t kernels) {
  for (const ResolvedLaunch& step : plan.launches) {
    if (IsLibraryStep(step)) continue;
    const char* problem =
        IsKernelLaunch(step) ? MalformedLaunch(step, kernels) : MalformedTransfer(step);
    for (const ResolvedArgument& argument : step.arguments)
      if (problem == nullptr) problem = MalformedArgument(argument, plan);
    if (problem != nullptr) return problem;
  }
  return std::nullopt;
}

size_t ArgumentSize(const ResolvedArgument& argument) {
  return argument.type == ParameterType::kAggregate ? argument.aggregate.size()
                                                    : SizeOf(argument.type);
}

size_t QueueSlots(const ResolvedLaunch& step) {
  if (IsLibraryStep(step)) return kSlotsOfLibraryStep;
  size_t bytes = 0;
  for (const ResolvedArgument& argument : step.arguments) bytes += ArgumentSize(argument);
  return 1 + bytes / kParameterBytesPerSlot;
}

uint64_t PointerValue(const ResolvedArgument& argument, std::span<const uint64_t> addresses) {
  return argument.buffer < 0 ? 0 : AddressIn(addresses, argument.buffer, argument.offset);
}

CudaResult<std::string> RelocatedBytes(const ResolvedArgument& argument,
                                       std::span<const uint64_t> addresses,
                                       const TensorMapEncoder& encode) {
  std::string bytes = argument.aggregate;
  for (const EmbeddedPointer& pointer : argument.pointers) {
    const uint64_t address = AddressIn(addresses, pointer.buffer, pointer.offset);
    std::memcpy(&bytes[pointer.at], &address, sizeof(address));
  }
  for (const EmbeddedTensorMap& map : argument.tensor_maps) {
    CUtensorMap encoded{};
    CUDA_TRY(encode(map, AddressIn(addresses, map.buffer, map.offset), encoded),
             fmt::format("cuTensorMapEncodeTiled with shape [{}], byte strides [{}] and box [{}]",
                         fmt::join(map.shape, ", "), fmt::join(map.stride_bytes, ", "),
                         fmt::join(map.box, ", ")));
    std::memcpy(&bytes[map.at], &encoded, sizeof(encoded));
  }
  return bytes;
}

CudaResult<std::string> ParameterBytes(const ResolvedArgument& argument,
                                       std::span<const uint64_t> addresses,
                                       const TensorMapEncoder& encode) {
  if (argument.type == ParameterType::kAggregate)
    return RelocatedBytes(argument, addresses, encode);
  std::string bytes(SizeOf(argument.type), '\0');
  const uint64_t address = PointerValue(argument, addresses);
  if (argument.type == ParameterType::kPointer)
    std::memcpy(bytes.data(), &address, bytes.size());
  else
    std::memcpy(bytes.data(), argument.bits.data(), bytes.size());
  return bytes;
}

}  // namespace warpsmith
