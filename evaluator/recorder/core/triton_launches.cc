#include "evaluator/recorder/core/triton_launches.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "evaluator/recorder/core/address_map.h"
#include "evaluator/recorder/core/allocation_addresses.h"
#include "evaluator/recorder/core/recorded_steps.h"
#include "evaluator/recorder/core/tunings.h"

namespace warpsmith {
namespace {

constexpr uint32_t kMaxTritonWarps = 32;
constexpr uint32_t kMaxTritonCtas = 8;
constexpr uint32_t kMaxTritonStages = 64;
constexpr uint32_t kMaxTritonRegisters = 255;
constexpr size_t kScratchPointers = 2;  // The second is for Triton's profiler, and stays null.
constexpr uint32_t kL2Promotion128Bytes = 2;
// A temp may end at a guard page, so its size determines its alignment.
constexpr uint64_t kScratchAlignment = 256;

std::string LittleEndianHex(uint64_t word) {
  return fmt::format("{:016x}", __builtin_bswap64(word));
}

const char* InvalidOption(const TritonKernel& kernel) {
  if (!std::has_single_bit(kernel.warps) || kernel.warps > kMaxTritonWarps)
    return "num_warps must be a power of 2 up to 32";
  if (!std::has_single_bit(kernel.ctas) || kernel.ctas > kMaxTritonCtas)
    return "num_ctas must be a power of 2 up to 8";
  if (kernel.stages > kMaxTritonStages) return "num_stages must be at most 64";
  if (kernel.max_registers > kMaxTritonRegisters) return "maxnreg must be at most 255";
  if (kernel.parameters.size() + kScratchPointers > kMaxArguments)
    return "a kernel may have at most 62 parameters that are not constants";
  if (kernel.ir.empty() || kernel.ir.size() > kMaxTritonIrBytes)
    return "the IR must have between 1 byte and 4 MiB; unroll fewer loops";
  return nullptr;
}

// Triton's autotuner also passes over such a configuration.
bool IsSkippable(const Outcome& outcome) {
  return CauseOf(outcome) == Cause::kPtxas || std::holds_alternative<ResourceError>(outcome) ||
         std::holds_alternative<Timeout>(outcome);
}

// Counts the kernels that only the later configurations of tunings launch.
size_t AlternativeKernels(const Recording& recording) {
  const TunedConfigs first = FirstConfigs(recording.tunings);
  std::set<int32_t> launched;
  std::set<int32_t> selected;
  for (const RecordedStep& step : AllSteps(recording)) {
    if (!step.triton) continue;
    launched.insert(step.kernel);
    if (IsSelected(step, first)) selected.insert(step.kernel);
  }
  return launched.size() - selected.size();
}

// A message that names a line inside the kernel needs no other.
Outcome AtLaunch(Outcome outcome, const RecordedStep& step, const std::string& kernel) {
  std::string* message = nullptr;
  if (auto* error = std::get_if<CompileError>(&outcome)) message = &error->log;
  if (auto* error = std::get_if<ResourceError>(&outcome)) message = &error->limit;
  if (message != nullptr && !message->starts_with("line "))
    *message = fmt::format("line {}: {}: {}", step.line, kernel, *message);
  return outcome;
}

// The IR holds the kernel and the functions that it calls. A name in it cannot contain a space.
bool HasAtomicOperation(const TritonKernel& kernel) {
  return std::ranges::any_of(
      std::array{"tt.atomic_rmw ", "tt.atomic_cas ", "tt.descriptor_reduce "},
      [&](std::string_view name) { return kernel.ir.find(name) != std::string::npos; });
}

class TritonLinker {
 public:
  TritonLinker(Recording& recording, const RecordRequest& request,
               const CompiledCandidate& candidate, std::span<const BuiltTritonKernel> built)
      : recording_(recording),
        request_(request),
        built_(built),
        linked_(built.size(), -1),
        code_{.device_kind = candidate.device_kind,
              .architecture = candidate.architecture,
              .kernels = candidate.kernels,
              .form = candidate.form,
              .variables = candidate.variables} {}

  std::variant<CompiledCandidate, Outcome> Run() {
    for (RecordedStep& step : AllSteps(recording_)) {
      if (!step.triton || IsSkipped(step)) continue;
      const std::string& name = recording_.triton_kernels[static_cast<size_t>(step.kernel)].name;
      std::optional<Outcome> failure = Link(step);
      if (failure && !(IsSkippable(*failure) && Skip(step)))
        return AtLaunch(std::move(*failure), step, name);
      // Triton would compile this configuration, so it counts as one that is not recorded yet.
      if (failure && std::holds_alternative<Timeout>(*failure)) {
        uint32_t& next = recording_.tunings[static_cast<size_t>(step.tuning)].next;
        next = std::min(next, request_.first_config + step.config);
      }
    }
    const auto is_skipped = [&](const RecordedStep& step) { return IsSkipped(step); };
    std::erase_if(recording_.steps, is_skipped);
    for (RecordedCall& call : recording_.later_calls) std::erase_if(call.steps, is_skipped);
    recording_.triton_kernels.clear();
    return std::move(code_);
  }

 private:
  std::vector<std::string>& ConfigsOf(const RecordedStep& step) {
    return recording_.tunings[static_cast<size_t>(step.tuning)].configs;
  }
  bool IsSkipped(const RecordedStep& step) {
    return step.tuning >= 0 && ConfigsOf(step)[step.config].empty();
  }
  // Returns false if the step has no other configuration left.
  bool Skip(const RecordedStep& step) {
    if (step.tuning < 0) return false;
    ConfigsOf(step)[step.config].clear();
    return !std::ranges::all_of(ConfigsOf(step), &std::string::empty);
  }

  std::optional<Outcome> Link(RecordedStep& step) {
    const auto index = static_cast<size_t>(step.kernel);
    if (const auto* outcome = std::get_if<Outcome>(&built_[index])) return *outcome;
    const CompiledCandidate& module = *std::get<0>(built_[index]);
    const TritonLayout layout = module.kernels.front().triton.value_or(TritonLayout{});
    step.block = {layout.threads, 1, 1};
    step.shared_bytes = layout.shared_bytes;
    if (request_.device.kind == DeviceKind::kCuda)
      if (auto failure = CompleteForGpu(step, recording_.triton_kernels[index].ctas, layout))
        return failure;
    if (linked_[index] < 0) linked_[index] = AddKernel(step, module, layout);
    step.kernel = linked_[index];
    step.triton = false;
    return std::nullopt;
  }

  int32_t AddKernel(const RecordedStep& step, const CompiledCandidate& module,
                    TritonLayout layout) {
    KernelInfo& kernel = code_.kernels.emplace_back(module.kernels.front());
    if (step.tuning >= 0) kernel.name = TunedKernelName(kernel.name, ConfigsOf(step)[step.config]);
    kernel.atomics =
        HasAtomicOperation(recording_.triton_kernels[static_cast<size_t>(step.kernel)]);
    layout.module = static_cast<uint32_t>(code_.modules.size());
    kernel.triton = std::move(layout);
    code_.modules.push_back(module.modules.front());
    if (code_.log.empty()) code_.log = module.log;
    return static_cast<int32_t>(code_.kernels.size() - 1);
  }

  std::optional<Outcome> CompleteForGpu(RecordedStep& step, uint32_t ctas,
                                        const TritonLayout& layout) {
    if (std::cmp_greater(layout.shared_bytes, request_.device.max_shared_bytes))
      return ResourceError{
          fmt::format("out of resource: shared memory, Required: {}, Hardware limit: {}. Reducing "
                      "block sizes or `num_stages` may help.",
                      layout.shared_bytes, request_.device.max_shared_bytes)};
    step.cluster = {ctas, 1, 1};
    step.grid[0] = static_cast<uint32_t>(
        std::min<uint64_t>(uint64_t{step.grid[0]} * ctas, std::numeric_limits<uint32_t>::max()));
    if (auto failure = AddTensorMaps(step, layout)) return failure;
    return AddScratch(step, layout);
  }

  std::optional<Outcome> AddTensorMaps(RecordedStep& step, const TritonLayout& layout) {
    const size_t count = layout.descriptors.size();
    if (step.descriptors.size() != count ||
        std::cmp_not_equal(std::ranges::count(step.arguments, ""), count))
      return Rejected{
          fmt::format("line {}: the tensor descriptors do not fit the kernel", step.line)};
    for (size_t i = 0; i < count; ++i) {
      std::string& argument = *std::ranges::find(step.arguments, "");
      argument = LittleEndianHex(kRecordedTensorMapMarker) +
                 LittleEndianHex(recording_.tensor_maps.size());
      argument.resize(2 * kRecordedTensorMapBytes, '0');
      RecordedTensorMap& map = recording_.tensor_maps.emplace_back(std::move(step.descriptors[i]));
      map.data_type = layout.descriptors[i].data_type;
      map.box = layout.descriptors[i].box;
      map.element_strides.assign(map.shape.size(), 1);
      map.swizzle = layout.descriptors[i].swizzle;
      map.l2_promotion = kL2Promotion128Bytes;
    }
    step.descriptors.clear();
    return std::nullopt;
  }

  std::optional<Outcome> AddScratch(RecordedStep& step, const TritonLayout& layout) {
    const uint64_t limit = request_.temp_limit_bytes;
    uint64_t bytes = layout.scratch_bytes;
    for (const uint32_t size : step.grid)
      if (__builtin_mul_overflow(bytes, size, &bytes) || bytes > limit)
        return ResourceError{fmt::format(
            "the tensor descriptors of all programs take more than {} bytes; launch fewer", limit)};
    uint64_t address = 0;
    if (bytes > 0) {
      const uint64_t units = (bytes + kScratchAlignment - 1) / kScratchAlignment;
      recording_.allocations.push_back({.bytes = units * kScratchAlignment, .line = step.line});
      address = addresses_.Add(recording_.allocations.back().bytes);
    }
    step.arguments.push_back(LittleEndianHex(address));
    step.arguments.push_back(LittleEndianHex(0));
    return std::nullopt;
  }

  Recording& recording_;
  const RecordRequest& request_;
  AllocationAddresses addresses_{request_, recording_};
  const std::span<const BuiltTritonKernel> built_;
  std::vector<int32_t> linked_;  // This is each kernel's index in `code_`, or -1.
  CompiledCandidate code_;
};

}  // namespace

Status CheckTritonKernels(const Recording& recording) {
  const std::vector<TritonKernel>& kernels = recording.triton_kernels;
  RETURN_IF_ERROR(CheckTunings(recording));
  const size_t counted =
      kernels.size() - std::min({AlternativeKernels(recording), kMaxTritonKernels, kernels.size()});
  if (counted > kMaxTritonKernels)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("one case compiles {} Triton kernels; at most {}. Pass values that "
                            "vary as ordinary arguments instead of tl.constexpr",
                            counted, kMaxTritonKernels));
  for (const TritonKernel& kernel : kernels) {
    if (kernel.name.empty() || !IsPlainName(kernel.name))
      return Fail(ErrorCode::kInvalidInput, "a Triton kernel's name is invalid");
    if (const char* problem = InvalidOption(kernel))
      return Fail(ErrorCode::kInvalidInput, fmt::format("{}: {}", kernel.name, problem));
  }
  for (const RecordedStep& step : AllSteps(recording))
    if (step.triton && (step.kind != StepKind::kLaunch || step.kernel < 0 ||
                        std::cmp_greater_equal(step.kernel, kernels.size())))
      return Fail(ErrorCode::kInvalidInput, "a launch names a Triton kernel that was not recorded");
  return {};
}

KernelInfo DescribeTritonKernel(const TritonKernel& kernel, DeviceKind device) {
  KernelInfo info{.name = kernel.name,
                  .symbol = kernel.name,
                  .parameters = kernel.parameters,
                  .triton = TritonLayout{}};
  if (device == DeviceKind::kCuda)
    info.parameters.insert(info.parameters.end(), kScratchPointers, ParameterType::kPointer);
  if (std::ranges::count(info.parameters, ParameterType::kAggregate) > 0)
    for (const ParameterType type : info.parameters)
      info.parameter_bytes.push_back(static_cast<uint32_t>(
          type == ParameterType::kAggregate ? kRecordedTensorMapBytes : SizeOf(type)));
  return info;
}

std::variant<CompiledCandidate, Outcome> LinkTritonKernels(
    Recording& recording, const RecordRequest& request, const CompiledCandidate& candidate,
    std::span<const BuiltTritonKernel> built) {
  return TritonLinker(recording, request, candidate, built).Run();
}

}  // namespace warpsmith
