#include "evaluator/judgement/nearby_case.h"

#include <algorithm>
#include <bit>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "common/model/tensors/dtype.h"

namespace warpsmith {
namespace {

double VolumeOf(const Case& one, const PresenceDims& presence) {
  double volume = 1;
  for (const auto& [name, size] : one.dims)
    if (size > 0 || !presence.contains(name)) volume *= static_cast<double>(size);
  return volume;
}

// The small case to stay near to: the largest edge case, else the smallest of all.
const Case* SmallCase(std::span<const Case> cases, const PresenceDims& presence, Random& random) {
  const std::vector<size_t> edges = LargestCases(cases, CaseRole::kEdge, presence);
  if (!edges.empty()) return &cases[edges[edges.size() > 1 ? random.Below(edges.size()) : 0]];
  const Case* best = nullptr;
  for (const Case& one : cases)
    if (const double volume = VolumeOf(one, presence);
        volume > 0 && (best == nullptr || volume < VolumeOf(*best, presence)))
      best = &one;
  return best;
}

// The sizes of a dim in all cases, those of 0 left out.
std::vector<int64_t> SizesOf(std::span<const Case> cases, const std::string& name) {
  std::vector<int64_t> sizes;
  for (const Case& one : cases) {
    const auto found = one.dims.find(name);
    if (found != one.dims.end() && found->second > 0) sizes.push_back(found->second);
  }
  return sizes;
}

// Sizes near `from` that are not listed but could be.
std::vector<int64_t> FreeSizes(const std::vector<int64_t>& listed, int64_t from) {
  const auto [least, most] = std::ranges::minmax(listed);
  const bool powers = std::ranges::all_of(
      listed, [](int64_t size) { return std::has_single_bit(static_cast<uint64_t>(size)); });
  int64_t step = 0;
  for (const int64_t size : listed) step = std::gcd(step, size);
  std::vector<int64_t> sizes;
  const auto add = [&](int64_t size) {
    if (size >= least && size <= most && std::ranges::find(listed, size) == listed.end())
      sizes.push_back(size);
  };
  for (int64_t away = 1; away <= 3; ++away) {
    add(powers ? from << away : from + away * step);
    add(powers ? from >> away : from - away * step);
  }
  return sizes;
}

}  // namespace

PresenceDims PresenceDimsOf(const Task& task) {
  PresenceDims presence;
  for (const InputSpec& input : task.inputs)
    if (!input.present.empty()) presence.insert(input.present);
  return presence;
}

std::vector<size_t> LargestCases(std::span<const Case> cases, CaseRole role,
                                 const PresenceDims& presence) {
  std::map<PresenceDims, size_t> best;  // The key holds the presence dims that are 0.
  for (size_t i = 0; i < cases.size(); ++i) {
    const double volume = VolumeOf(cases[i], presence);
    if (cases[i].role != role || volume == 0) continue;
    PresenceDims omitted;
    for (const auto& [name, size] : cases[i].dims)
      if (size == 0) omitted.insert(name);
    size_t& largest = best.try_emplace(omitted, i).first->second;
    if (volume > VolumeOf(cases[largest], presence)) largest = i;
  }
  std::vector<size_t> largest;
  for (const auto& [omitted, index] : best) largest.push_back(index);
  return largest;
}

std::optional<Dims> NearbyDims(std::span<const Case> cases, Random& random,
                               const PresenceDims& presence) {
  const Case* base = SmallCase(cases, presence, random);
  if (base == nullptr) return std::nullopt;
  Dims dims = base->dims;
  std::vector<std::pair<std::vector<int64_t>, int64_t>> known;  // sizes of a dim, and its new one
  bool varied = false;
  for (auto& [name, size] : dims) {
    if (presence.contains(name)) continue;
    const std::vector<int64_t> listed = SizesOf(cases, name);
    const auto same =
        std::ranges::find_if(known, [&](const auto& other) { return other.first == listed; });
    if (same != known.end()) {
      size = same->second;
      continue;
    }
    const std::vector<int64_t> free = FreeSizes(listed, size);
    if (!free.empty()) {
      size = free[random.Below(free.size())];
      varied = true;
    }
    known.emplace_back(listed, size);
  }
  if (!varied) return std::nullopt;
  return dims;
}

uint64_t EvaluationSeed(uint64_t secret, uint64_t fresh) {
  const uint64_t place = fresh % kSecretCases;
  return (fresh & ~uint64_t{0xffff}) | ((secret >> (16 * place)) & 0xffff);
}

Task WithOtherScalars(const Task& task) {
  Task other = task;
  for (ScalarSpec& scalar : other.scalars)
    if (IsFloating(scalar.dtype) && scalar.expression.empty()) scalar.value *= 0.75;
  return other;
}

}  // namespace warpsmith
