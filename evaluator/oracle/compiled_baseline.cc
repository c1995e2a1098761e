#include "evaluator/oracle/compiled_baseline.h"

#include <ATen/Version.h>
#include <c10/core/InferenceMode.h>
#include <torch/csrc/inductor/aoti_runner/model_container_runner.h>

#include <system_error>
#include <utility>

#undef CHECK  // libtorch's logging has one of its own
#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/baselines.h"
#include "common/runtime/log.h"
#include "common/runtime/package_target.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;
using Runner = torch::inductor::AOTIModelContainerRunner;

// What libtorch says of its build: "..., TORCH_VERSION=2.11.0, ...".
std::string BuildSetting(const std::string& name) {
  const std::string all = at::show_config();
  const size_t at = all.find(" " + name + "=");
  if (at == std::string::npos) return "unknown";
  const size_t begin = at + name.size() + 2;
  return all.substr(begin, all.find(',', begin) - begin);
}

// The library of a package, or nothing.
fs::path LibraryIn(const fs::path& folder) {
  std::error_code missing;
  for (const auto& entry : fs::directory_iterator(folder, missing))
    if (entry.path().extension() == ".so") return entry.path();
  return {};
}

class Compiled : public Baseline {
 public:
  Compiled(std::unique_ptr<Runner> runner, const BaselineCase& of, const DeviceFacts& device)
      : runner_(std::move(runner)),
        precision_(of.task.precision),
        outputs_(of.buffers.begin() + static_cast<std::ptrdiff_t>(of.task.inputs.size()),
                 of.buffers.end()) {
    for (const auto& set : of.inputs) {
      std::vector<TensorView> inputs(set.begin(), set.end());
      std::erase_if(inputs, [](const TensorView& input) { return input.absent; });
      sets_.push_back(ViewOf(inputs, device.kind, device.index).impl().tensors);
    }
  }

  // It writes to the set's own inputs, which are drawn anew before anybody reads them again.
  void Renew(size_t) override {}
  Result<Values> Run(size_t set) override {
    c10::InferenceMode inference;
    KeepPrecision(precision_);
    try {
      std::vector<at::Tensor> results = runner_->run(sets_.at(set));
      if (!Fits(results))
        return Fail(ErrorCode::kInvalidInput, "its outputs have other types or shapes");
      return MakeValues(std::move(results));
    } catch (const std::exception& exception) {
      return tl::unexpected(FromException(exception));
    }
  }

 private:
  bool Fits(const std::vector<at::Tensor>& results) const {
    if (results.size() != outputs_.size()) return false;
    for (size_t i = 0; i < results.size(); ++i)
      if (results[i].sizes() != at::IntArrayRef(outputs_[i].shape) ||
          results[i].scalar_type() != ScalarTypeOf(outputs_[i].dtype) ||
          !results[i].is_contiguous())
        return false;
    return true;
  }

  const std::unique_ptr<Runner> runner_;
  const Precision precision_;
  const std::vector<BufferSpec> outputs_;
  std::vector<std::vector<at::Tensor>> sets_;
};

class CompiledKind : public BaselineKind {
 public:
  CompiledKind(std::string_view name, const DeviceFacts& device, PackagePlatform platform,
               fs::path packages)
      : name_(name),
        device_(device),
        packages_(std::move(packages)),
        platform_(std::move(platform)) {}

  std::string name() const override { return name_; }
  bool is_default() const override { return name_ == kCompileBaseline; }

  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    if (packages_.empty())
      return Fail(ErrorCode::kMissing,
                  "no folder of packages is named: make one with tools/baselines, and name it by "
                  "--baselines or WARPSMITH_BASELINES");
    ASSIGN_OR_RETURN(const PackageOrder order,
                     OrderPackage(of.task, of.timed_case, device_.kind, platform_, name_));
    fs::path folder = packages_ / order.folder;
    if (LibraryIn(folder).empty() && !order.fallback.empty() &&
        !LibraryIn(packages_ / order.fallback).empty()) {
      folder = packages_ / order.fallback;
      if (!std::exchange(warned_, true))
        LogWarn(
            "baseline_narrower",
            {{"package", folder.string()},
             {"why", "candidates use wider vectors than this package: run tools/baselines again"}});
    }
    const fs::path library = LibraryIn(folder);
    if (library.empty())
      return Fail(ErrorCode::kMissing,
                  "no package " + folder.string() +
                      ": run tools/baselines for the suite on such a device, with --against " +
                      name_);
    const bool cuda = TraitsOf(device_.kind).memory == BufferMemory::kDevice;
    const std::string type = cuda ? "cuda" : "cpu";
    // libtorch's two halves tell each how to run a package.
    const auto& makers = torch::inductor::getAOTIModelRunnerRegistry();
    const auto maker = makers.find(type);
    if (maker == makers.end())
      return Fail(ErrorCode::kMissing, "this libtorch runs no packages for device " + type);
    try {
      // Alone: without events of its own between the runs, so that it can be enqueued.
      auto runner = maker->second(library.string(), 1,
                                  cuda ? type + ":" + std::to_string(device_.index) : type,
                                  folder.string(), /*run_single_threaded=*/true);
      return std::make_unique<Compiled>(std::move(runner), of, device_);
    } catch (const std::exception& exception) {
      return Fail(ErrorCode::kCorrupt, folder.string() + " does not load (" +
                                           FromException(exception).message +
                                           "): delete it and run tools/baselines again");
    }
  }

 private:
  const std::string name_;
  const DeviceFacts device_;
  const fs::path packages_;
  const PackagePlatform platform_;
  bool warned_ = false;
};

}  // namespace

PackagePlatform PlatformOf(const DeviceFacts& device, std::string_view instruction_set) {
  const std::string torch = "torch-" + BuildSetting("TORCH_VERSION");
  if (TraitsOf(device.kind).memory == BufferMemory::kDevice)
    return {.name = torch + "-cuda-" + BuildSetting("CUDA_VERSION") + "-" +
                    PackageTarget(device.architecture, device.name)};
  // Releases up to 0.4 built every package for x86-64-v3.
  return {.name = torch + "-" + std::string(instruction_set),
          .fallback = instruction_set == "x86-64-v4" ? torch + "-x86-64-v3" : ""};
}

std::unique_ptr<BaselineKind> CompiledBaseline(std::string_view name, const DeviceFacts& device,
                                               PackagePlatform platform, fs::path packages) {
  return std::make_unique<CompiledKind>(name, device, std::move(platform), std::move(packages));
}

}  // namespace warpsmith
