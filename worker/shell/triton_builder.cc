#include "worker/shell/triton_builder.h"

#include <algorithm>
#include <future>

#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "worker/recorder/core/tunings.h"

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

}  // namespace

void TritonBuilder::Build(RecordedCase& recorded) {
  if (recorded.recording.triton_kernels.empty()) return;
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
  const std::vector<TritonKernel>& kernels = recording.triton_kernels;
  uses_tf32_ = uses_tf32_ || std::ranges::any_of(kernels, &TritonKernel::tf32);
  const auto built =
      options_.device.kind == DeviceKind::kCuda ? Compile(kernels) : ForHostDevice(kernels);
  return LinkTritonKernels(recording, recorded.request, *candidate_, built);
}

std::vector<BuiltTritonKernel> TritonBuilder::Compile(const std::vector<TritonKernel>& kernels) {
  std::vector<std::pair<std::string, std::future<CompileDone>>> pending;
  const auto wait = [&] {
    for (auto& [key, future] : pending) {
      CompileDone done = future.get();
      compile_ms_ += done.ms;
      compiled_[key] = std::move(done.result);
    }
    pending.clear();
  };
  std::vector<std::string> keys;
  for (const TritonKernel& kernel : kernels) {
    keys.push_back(Sha256Hex(Encode(CompileRequest{.triton = kernel})));
    const bool is_new = compiled_.try_emplace(keys.back(), Timeout{Stage::kCompile}).second;
    if (!is_new || std::chrono::duration<double, std::milli>(compile_ms_) > options_.limit)
      continue;
    const auto promise = std::make_shared<std::promise<CompileDone>>();
    pending.emplace_back(keys.back(), promise->get_future());
    options_.submit({.device_kind = options_.device.kind,
                     .architecture = options_.device.architecture,
                     .toolkit = "Triton " + options_.device.triton,
                     .fresh = options_.fresh,
                     .triton = kernel},
                    [promise](CompileDone done) { promise->set_value(std::move(done)); });
    if (pending.size() == kTritonBatch) wait();
  }
  wait();
  std::vector<BuiltTritonKernel> built;
  built.reserve(keys.size());
  for (const std::string& key : keys) built.push_back(compiled_.at(key));
  return built;
}

void CompleteTritonRecord(Evaluation& record, bool tf32_is_suspect) {
  std::erase_if(record.kernels, [&](const KernelInfo& kernel) {
    const auto is_picked = [&](const TunedKernel& tuned) {
      return kernel.name == TunedKernelName(tuned.kernel, tuned.config);
    };
    return kernel.triton && kernel.name.ends_with(']') && !record.tuned.empty() &&
           std::ranges::none_of(record.tuned, is_picked);
  });
  auto* wrong = std::get_if<WrongOutput>(&record.outcome);
  if (wrong == nullptr || !tf32_is_suspect) return;
  std::string& pattern = wrong->report.pattern;
  pattern += std::string(pattern.empty() ? "" : "; ") +
             "tl.dot rounds float32 inputs to TF32 by default, but this task needs full precision: "
             "pass input_precision=\"ieee\"";
}

}  // namespace warpsmith
