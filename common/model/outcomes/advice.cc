#include "common/model/outcomes/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <vector>

namespace warpsmith {
namespace {

constexpr double kNearFloor = 0.9;  // what is left is not worth a turn
constexpr double kBound = 0.5;      // of a peak: this is what it waits for
constexpr double kRoomy = 0.5;      // occupancy that hides latencies well enough
constexpr double kWasteful = 1.5;   // bytes moved by the least that must be

std::string Percent(double share) { return fmt::format("{:.0f} %", 100 * share); }

// The timing that says most: the longest.
const Measurement* Longest(const Correct& correct) {
  const Measurement* longest = nullptr;
  for (const Measurement& m : correct.measurements)
    if (m.validity == Validity::kValid && m.candidate_us > 0 &&
        (longest == nullptr || m.candidate_us > longest->candidate_us))
      longest = &m;
  return longest;
}

const KernelProfile* LongestLaunch(const Evaluation& evaluation) {
  if (!evaluation.profile || evaluation.profile->kernels.empty()) return nullptr;
  return &*std::ranges::max_element(evaluation.profile->kernels, {}, &KernelProfile::us);
}

// Where the time goes, of several launches.
std::string Share(const Evaluation& evaluation, const KernelProfile& longest) {
  double sum_us = 0;
  for (const KernelProfile& kernel : evaluation.profile->kernels) {
    if (kernel.us < 0) return "";
    sum_us += kernel.us;
  }
  if (evaluation.profile->kernels.size() < 2 || !(sum_us > 0)) return "";
  return fmt::format("{} takes {} of the time", longest.kernel, Percent(longest.us / sum_us));
}

// What follows from the time and the least work: not what it waits for, unless it is near a peak.
std::string Reckoned(const Measurement& m, const DeviceFacts& device) {
  const Roofline roofline = RooflineOf(m, device);
  const bool computes = roofline.compute > roofline.memory;
  const double share = std::min(1.0, computes ? roofline.compute : roofline.memory);
  if (!(share > 0)) return "";
  if (share >= kBound)
    return fmt::format("{} at {} of peak", computes ? "compute-bound" : "memory-bound",
                       Percent(share));
  return fmt::format("{} of peak {} throughput", Percent(share),
                     computes ? "tensor-core" : "memory");
}

// More bytes than any kernel must move on that case.
std::string Waste(const Evaluation& evaluation, const Correct& correct) {
  if (!evaluation.profile) return "";
  double moved = 0;
  for (const KernelProfile& kernel : evaluation.profile->kernels) {
    if (kernel.read_bytes < 0 || kernel.written_bytes < 0) return "";
    moved += kernel.read_bytes + kernel.written_bytes;
  }
  for (const Measurement& m : correct.measurements)
    if (m.timed_case == evaluation.profile->profiled_case && m.bytes > 0 &&
        moved > kWasteful * m.bytes)
      return fmt::format("memory traffic is {:.1f} times the minimum", moved / m.bytes);
  return "";
}

std::string Occupancy(const Evaluation& evaluation, const KernelProfile* counted) {
  const KernelInfo* fullest = nullptr;
  for (const KernelInfo& kernel : evaluation.kernels)
    if (counted == nullptr ? fullest == nullptr || kernel.registers > fullest->registers
                           : kernel.name == counted->kernel)
      fullest = &kernel;
  const double room = fullest ? RoomForWarps(*fullest, evaluation.device.architecture) : 0;
  const std::string registers =
      room > 0 ? fmt::format(" from {} registers per thread", fullest->registers) : "";
  if (counted != nullptr && counted->occupancy >= 0) {
    if (counted->occupancy >= kRoomy) return "";
    // Registers are the reason only where they leave no room for much more.
    const bool full = room > 0 && counted->occupancy > 0.8 * room;
    return Percent(counted->occupancy) + " occupancy" + (full ? registers : "");
  }
  if (room <= 0 || room >= kRoomy) return "";
  return "at most " + Percent(room) + " occupancy" + registers;
}

std::string Spills(const Evaluation& evaluation) {
  for (const KernelInfo& k : evaluation.kernels)
    if (k.spill_bytes > 0)
      return fmt::format(
          "{} spills {} bytes per thread to local memory: reduce register pressure or the block "
          "size",
          k.name, k.spill_bytes);
  return "";
}

// Returns the first performance warning of ptxas, without the mangled name that ends it.
std::string PerformanceWarning(std::string_view log) {
  constexpr std::string_view kMarker = "Potential Performance Loss: ";
  constexpr size_t kMaxLength = 300;
  const size_t at = log.find(kMarker);
  if (at == std::string_view::npos) return "";
  std::string_view warning = log.substr(at + kMarker.size(), kMaxLength);
  for (const std::string_view end : {"\n", " in the function '", " in function '"})
    warning = warning.substr(0, warning.find(end));
  while (warning.ends_with('.') || warning.ends_with(' ')) warning.remove_suffix(1);
  return fmt::format("ptxas warns that {}", warning);
}

}  // namespace

std::string BottleneckOfCounters(const KernelProfile& kernel) {
  if (kernel.memory_share >= kBound)
    return fmt::format("memory-bound at {} of peak bandwidth", Percent(kernel.memory_share));
  if (kernel.tensor_share >= kBound)
    return fmt::format("tensor-core-bound at {} utilization", Percent(kernel.tensor_share));
  if (kernel.issue_share >= kBound)
    return fmt::format("issue-bound at {} issue utilization", Percent(kernel.issue_share));
  if (kernel.memory_share < 0 || kernel.issue_share < 0) return "";
  return fmt::format("latency-bound: {} memory utilization, {} issue utilization",
                     Percent(kernel.memory_share), Percent(kernel.issue_share));
}

Roofline RooflineOf(const Measurement& m, const DeviceFacts& device) {
  const auto share = [&](double work, double peak) {
    return work > 0 && peak > 0 && m.candidate_us > 0 ? work / (1e-6 * m.candidate_us) / peak : 0;
  };
  return {share(m.bytes, device.peak_bandwidth_bytes_per_s),
          share(m.flops, device.peak_flops_per_s)};
}

int WarpsOfSm(const std::string& architecture) {
  constexpr struct {
    const char* name;
    int warps;
  } kKnown[] = {{"sm_80", 64},  {"sm_86", 48},  {"sm_87", 48},  {"sm_89", 48}, {"sm_90", 64},
                {"sm_100", 64}, {"sm_103", 64}, {"sm_120", 48}, {"sm_121", 48}};
  const std::string plain = architecture.substr(0, architecture.find_last_of("0123456789") + 1);
  for (const auto& known : kKnown)
    if (plain == known.name) return known.warps;
  return 0;
}

double RoomForWarps(const KernelInfo& kernel, const std::string& architecture) {
  const int most = WarpsOfSm(architecture);
  if (most == 0 || kernel.registers <= 0) return 0;
  // Each of the four parts of an SM has a quarter of the registers, and gives them out by eight.
  constexpr int kParts = 4, kRegistersOfPart = 16 << 10, kThreadsOfWarp = 32;
  const int of_warp = (kernel.registers + 7) / 8 * 8 * kThreadsOfWarp;
  return std::min(1.0, static_cast<double>(kParts * (kRegistersOfPart / of_warp)) / most);
}

std::string SpeedAdvice(const Evaluation& evaluation) {
  const auto* correct = std::get_if<Correct>(&evaluation.outcome);
  if (correct == nullptr) return "";
  const Measurement* longest = Longest(*correct);
  if (longest != nullptr && longest->floor_us > kNearFloor * longest->candidate_us)
    return "within 10 % of the roofline bound: little is left to gain";
  const KernelProfile* counted = LongestLaunch(evaluation);
  std::vector<std::string> parts;
  if (counted != nullptr) {
    parts.push_back(Share(evaluation, *counted));
    parts.push_back(BottleneckOfCounters(*counted));
  }
  if (longest != nullptr && (parts.empty() || parts.back().empty()))
    parts.push_back(Reckoned(*longest, evaluation.device));
  parts.push_back(Waste(evaluation, *correct));
  parts.push_back(Occupancy(evaluation, counted));
  parts.push_back(Spills(evaluation));
  parts.push_back(PerformanceWarning(evaluation.log));
  std::erase(parts, "");
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace warpsmith
