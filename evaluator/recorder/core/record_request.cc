#include "evaluator/recorder/core/record_request.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "common/model/tensors/precision.h"
#include "common/suite/launcher_signature.h"
#include "common/suite/resolve.h"
#include "common/suite/task_shapes.h"

namespace warpsmith {
namespace {

// Pointers inside a struct are recognized by their value. Both halves of this address are unlikely
// as integers or floats, so a pair of ordinary members is not mistaken for a pointer.
constexpr uint64_t kFirstAddress = 0x1235'A5C3'0000;
constexpr uint64_t kLeastStride = uint64_t{1} << 33;
constexpr uint64_t kLargestStride = 2 * kMaxBufferBytes;

DeviceFacts LimitsOnly(const DeviceFacts& device) {
  return {.kind = device.kind,
          .name = device.name,
          .architecture = device.architecture,
          .sm_count = device.sm_count,
          .warp_size = device.warp_size,
          .max_threads_per_block = device.max_threads_per_block,
          .max_shared_bytes = device.max_shared_bytes,
          .reserved_shared_bytes = device.reserved_shared_bytes,
          .memory_bytes = device.memory_bytes,
          .l2_bytes = device.l2_bytes};
}

// A timed case covers all of KernelBench's trials, warm-up calls and timed calls.
constexpr uint32_t kCallsOfTimedCase = 128;
constexpr uint32_t kCallsOfOtherCase = 3;

uint32_t CallsOf(const Task& task, const Dims& dims, DeviceKind kind) {
  const bool timed = std::ranges::any_of(CasesOf(task, kind), [&](const Case& listed) {
    return listed.role != CaseRole::kEdge && listed.dims == dims;
  });
  return timed ? kCallsOfTimedCase : kCallsOfOtherCase;
}

// Returns nothing for a kind of input that has no single number, such as an index.
std::optional<double> DrawOneValue(const Init& init, Random& random) {
  if (!init.then.empty()) return std::nullopt;
  const double uniform = random.Uniform();
  switch (init.kind) {
    case InitKind::kConstant: return init.value;
    case InitKind::kInteger: return std::floor(init.low + (uniform * (init.high - init.low + 1)));
    case InitKind::kUniform:
      return static_cast<float>(init.low + (uniform * (init.high - init.low)));
    case InitKind::kNormal:
      return static_cast<float>(init.scale * std::sqrt(-2 * std::log(1 - uniform)) *
                                std::cos(2 * std::numbers::pi * random.Uniform()));
    default: return std::nullopt;
  }
}

}  // namespace

Result<RecordRequest> MakeRecordRequest(const Task& task, const Dims& dims,
                                        const DeviceFacts& device, uint16_t secret) {
  RecordRequest request{
      .dims = dims, .dim_order = DimensionOrder(task), .device = LimitsOnly(device)};
  request.precision = CandidatePrecision(task);
  for (const ScalarSpec& scalar : task.scalars) {
    ASSIGN_OR_RETURN(const double value, ScalarValue(scalar, dims));
    request.scalars.push_back({.name = scalar.name, .dtype = scalar.dtype, .value = value});
  }
  ASSIGN_OR_RETURN(const std::vector<BufferSpec> buffers, TaskBuffers(task, dims));
  uint64_t largest = 0;
  int64_t task_bytes = 0;
  for (const BufferSpec& spec : buffers) {
    request.buffers.push_back({.spec = spec, .bytes = BytesOf(spec)});
    largest = std::max(largest, BytesOf(spec));
    task_bytes += static_cast<int64_t>(DataBytesOf(spec));
  }
  if (task.problem) {
    request.calls = CallsOf(task, dims, device.kind);
    Random random(secret, largest);
    const std::vector<InputSpec> inputs = InputsFor(task, dims);
    for (size_t i = 0; i < inputs.size(); ++i)
      if (ElementsOf(buffers[i]) == 1)
        request.buffers[i].spec.value = DrawOneValue(inputs[i].init, random);
  }

  request.temp_limit_bytes = static_cast<uint64_t>(TempLimitOn(device, task, task_bytes));
  const uint64_t stride = std::clamp(std::bit_ceil(largest + 1), kLeastStride, kLargestStride);
  for (size_t i = 0; i < buffers.size(); ++i)
    if (!buffers[i].absent) request.buffers[i].address = kFirstAddress + i * stride;
  for (size_t i = 0; i < task.outputs.size(); ++i)
    if (const int input = UpdatedInput(task, task.outputs[i]); input >= 0)
      request.buffers[static_cast<size_t>(input)].address =
          request.buffers[task.inputs.size() + i].address;
  request.scratch_address = kFirstAddress + buffers.size() * stride;
  request.scratch_stride = kLeastStride;
  return request;
}

}  // namespace warpsmith
