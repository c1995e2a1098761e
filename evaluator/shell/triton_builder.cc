#include "evaluator/shell/triton_builder.h"

#include <algorithm>
#include <future>
#include <numeric>

#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "evaluator/recorder/core/recorded_steps.h"
#include "evaluator/recorder/core/tunings.h"

namespace warpsmith {
namespace {

// The limit is checked between batches, which the pool compiles in parallel.
constexpr size_t kTritonBatch = 8;

std::vector<BuiltTritonKernel> ForHostDevice(const std::vector<TritonKernel>& kernels) {
  std::vector<BuiltTritonKernel> built;
  built.reserve(kernels.size());
  for (const TritonKernel& kernel : kernels)
    built.emplace_back(std::make_shared<const CompiledCandidate>(CompiledCandidate{
        .kernels = {DescribeTritonKernel(kernel, DeviceKind::kHost)}, .modules = {kernel.ir}}));
  return built;
}

void RemoveTf32(TritonKernel& kernel) {
  constexpr std::string_view kTf32 = "inputPrecision = tf32 ";
  for (size_t at = 0; (at = kernel.ir.find(kTf32, at)) != std::string::npos;)
    kernel.ir.replace(at, kTf32.size(), "inputPrecision = ieee ");
}

bool IsLaunchable(const BuiltTritonKernel& built, const DeviceFacts& device) {
  if (std::holds_alternative<Outcome>(built)) return false;
  const TritonLayout layout = std::get<0>(built)->kernels.front().triton.value_or(TritonLayout{});
  return std::cmp_less_equal(layout.shared_bytes, device.max_shared_bytes);
}

// Returns the untuned kernels, and those of each tuning's first configuration that has not failed.
std::vector<size_t> NeededKernels(const Recording& recording,
                                  const std::function<bool(size_t)>& has_failed) {
  std::vector<Tuning> tunings = recording.tunings;
  for (const RecordedStep& step : AllSteps(recording))
    if (step.triton && step.tuning >= 0 && has_failed(static_cast<size_t>(step.kernel)))
      tunings[static_cast<size_t>(step.tuning)].configs[step.config].clear();
  const TunedConfigs first = FirstConfigs(tunings);
  std::vector<size_t> needed;
  for (const RecordedStep& step : AllSteps(recording))
    if (step.triton && IsSelected(step, first)) needed.push_back(static_cast<size_t>(step.kernel));
  return needed;
}

}  // namespace

void TritonBuilder::Build(RecordedCase& recorded) {
  if (recorded.recording.triton_kernels.empty()) return;
  if (options_.fresh && recorded.request.first_config > 0) compile_ms_ = 0;
  auto linked = Link(recorded);
  if (auto* code = std::get_if<CompiledCandidate>(&linked)) {
    recorded.code = std::move(*code);
  } else {
    recorded.recording = {};
    recorded.failure = std::get<Outcome>(std::move(linked));
  }
}

std::variant<CompiledCandidate, Outcome> TritonBuilder::Link(RecordedCase& recorded) {
  Recording& recording = recorded.recording;
  if (const Status valid = CheckTritonKernels(recording); !valid)
    return Rejected{valid.error().message};
  if (options_.without_tf32) std::ranges::for_each(recording.triton_kernels, RemoveTf32);
  const std::vector<TritonKernel>& kernels = recording.triton_kernels;
  uses_tf32_ = uses_tf32_ || std::ranges::any_of(kernels, &TritonKernel::tf32);
  for (const auto& [dtype, tensor] :
       {std::pair(Dtype::kFloat16, "xf16>"), std::pair(Dtype::kBFloat16, "xbf16>")})
    for (const TritonKernel& kernel : kernels)
      if (std::ranges::count(narrow_types_, dtype) == 0 &&
          kernel.ir.find(tensor) != std::string::npos)
        narrow_types_.push_back(dtype);
  const auto built =
      options_.device.kind == DeviceKind::kCuda ? Compile(recording) : ForHostDevice(kernels);
  return LinkTritonKernels(recording, recorded.request, *candidate_, built);
}

std::vector<BuiltTritonKernel> TritonBuilder::Compile(const Recording& recording) {
  const std::vector<TritonKernel>& kernels = recording.triton_kernels;
  std::vector<std::string> keys;
  keys.reserve(kernels.size());
  for (const TritonKernel& kernel : kernels)
    keys.push_back(Sha256Hex(Encode(CompileRequest{.triton = kernel})));
  std::vector<size_t> all(kernels.size());
  std::iota(all.begin(), all.end(), 0);
  CompileWithin(options_.limit, kernels, keys, all);

  const auto has_failed = [&](size_t kernel) {
    const auto found = compiled_.find(keys[kernel]);
    return found != compiled_.end() && !IsLaunchable(found->second, options_.device);
  };
  // A configuration that fails gives way to the next one in the following round.
  for (size_t round = 0; round < kMaxTunedConfigs; ++round)
    CompileWithin(2 * options_.limit, kernels, keys, NeededKernels(recording, has_failed));

  std::vector<BuiltTritonKernel> built;
  built.reserve(keys.size());
  for (const std::string& key : keys)
    built.push_back(compiled_.contains(key) ? compiled_.at(key)
                                            : BuiltTritonKernel(Timeout{Stage::kCompile}));
  return built;
}

void TritonBuilder::CompileWithin(Duration limit, const std::vector<TritonKernel>& kernels,
                                  const std::vector<std::string>& keys,
                                  const std::vector<size_t>& indices) {
  std::map<std::string, std::future<CompileDone>> pending;
  const auto wait = [&] {
    for (auto& [key, future] : pending) {
      CompileDone done = future.get();
      compile_ms_ += done.charged_ms;
      compiled_[key] = std::move(done.result);
    }
    pending.clear();
  };
  for (const size_t index : indices) {
    if (std::chrono::duration<double, std::milli>(compile_ms_) > limit) break;
    if (compiled_.contains(keys[index]) || pending.contains(keys[index])) continue;
    const auto promise = std::make_shared<std::promise<CompileDone>>();
    pending.emplace(keys[index], promise->get_future());
    options_.submit({.device_kind = options_.device.kind,
                     .architecture = options_.device.architecture,
                     .toolkit = "Triton " + options_.device.triton,
                     .fresh = options_.fresh,
                     .triton = kernels[index]},
                    [promise](CompileDone done) { promise->set_value(std::move(done)); });
    if (pending.size() == kTritonBatch) wait();
  }
  wait();
}

}  // namespace warpsmith
