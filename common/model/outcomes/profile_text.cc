#include "common/model/outcomes/profile_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/resized_cases.h"

namespace warpsmith {
namespace {

constexpr double kBoundShare = 0.5;  // A step at this share of a peak is bound by it.
// Above this share of a peak, the step does less than its estimated work, or its time is too short.
constexpr double kMaxCredibleShare = 1.2;
constexpr double kHostLaunchUs = 15;
// The host device subtracts an IPC round trip from each time, and that trip varies by this much.
constexpr double kHostResolutionUs = 2;
constexpr double kGpuLaunchUs = 5;
constexpr uint32_t kFewestVectorThreads = 4;
// A core can load about this many bytes from L1 in the time of one operation at its peak.
constexpr double kL1BytesPerFlop = 2;

std::string ShareText(double share) { return fmt::format("{:.0f} %", 100 * share); }

// A step with the peaks of its profile.
class ProfiledStep {
 public:
  ProfiledStep(const Evaluation& evaluation, const Profile& profile, const StepProfile& step)
      : profile_(profile),
        step_(step),
        on_host_(evaluation.device.kind == DeviceKind::kHost),
        memory_share_(ShareOf(step.bytes, profile.peak_bytes_per_s)),
        compute_share_(ShareOf(step.flops, profile.peak_flops_per_s)) {}

  [[nodiscard]] std::string Text(double total_us) const {
    std::string text = Title();
    if (step_.us <= 0) return text + ": not timed\n";
    text += fmt::format(": {:.1f} us, {} of the time{}\n", step_.us, ShareText(step_.us / total_us),
                        IsTooShort() ? ", but too short to time" : "");
    text += "  work: " + Work() + "\n";
    if (const std::string simd = Vectorization(); !simd.empty()) text += "  SIMD: " + simd + "\n";
    return text + "  limit: " + Limit() + "\n";
  }

 private:
  [[nodiscard]] bool IsTooShort() const { return on_host_ && step_.us < kHostResolutionUs; }

  // Returns 0 if the share is unknown or not credible.
  [[nodiscard]] double ShareOf(double amount, double peak) const {
    if (peak <= 0 || step_.us <= 0 || IsTooShort() || ExceedsPeak(amount, peak)) return 0;
    return amount / (1e-6 * step_.us) / peak;
  }

  [[nodiscard]] bool ExceedsPeak(double amount, double peak) const {
    return peak > 0 && amount > kMaxCredibleShare * peak * 1e-6 * step_.us;
  }

  [[nodiscard]] std::string Title() const {
    std::string title = step_.name;
    if (step_.library) title += " (PyTorch)";
    if (!step_.grid.empty())
      title += fmt::format(" (grid {}, block {})", fmt::join(step_.grid, "x"),
                           fmt::join(step_.block, "x"));
    return step_.count > 1 ? fmt::format("{}, {} times", title, step_.count) : title;
  }

  [[nodiscard]] std::string Work() const {
    const auto rate = [&](double amount, double peak, const char* unit) -> std::string {
      if (IsTooShort() || ExceedsPeak(amount, peak)) return "";
      const double share = ShareOf(amount, peak);
      return fmt::format(" at {:.1f} {}{}", amount / step_.us / 1e3, unit,
                         share > 0 ? fmt::format(" ({} of peak)", ShareText(share)) : "");
    };
    std::string text = fmt::format("{:.3g} MB of buffers{}", step_.bytes / 1e6,
                                   rate(step_.bytes, profile_.peak_bytes_per_s, "GB/s"));
    if (step_.flops > 0)
      text += fmt::format(", {:.4g} MFLOP{}", step_.flops / 1e6,
                          rate(step_.flops, profile_.peak_flops_per_s, "GFLOP/s"));
    if (step_.work)
      text += fmt::format(", {:.4g} MB in loads and stores", step_.work->accessed_bytes / 1e6);
    if (const double share = std::max(memory_share_, compute_share_); share > 0)
      text += fmt::format("; roofline bound {:.1f} us", share * step_.us);
    return text;
  }

  [[nodiscard]] std::string WhyScalar() const {
    if (!step_.block.empty() && step_.block[0] < kFewestVectorThreads)
      return "blockDim.x is below 4";
    return step_.why_scalar;
  }

  [[nodiscard]] bool IsMostlyScalar() const {
    return step_.work && step_.work->scalar_flops > step_.work->vector_flops;
  }

  [[nodiscard]] std::string Vectorization() const {
    if (!step_.work) return "";
    const std::string why = WhyScalar();
    std::string text =
        why.empty() ? "vectorized across threads" : "not vectorized across threads, because " + why;
    if (step_.flops <= 0) return text;
    text += fmt::format("; {} of its arithmetic uses SIMD instructions",
                        ShareText(step_.work->vector_flops / step_.flops));
    if (!why.empty() && IsMostlyScalar())
      text +=
          ". Within a thread, g++ vectorizes a loop over the elements of a vec, but not one with a "
          "call or a plain local array. Every loop over an array of vecs needs `#pragma GCC "
          "unroll`, and a sum into one float stays scalar";
    return text;
  }

  [[nodiscard]] std::string LaunchLimit() const {
    return profile_.steps.size() > 1 ? "the fixed cost of a launch; fuse it with another step"
                                     : "the fixed cost of a launch; little is left to gain";
  }

  [[nodiscard]] std::string Limit() const {
    const auto counters = std::ranges::find(profile_.kernels, step_.name, &KernelProfile::kernel);
    if (counters != profile_.kernels.end())
      if (std::string counted = BottleneckOfCounters(*counters); !counted.empty()) return counted;
    // The host device's noise is a large part of such a time, so a share of a peak proves nothing.
    if (on_host_ && step_.us < kHostLaunchUs) return LaunchLimit();
    if (std::max(memory_share_, compute_share_) >= kBoundShare)
      return memory_share_ > compute_share_
                 ? "memory bandwidth; move fewer bytes, or prefetch to come closer to the peak"
                 : "arithmetic; do fewer operations, or use more independent sums";
    if (step_.us < step_.count * (on_host_ ? kHostLaunchUs : kGpuLaunchUs)) return LaunchLimit();
    if (ExceedsPeak(step_.bytes, profile_.peak_bytes_per_s))
      return "unknown; the step is too fast to move all of these bytes, so it uses only a part of "
             "its buffers or finds them in a cache";
    if (ExceedsPeak(step_.flops, profile_.peak_flops_per_s))
      return "unknown; the step is too fast for this much arithmetic, so it uses a cheaper "
             "algorithm or narrower types";
    if (step_.library) return "neither peak is reached, so a kernel of your own may be faster";
    if (IsMostlyScalar()) return "scalar code";
    if (step_.work && step_.flops <= 0)
      return "loads and stores, since it does no arithmetic; move whole vecs in the order of "
             "memory";
    if (step_.work && step_.work->accessed_bytes > kL1BytesPerFlop * step_.flops)
      return "loads and stores; reuse each loaded value for more results in registers";
    if (memory_share_ + compute_share_ >= kBoundShare)
      return "memory and arithmetic together; unless it prefetches already, prefetch the next "
             "tile. Otherwise little is left to gain";
    return "neither peak, and the counts show no cause; find the slow phase by printing "
           "differences of clock64(). Common causes are too few independent sums, strided access, "
           "stores of single elements, and edge tests in the inner loop";
  }

  const Profile& profile_;
  const StepProfile& step_;
  const bool on_host_;
  const double memory_share_, compute_share_;
};

// The host device charges each call a fixed cost (docs/evaluation.md#timing).
std::string FixedCostLine(const Evaluation& evaluation, const Profile& profile, double steps_us) {
  constexpr double kNotableShare = 0.2;
  const Outcome outcome = WithTimingsAtAnySizes(evaluation.outcome);
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || steps_us <= 0 || evaluation.device.kind != DeviceKind::kHost) return "";
  const auto timed =
      std::ranges::find(correct->measurements, profile.profiled_case, &Measurement::timed_case);
  if (timed == correct->measurements.end() || steps_us > (1 - kNotableShare) * timed->candidate_us)
    return "";
  return fmt::format(
      "The timed call took {:.1f} us more than these steps, which were timed separately. The "
      "difference includes noise and the cost of passing the inputs and allocating the outputs and "
      "temporaries, which the baselines also pay. Only fewer tensors lower that cost.\n",
      timed->candidate_us - steps_us);
}

std::string CountersLine(const KernelProfile& kernel) {
  std::vector<std::string> parts;
  const auto add_share = [&](const char* name, double share) {
    if (share >= 0) parts.push_back(fmt::format("{} {}", name, ShareText(share)));
  };
  if (kernel.us >= 0) parts.push_back(fmt::format("{:.2f} us", kernel.us));
  add_share("occupancy", kernel.occupancy);
  if (kernel.read_bytes >= 0)
    parts.push_back(fmt::format("{:.1f} MB read", kernel.read_bytes / 1e6));
  if (kernel.written_bytes >= 0)
    parts.push_back(fmt::format("{:.1f} MB written", kernel.written_bytes / 1e6));
  add_share("memory utilization", kernel.memory_share);
  add_share("L2 hits", kernel.l2_hit_share);
  add_share("tensor cores", kernel.tensor_share);
  add_share("issue utilization", kernel.issue_share);
  return fmt::format("counters of {}: {}\n", kernel.kernel, fmt::join(parts, ", "));
}

}  // namespace

std::string SizesText(const Dims& dims) {
  std::vector<std::string> sizes;
  for (const auto& [name, size] : dims) sizes.push_back(fmt::format("{}={}", name, size));
  return sizes.empty() ? "the fixed sizes" : fmt::format("{}", fmt::join(sizes, ", "));
}

std::string BaselineTitle(std::string_view baseline) {
  if (baseline == "eager") return "eager PyTorch";
  return baseline == kCompileBaseline ? "torch.compile" : std::string(baseline);
}

std::string BaselineTimeText(std::string_view baseline, double us) {
  return fmt::format("{} {:.1f} us", BaselineTitle(baseline), us);
}

std::string ProfileText(const Evaluation& evaluation) {
  if (!evaluation.profile) return "";
  const Profile& profile = *evaluation.profile;
  std::string text;
  if (!profile.steps.empty() || !profile.kernels.empty())
    text = fmt::format("profile of {} {}\n", ToString(profile.profiled_case.role),
                       SizesText(profile.profiled_case.dims));
  if (profile.steps.size() > 1) text += "Each step is timed alone, from cold caches.\n";
  if (profile.peak_bytes_per_s > 0)
    text += fmt::format("peaks: {:.1f} GB/s, and {:.0f} GFLOP/s {}\n",
                        profile.peak_bytes_per_s / 1e9, profile.peak_flops_per_s / 1e9,
                        evaluation.device.kind == DeviceKind::kHost
                            ? "with float32 fused multiply-adds"
                            : "on the tensor cores in half precision");
  double total_us = 0;
  for (const StepProfile& step : profile.steps) total_us += step.us;
  for (const StepProfile& step : profile.steps)
    text += ProfiledStep(evaluation, profile, step).Text(total_us);
  text += FixedCostLine(evaluation, profile, total_us);
  for (const KernelProfile& kernel : profile.kernels) text += CountersLine(kernel);
  if (!profile.unavailable.empty()) text += "no counters: " + profile.unavailable + "\n";
  return text;
}

}  // namespace warpsmith
