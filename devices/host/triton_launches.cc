#include "devices/host/triton_launches.h"

#include <fmt/format.h>

#include <bit>
#include <chrono>
#include <functional>
#include <mutex>
#include <utility>

#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/plan.h"
#include "devices/ttir/screen.h"

namespace warpsmith {
namespace {

// Inlining lets a short text grow, so this bounds the runner's memory for all kernels of a plan.
constexpr size_t kMaxTritonInstructions = 1'000'000;

bool FitsParameter(ParameterType argument, ttir::Element parameter) {
  using enum ParameterType;
  switch (parameter) {
    case ttir::Element::kI1: return argument == kBool;
    case ttir::Element::kI8: return argument == kInt8 || argument == kUint8;
    case ttir::Element::kI16: return argument == kInt16 || argument == kUint16;
    case ttir::Element::kI32: return argument == kInt32 || argument == kUint32;
    case ttir::Element::kI64:
      return argument == kInt64 || argument == kUint64 || argument == kPointer;
    case ttir::Element::kF8E4m3: return argument == kFloat8E4m3fn;
    case ttir::Element::kF8E5m2: return argument == kFloat8E5m2;
    case ttir::Element::kF16: return argument == kFloat16;
    case ttir::Element::kBf16: return argument == kBFloat16;
    case ttir::Element::kF32: return argument == kFloat32;
    case ttir::Element::kF64: return argument == kFloat64;
    case ttir::Element::kPointer: return argument == kPointer;
  }
  return false;
}

std::variant<ttir::Kernel, ttir::Problem> ScreenAndLoad(std::string_view ir) {
  if (auto problem = ttir::Screen(ir)) return std::move(*problem);
  return ttir::Kernel::Load(ir);
}

}  // namespace

bool IsTritonLaunch(const ResolvedLaunch& step, std::span<const KernelInfo> kernels) {
  return IsKernelLaunch(step) && step.kernel >= 0 && step.kernel < std::ssize(kernels) &&
         kernels[step.kernel].triton.has_value();
}

std::variant<TritonLaunches, Outcome> TritonLaunches::Load(const LoadModule& module) {
  TritonLaunches result;
  std::map<uint32_t, ttir::Kernel> loaded;
  size_t instructions = 0;
  for (size_t i = 0; i < module.plan.launches.size(); ++i) {
    const ResolvedLaunch& step = module.plan.launches[i];
    if (!IsTritonLaunch(step, module.kernels)) continue;
    const KernelInfo& info = module.kernels[step.kernel];
    const uint32_t index = info.triton->module;
    if (index >= module.modules.size())
      return Infrastructure{InfrastructureKind::kInternal,
                            "host device: a Triton kernel has no IR"};
    if (!loaded.contains(index)) {
      auto kernel = ScreenAndLoad(module.modules[index]);
      if (const auto* problem = std::get_if<ttir::Problem>(&kernel))
        return Rejected{ttir::Describe(*problem), problem->kind == ttir::Problem::Kind::kUnsupported
                                                      ? RejectionKind::kNeedsGpu
                                                      : RejectionKind::kNeedsDirect};
      loaded.emplace(index, std::get<ttir::Kernel>(std::move(kernel)));
      instructions += loaded.at(index).instruction_count();
      if (instructions > kMaxTritonInstructions)
        return UnsupportedOnHost("Triton kernels with over 1,000,000 instructions");
    }
    Launch launch{loaded.at(index), step.grid, module.plan.last_blocks_only};
    launch.may_hang = module.modules[index].find("scf.while") != std::string::npos;
    const std::vector<ttir::Element>& parameters = launch.kernel.parameters();
    bool fits = parameters.size() == step.arguments.size();
    for (size_t k = 0; fits && k < parameters.size(); ++k) {
      const ResolvedArgument& argument = step.arguments[k];
      fits = FitsParameter(argument.type, parameters[k]);
      launch.arguments.push_back(
          {argument.buffer, argument.offset, std::bit_cast<uint64_t>(argument.bits)});
    }
    if (!fits)
      return Rejected{fmt::format("the arguments of {} do not match its Triton IR", info.name)};
    result.launches_.emplace(i, std::move(launch));
  }
  return result;
}

std::optional<ttir::Fault> TritonLaunches::Run(size_t index, std::span<const ttir::Buffer> buffers,
                                               const RunOptions& options,
                                               std::string& output) const {
  const Launch& launch = launches_.at(index);
  const auto deadline = std::chrono::steady_clock::now() + options.limit;
  std::mutex mutex;  // It guards the watch, which all threads of the launch use.
  const auto expired = [&] {
    const TimePoint now = std::chrono::steady_clock::now();
    if (now > deadline) return true;
    if (options.watch == nullptr || now < options.watch->deadline()) return false;
    if (!launch.may_hang) return true;  // A persistent kernel has only a few long programs.
    const std::scoped_lock lock(mutex);
    return options.watch->IsTooSlow(now);
  };
  std::function<void()> started;
  if (options.watch != nullptr)
    started = [&] {
      const std::scoped_lock lock(mutex);
      options.watch->Advance(std::chrono::steady_clock::now());
    };
  return launch.kernel.Run({
      .grid = launch.grid,
      .arguments = launch.arguments,
      .buffers = buffers,
      .threads = options.threads,
      .reversed = options.reversed,
      .preempted = options.preempted,
      .last_program_only = launch.last_program_only,
      .expired = expired,
      .started = started,
      .output = &output,
  });
}

}  // namespace warpsmith
