#include "evaluator/judgement/checked_profile.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith {
namespace {

constexpr size_t kMostReasonBytes = 500;
constexpr double kUnknown = -1;
constexpr double kMostBytes = 1e15;  // no launch that ends in time moves as many
constexpr double kMostShare = 1.1;   // counters of two passes may disagree a little

// NaN is in no range.
double Within(double value, double most) { return value >= 0 && value <= most ? value : kUnknown; }

double Share(double value) { return std::min(Within(value, kMostShare), 1.0); }

}  // namespace

Profile CheckedProfile(const Case& of, const std::vector<std::string>& kernels,
                       const Profiled& said, double waited_us) {
  Profile profile{.profiled_case = of, .unavailable = said.unavailable.substr(0, kMostReasonBytes)};
  if (said.kernels.size() != kernels.size()) {
    if (profile.unavailable.empty())
      profile.unavailable = fmt::format("the runner reported {} launches, and the plan has {}",
                                        said.kernels.size(), kernels.size());
    return profile;
  }
  for (size_t i = 0; i < kernels.size(); ++i) {
    const KernelProfile& k = said.kernels[i];
    profile.kernels.push_back({.kernel = kernels[i],
                               .us = Within(k.us, waited_us),
                               .occupancy = Share(k.occupancy),
                               .read_bytes = Within(k.read_bytes, kMostBytes),
                               .written_bytes = Within(k.written_bytes, kMostBytes),
                               .memory_share = Share(k.memory_share),
                               .l2_hit_share = Share(k.l2_hit_share),
                               .tensor_share = Share(k.tensor_share),
                               .issue_share = Share(k.issue_share)});
  }
  return profile;
}

}  // namespace warpsmith
