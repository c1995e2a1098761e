#include "evaluator/recorder/core/resolve_recording.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/utf8.h"
#include "common/model/tasks/plan.h"
#include "common/model/tensors/precision.h"
#include "common/suite/aten_operators.h"
#include "common/suite/launch_shape.h"
#include "evaluator/recorder/core/address_map.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recorded_operator.h"
#include "evaluator/recorder/core/recorded_steps.h"
#include "evaluator/recorder/core/stream_hazards.h"
#include "evaluator/recorder/core/weight_inputs.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxQuotedBytes = 4096;

// Cuts untrusted text at a character boundary.
std::string Quoted(std::string_view text) {
  return std::string(Utf8Prefix(text, kMaxQuotedBytes)) +
         (text.size() > kMaxQuotedBytes ? " ..." : "");
}

tl::unexpected<Error> InvalidStep(std::string why) {
  return Fail(ErrorCode::kInvalidInput, std::move(why));
}

Result<std::string> DecodeHex(std::string_view text) {
  std::string bytes(text.size() / 2, '\0');
  if (text.size() % 2 != 0) return InvalidStep("is not hexadecimal");
  for (size_t i = 0; i < bytes.size(); ++i) {
    uint8_t byte = 0;
    const char* digits = text.data() + (2 * i);
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2)
      return InvalidStep("is not hexadecimal");
    bytes[i] = static_cast<char>(byte);
  }
  return bytes;
}

LaunchShape ShapeOfStep(const RecordedStep& step) {
  LaunchShape shape;
  std::ranges::copy(step.grid, shape.grid.begin());
  std::ranges::copy(step.block, shape.block.begin());
  std::ranges::copy(step.cluster, shape.cluster.begin());
  shape.shared_bytes = static_cast<int64_t>(step.shared_bytes);
  return shape;
}

// Checks that a transfer's rows fit into `bytes_left` bytes without overlapping.
Status CheckRows(const char* side, const RecordedStep& step, uint64_t pitch, uint64_t bytes_left) {
  if (step.rows > 1 && pitch < step.bytes)
    return InvalidStep(fmt::format("the {}'s pitch of {} is less than a row of {} bytes", side,
                                   pitch, step.bytes));
  if (step.bytes <= bytes_left &&
      (step.rows == 1 || step.rows - 1 <= (bytes_left - step.bytes) / pitch))
    return {};
  const std::string rows = step.rows > 1 ? fmt::format("{} rows of ", step.rows) : "";
  return InvalidStep(fmt::format("{}{} bytes exceed the {}, which has {} bytes left", rows,
                                 step.bytes, side, bytes_left));
}

// A step that misses a capture runs once, so later calls of a ModelNew get its first result.
std::string CaptureHint(const Recording& recording) {
  for (const RecordedStep& step : AllSteps(recording))
    if (step.beside_capture)
      return fmt::format(
          "the CUDA graph lacks the {} at line {}, which is not on a capturing stream; pass "
          "at::cuda::getCurrentCUDAStream() to it",
          step.kind == StepKind::kLaunch ? "launch" : "step", step.line);
  return "";
}

// Returns whether the last call of a ModelNew looks like a replayed result or a fallback.
bool LacksItsKernels(const std::variant<ResolvedPlan, Outcome>& last) {
  if (const auto* plan = std::get_if<ResolvedPlan>(&last))
    return std::ranges::none_of(plan->launches, IsKernelLaunch);
  const auto* rejected = std::get_if<Rejected>(&std::get<Outcome>(last));
  return rejected != nullptr && rejected->kind == RejectionKind::kCheat;
}

class RecordingResolver {
 public:
  RecordingResolver(const Recording& recording, const RecordRequest& request,
                    const CompiledCandidate& compiled, bool with_benchmarks = false)
      : with_benchmarks_(with_benchmarks),
        recording_(recording),
        request_(request),
        compiled_(compiled),
        addresses_(request, recording) {}

  // Validates every call. The result refers to this object.
  std::variant<CallPlans, Outcome> ResolveCalls(const Task& task, const TunedConfigs& configs) {
    plan_.precision = CandidatePrecision(task);
    if (auto failure = AddBuffers()) return std::move(*failure);
    for (size_t i = 0; i < task.inputs.size(); ++i)
      plan_.buffers[i].weight = IsWeight(task, task.inputs[i].name);
    std::vector<ModelCall> calls(1 + recording_.later_calls.size());
    if (calls.size() > std::max<size_t>(request_.calls, 1))
      return Rejected{"the recording has more calls than were requested", RejectionKind::kCheat};
    for (size_t i = 0; i < calls.size(); ++i) {
      const RecordedCall* later = i > 0 ? &recording_.later_calls[i - 1] : nullptr;
      if (auto failure = AddSteps(later ? later->steps : recording_.steps, i, configs))
        return std::move(*failure);
      calls[i].steps = std::exchange(plan_.launches, {});
      Status bound = BindResults(later ? later->results : recording_.results, calls[i]);
      if (bound && later) bound = BindCallArguments(*later, task.inputs.size(), calls[0], calls[i]);
      if (!bound) return Rejected{bound.error().message};
    }
    if (auto failure = CheckStreams()) return std::move(*failure);
    if (auto limit = MathLimitOf(task, request_.device.kind, recording_)) return std::move(*limit);
    return CallPlans(task, plan_, request_.temp_limit_bytes, std::move(calls));
  }

  std::variant<ResolvedPlan, Outcome> Run(const Task& task, const TunedConfigs& configs) {
    if (IsModel()) {
      auto calls = ResolveCalls(task, configs);
      if (auto* failure = std::get_if<Outcome>(&calls)) return std::move(*failure);
      auto last = std::get<CallPlans>(calls).Last();
      const std::string hint = CaptureHint(recording_);
      if (hint.empty() || !LacksItsKernels(last)) return last;
      return Rejected{"later calls of forward do not repeat the first call's work: " + hint};
    }
    if (auto failure = ResolveLauncher(task, configs)) return std::move(*failure);
    return FinishRecordedPlan(task, std::move(plan_), request_.temp_limit_bytes);
  }

  std::variant<std::vector<CallCheck>, Outcome> Checks(const Task& task,
                                                       const TunedConfigs& configs) {
    std::vector<CallCheck> checks;
    if (!IsModel()) {
      if (auto failure = ResolveLauncher(task, configs)) return std::move(*failure);
      AddOrderChecks(checks, [&](const Reordering& order) {
        return CheckOfOrder(order, plan_.launches, plan_,
                            [&](std::vector<ResolvedLaunch> steps, size_t spare) {
                              ResolvedPlan plan = plan_;
                              plan.launches = std::move(steps);
                              return FinishRecordedPlan(task, std::move(plan),
                                                        2 * request_.temp_limit_bytes, spare);
                            });
      });
      return checks;
    }
    auto resolved = ResolveCalls(task, configs);
    if (auto* failure = std::get_if<Outcome>(&resolved)) return std::move(*failure);
    const CallPlans& calls = std::get<CallPlans>(resolved);
    auto of_calls = calls.Checks();
    if (auto* failure = std::get_if<Outcome>(&of_calls)) return std::move(*failure);
    checks = std::get<std::vector<CallCheck>>(std::move(of_calls));
    const std::string hint = CaptureHint(recording_);
    for (CallCheck& check : checks) check.hint = hint;
    AddOrderChecks(checks, [&](const Reordering& order) { return calls.Reordered(order); });
    return checks;
  }

 private:
  bool IsModel() const { return IsPythonForm(compiled_.form); }

  std::optional<Outcome> ResolveLauncher(const Task& task, const TunedConfigs& configs) {
    plan_.precision = CandidatePrecision(task);
    if (auto failure = AddBuffers()) return failure;
    if (auto failure = AddSteps(recording_.steps, 0, configs)) return failure;
    if (!recording_.results.empty()) return Rejected{"a launcher returns no tensors"};
    if (auto failure = CheckStreams()) return failure;
    return MathLimitOf(task, request_.device.kind, recording_);
  }

  std::optional<Outcome> CheckStreams() {
    auto failure =
        hazards_.emplace(recording_, addresses_, compiled_, plan_.buffers, issued_).Check();
    if (!failure) return std::nullopt;
    return Rejected{Quoted(failure->why), failure->kind};
  }

  template <typename CheckOf>
  void AddOrderChecks(std::vector<CallCheck>& checks, const CheckOf& check_of) const {
    if (!hazards_) return;
    for (const Reordering& order : hazards_->Reorderings()) {
      std::optional<CallCheck> check = check_of(order);
      if (!check || std::ranges::count(checks, check->plan, &CallCheck::plan) > 0) continue;
      check->missing_wait = Quoted(order.missing_wait);
      checks.push_back(std::move(*check));
    }
  }

  std::optional<Outcome> AddBuffers() {
    for (const AddressedBuffer& buffer : request_.buffers) plan_.buffers.push_back(buffer.spec);
    for (uint32_t i = 0; i < plan_.buffers.size(); ++i)
      if (!IsModel() || std::ranges::count(recording_.read_inputs, i) == 0)
        plan_.buffers[i].value.reset();
    if (recording_.allocations.size() > kMaxRecordedAllocations)
      return ResourceError{fmt::format("the host code makes {} allocations; at most {}",
                                       recording_.allocations.size(), kMaxRecordedAllocations)};
    const uint64_t limit = request_.temp_limit_bytes;
    plan_.temp_limit_bytes = static_cast<int64_t>(limit);
    for (const Allocation& allocation : recording_.allocations) {
      const std::string name = allocation.line > 0
                                   ? fmt::format("the allocation at line {}", allocation.line)
                                   : "an allocation";
      if (allocation.bytes > limit)
        return ResourceError{
            fmt::format("{} takes {} bytes; this task allows {}", name, allocation.bytes, limit)};
      const Dtype dtype =
          allocation.bytes % SizeOf(allocation.dtype) == 0 ? allocation.dtype : Dtype::kUint8;
      plan_.buffers.push_back({.name = name,
                               .role = BufferRole::kTemp,
                               .dtype = dtype,
                               .shape = {static_cast<int64_t>(allocation.bytes / SizeOf(dtype))}});
    }
    // Tensors without elements refer to this last buffer, whatever their address.
    plan_.buffers.push_back({.name = "an empty tensor", .role = BufferRole::kTemp, .shape = {0}});
    return std::nullopt;
  }

  std::optional<Outcome> AddSteps(const std::vector<RecordedStep>& steps, size_t call,
                                  const TunedConfigs& configs) {
    launches_ = uploaded_bytes_ = 0;
    for (const RecordedStep& step : steps) {
      if (!IsSelected(step, configs) || (step.benchmark && !with_benchmarks_)) continue;
      const size_t index = plan_.launches.size();
      if (auto failure = AddStep(step)) return failure;
      if (index < plan_.launches.size())
        issued_.push_back({.recorded = &step,
                           .call = call,
                           .index = index,
                           .uses = MemoryUsesOf(plan_.launches.back(), plan_.buffers)});
    }
    return std::nullopt;
  }

  std::optional<Outcome> AddStep(const RecordedStep& step) {
    const std::string line = step.line > 0 ? fmt::format("line {}: ", step.line) : "";
    if (step.kind == StepKind::kLaunch) return AddLaunch(step, line);
    const bool is_operator = step.kind == StepKind::kOperatorCall;
    const Status added = is_operator ? AddOperator(step) : AddTransfer(step);
    if (added) return std::nullopt;
    const std::string what = is_operator ? "" : fmt::format("{}: ", ToString(step.kind));
    const std::string why = Quoted(line + what + added.error().message);
    if (added.error().code == ErrorCode::kExhausted) return ResourceError{why};
    return Rejected{why};
  }

  std::optional<Outcome> AddLaunch(const RecordedStep& step, const std::string& line) {
    ++launches_;
    if (step.triton || step.kernel < 0 ||
        static_cast<size_t>(step.kernel) >= compiled_.kernels.size())
      return Rejected{
          fmt::format("{}launch {}: the source defines no such kernel", line, launches_)};
    const KernelInfo& kernel = compiled_.kernels[static_cast<size_t>(step.kernel)];
    const std::string prefix = fmt::format("{}launch {} ({}): ", line, launches_, kernel.name);
    const LaunchShape shape = ShapeOfStep(step);
    if (IsEmptyGrid(shape)) return std::nullopt;

    ResolvedLaunch launch{.kernel = step.kernel,
                          .cooperative = step.cooperative,
                          .carveout_percent = step.carveout_percent};
    if (auto failure = SetLaunchShape(prefix, shape, kernel, request_.device, launch))
      return failure;
    if (step.carveout_percent < -1 || step.carveout_percent > 100)
      return Rejected{fmt::format("{}the shared-memory carveout is {}; it must be from -1 to 100",
                                  prefix, step.carveout_percent)};
    if (const Status bound = BindArguments(step, kernel, launch); !bound)
      return Rejected{prefix + bound.error().message};
    plan_.launches.push_back(std::move(launch));
    return std::nullopt;
  }

  Status BindArguments(const RecordedStep& step, const KernelInfo& kernel, ResolvedLaunch& launch) {
    if (step.arguments.size() != kernel.parameters.size())
      return InvalidStep(fmt::format("{} arguments; the kernel takes {}", step.arguments.size(),
                                     kernel.parameters.size()));
    size_t total_bytes = 0;
    for (size_t i = 0; i < step.arguments.size(); ++i) {
      total_bytes += step.arguments[i].size() / 2;
      if (total_bytes > kMaxParameterBytes)
        return InvalidStep(fmt::format("the arguments exceed {} bytes", kMaxParameterBytes));
      auto argument = Argument(step.arguments[i], kernel, i);
      if (!argument)
        return InvalidStep(fmt::format("argument {} {}", i + 1, argument.error().message));
      launch.arguments.push_back(std::move(*argument));
    }
    return {};
  }

  Result<ResolvedArgument> Argument(std::string_view hex, const KernelInfo& kernel, size_t index) {
    const ParameterType type = kernel.parameters[index];
    const bool sized = type == ParameterType::kAggregate && index < kernel.parameter_bytes.size();
    const size_t size = sized ? kernel.parameter_bytes[index] : SizeOf(type);
    if (size == 0) return InvalidStep("has an unsupported type; use pointers, scalars and structs");
    ASSIGN_OR_RETURN(std::string bytes, DecodeHex(hex));
    if (bytes.size() != size)
      return InvalidStep(fmt::format("has {} bytes in host code, but {} bytes in device code",
                                     bytes.size(), size));
    if (type == ParameterType::kAggregate) return addresses_.Relocatable(std::move(bytes));

    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), size);
    // Host code may also pass an address as a 64-bit integer.
    const bool integer = type == ParameterType::kInt64 || type == ParameterType::kUint64;
    if ((type == ParameterType::kPointer && word != 0) || (integer && addresses_.Find(word))) {
      ASSIGN_OR_RETURN(const BufferOffset target, addresses_.Require(word));
      return ResolvedArgument{.buffer = target.buffer, .offset = target.offset};
    }
    ResolvedArgument scalar{.type = type};
    std::memcpy(scalar.bits.data(), bytes.data(), size);
    return scalar;
  }

  Status AddTransfer(const RecordedStep& step) {
    if (step.bytes == 0 || step.rows == 0) return {};
    const bool pitched = step.rows > 1;
    const bool copies = step.kind == StepKind::kCopy;
    ResolvedLaunch out{
        .kind = step.kind,
        .transfer = {.bytes = step.bytes,
                     .rows = step.rows,
                     .destination_pitch = pitched ? step.destination_pitch : step.bytes,
                     .source_pitch = pitched && copies ? step.source_pitch : step.bytes}};
    ASSIGN_OR_RETURN(const BufferOffset to, Destination(step, out.transfer));
    RETURN_IF_ERROR(CheckRows("destination", step, step.destination_pitch, to.bytes_left));
    ASSIGN_OR_RETURN(ResolvedArgument from, copies ? CopySource(step) : HostData(step));
    out.arguments = {{.buffer = to.buffer, .offset = to.offset}, std::move(from)};
    plan_.launches.push_back(std::move(out));
    return {};
  }

  Result<BufferOffset> Destination(const RecordedStep& step, Transfer& transfer) {
    if (!step.symbol.empty()) {
      const auto variable =
          std::ranges::find(compiled_.variables, step.symbol, &DeviceVariable::name);
      if (variable == compiled_.variables.end())
        return InvalidStep("the source has no device variable " + step.symbol);
      transfer.symbol = variable->symbol;
      const uint64_t offset = std::min(step.destination, variable->bytes);
      return BufferOffset{-1, static_cast<int64_t>(offset), variable->bytes - offset};
    }
    auto to = addresses_.Require(step.destination);
    if (!to) return InvalidStep("the destination " + to.error().message);
    const BufferSpec& buffer = plan_.buffers[static_cast<size_t>(to->buffer)];
    if (buffer.role == BufferRole::kInput && !IsModel())
      return InvalidStep(fmt::format("the destination is the read-only input {}", buffer.name));
    return to;
  }

  Result<ResolvedArgument> CopySource(const RecordedStep& step) {
    const auto from = addresses_.Require(step.source);
    if (!from) return InvalidStep("the source " + from.error().message);
    RETURN_IF_ERROR(CheckRows("source", step, step.source_pitch, from->bytes_left));
    return ResolvedArgument{.buffer = from->buffer, .offset = from->offset};
  }

  // Returns a memset's byte or an upload's data. The destination has bounded the rows already.
  Result<ResolvedArgument> HostData(const RecordedStep& step) {
    const bool memset = step.kind == StepKind::kMemset;
    auto data = DecodeHex(step.data);
    if (!data || data->size() != (memset ? 1 : step.bytes * step.rows))
      return InvalidStep("the recorded data is invalid");
    if (memset)
      return ResolvedArgument{.type = ParameterType::kUint8,
                              .bits = {static_cast<uint8_t>(data->front())}};
    uploaded_bytes_ += data->size();
    if (uploaded_bytes_ > kMaxRecordedUploadBytes)
      return Fail(ErrorCode::kExhausted,
                  fmt::format("the host code uploads more than {} bytes; compute them in a kernel",
                              kMaxRecordedUploadBytes));
    auto upload = addresses_.Relocatable(std::move(*data));
    if (!upload) return InvalidStep("the data " + upload.error().message);
    if (step.rows > 1 && !(upload->pointers.empty() && upload->tensor_maps.empty()))
      return InvalidStep("a 2D copy cannot hold device pointers; use cudaMemcpy");
    return upload;
  }

  Status AddOperator(const RecordedStep& step) {
    if (!IsModel() && step.library == CalledLibrary::kPytorch)
      return InvalidStep("only a ModelNew may call PyTorch operators");
    ASSIGN_OR_RETURN(OperatorCall call, ResolveOperator(step, addresses_, plan_.buffers));
    if (!IsModel()) RETURN_IF_ERROR(CheckOperatorViews(call, plan_.buffers));
    plan_.launches.push_back({.kind = StepKind::kOperatorCall, .call = std::move(call)});
    return {};
  }

  Status BindResults(const std::vector<RecordedTensor>& results, ModelCall& call) {
    for (const RecordedTensor& tensor : results) {
      auto view = ResolveTensor(tensor, addresses_, plan_.buffers);
      if (!view) return InvalidStep("the result of forward: " + view.error().message);
      call.results.push_back(std::move(*view));
    }
    return {};
  }

  // The first call's arguments are the task's buffers. A later call's argument is the same buffer,
  // or an allocation of its size that holds no other argument.
  Status BindCallArguments(const RecordedCall& recorded, size_t inputs, ModelCall& first,
                           ModelCall& call) {
    const auto invalid = [] { return InvalidStep("the recorded arguments of a call are invalid"); };
    if (recorded.arguments.size() != inputs) return invalid();
    std::vector<int32_t> own(inputs, -1);
    call.arguments = own;
    for (size_t i = 0; i < inputs; ++i) {
      if (recorded.arguments[i] == 0) continue;
      const auto input = addresses_.Find(request_.buffers[i].address);
      const auto given = addresses_.Find(recorded.arguments[i]);
      if (!input || !given || given->offset != 0 || given->bytes_left != input->bytes_left ||
          std::ranges::count(call.arguments, given->buffer) > 0 ||
          (given->buffer != input->buffer && std::cmp_less(given->buffer, request_.buffers.size())))
        return invalid();
      own[i] = input->buffer;
      call.arguments[i] = given->buffer;
    }
    if (first.arguments.empty()) first.arguments = own;
    return first.arguments == own ? Status() : invalid();
  }

  const bool with_benchmarks_;
  const Recording& recording_;
  const RecordRequest& request_;
  const CompiledCandidate& compiled_;
  const AddressMap addresses_;
  ResolvedPlan plan_;
  std::vector<IssuedStep> issued_;
  std::optional<StreamHazards> hazards_;
  size_t launches_ = 0;
  size_t uploaded_bytes_ = 0;
};

// `what` is the text of an exception that the host code raised, in C++ or in Python.
LaunchError FailureOfException(const std::string& what) {
  const bool memory =
      std::ranges::any_of(std::array{"bad_alloc", "MemoryError", "allocate memory"},
                          [&](const char* words) { return what.find(words) != std::string::npos; });
  return {Quoted(what), memory ? Cause::kHostMemory : Cause::kOther};
}

}  // namespace

std::variant<ResolvedPlan, Outcome> ResolveRecording(const Recording& recording,
                                                     const RecordRequest& request,
                                                     const CompiledCandidate& compiled,
                                                     const Task& task,
                                                     const TunedConfigs& configs) {
  if (!recording.problem.empty()) {
    RejectionKind kind = recording.problem_kind;
    if (kind == RejectionKind::kUnsupported && IsPythonForm(compiled.form))
      kind = RejectionKind::kNeedsDirect;
    else if (kind != RejectionKind::kUnsupported && kind != RejectionKind::kCheat)
      kind = RejectionKind::kMistake;
    return Rejected{Quoted(recording.problem), kind};
  }
  if (!recording.error.empty()) return FailureOfException(recording.error);
  if (!recording.compile_error.empty()) return CompileError{Quoted(recording.compile_error)};
  if (const Status valid = CheckTunings(recording); !valid) return Rejected{valid.error().message};
  return RecordingResolver(recording, request, compiled)
      .Run(task, configs.empty() ? FirstConfigs(recording.tunings) : configs);
}

std::variant<std::vector<CallCheck>, Outcome> ResolveCallChecks(const Recording& recording,
                                                                const RecordRequest& request,
                                                                const CompiledCandidate& compiled,
                                                                const Task& task,
                                                                const TunedConfigs& configs) {
  const TunedConfigs selected = configs.empty() ? FirstConfigs(recording.tunings) : configs;
  std::variant<std::vector<CallCheck>, Outcome> checks;
  if (!recording.later_calls.empty() ||
      std::ranges::any_of(recording.steps, [](const auto& step) { return step.stream != 0; }))
    checks = RecordingResolver(recording, request, compiled).Checks(task, selected);
  auto* list = std::get_if<std::vector<CallCheck>>(&checks);
  if (list == nullptr || std::ranges::none_of(recording.steps, &RecordedStep::benchmark))
    return checks;
  auto first = RecordingResolver(recording, request, compiled, true).Run(task, selected);
  if (auto* failure = std::get_if<Outcome>(&first)) return std::move(*failure);
  list->push_back(
      {.calls_run = 2, .plan = std::get<ResolvedPlan>(std::move(first)), .has_benchmark = true});
  return checks;
}

}  // namespace warpsmith
