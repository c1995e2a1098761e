#include "evaluator/judgement/nearby_case.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "common/model/tensors/dtype.h"

namespace warpsmith {
namespace {

// A secret case may have this product of its dims, or this share of the largest listed case's.
constexpr double kSmallVolume = 0x1p18, kShareOfLargest = 1024;

double VolumeOf(const Case& one, const PresenceDims& presence) {
  double volume = 1;
  for (const auto& [name, size] : one.dims)
    if (size > 0 || !presence.contains(name)) volume *= static_cast<double>(size);
  return volume;
}

// Returns the case whose optional inputs a secret case has: the largest edge case, or else the
// smallest of all.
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

// Draws a size that is not listed but could be, log-uniformly up to `most`. It prefers a remainder
// of the usual vector width that no listed size has, because each remainder takes its own path.
std::optional<int64_t> DrawFreeSize(const std::vector<int64_t>& listed, double most,
                                    Random& random) {
  constexpr int kDraws = 32;
  constexpr int64_t kVectorWidth = 4;
  const auto [shortest, longest] = std::ranges::minmax(listed);
  const auto least = static_cast<double>(shortest);
  most = std::min(most, static_cast<double>(longest));
  const bool powers = std::ranges::all_of(
      listed, [](int64_t size) { return std::has_single_bit(static_cast<uint64_t>(size)); });
  int64_t step = 0;
  for (const int64_t size : listed) step = std::gcd(step, size);
  std::optional<int64_t> found;
  for (int draw = 0; draw < kDraws && least < most; ++draw) {
    const double drawn = least * std::pow(most / least, random.Uniform());
    const int64_t size = powers ? int64_t{1} << std::lround(std::log2(drawn))
                                : std::llround(drawn / static_cast<double>(step)) * step;
    if (size > longest || std::ranges::count(listed, size) > 0) continue;
    const auto leaves_the_same = [&](int64_t other) { return (other - size) % kVectorWidth == 0; };
    if (std::ranges::none_of(listed, leaves_the_same)) return size;
    found = found.value_or(size);
  }
  return found;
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
  double largest = 0;
  for (const Case& one : cases) largest = std::max(largest, VolumeOf(one, presence));
  Case drawn = *base;
  const double budget =
      std::max({kSmallVolume, largest / kShareOfLargest, 2 * VolumeOf(drawn, presence)});
  // Dims with the same sizes in every case stay equal.
  std::map<std::vector<int64_t>, std::vector<std::string>> by_sizes;
  for (const auto& [name, size] : drawn.dims)
    if (!presence.contains(name)) by_sizes[SizesOf(cases, name)].push_back(name);
  std::vector<std::pair<std::vector<int64_t>, std::vector<std::string>>> groups(by_sizes.begin(),
                                                                                by_sizes.end());
  // The first group to be drawn may use all the room, so it can reach the end of its range.
  for (size_t i = groups.size(); i > 1; --i) std::swap(groups[i - 1], groups[random.Below(i)]);
  for (const auto& [listed, names] : groups)
    for (const std::string& name : names) drawn.dims[name] = std::ranges::min(listed);
  bool varied = false;
  for (const auto& [listed, names] : groups) {
    const double growth =
        std::pow(budget / VolumeOf(drawn, presence), 1 / static_cast<double>(names.size()));
    const auto size =
        DrawFreeSize(listed, growth * static_cast<double>(std::ranges::min(listed)), random);
    varied = varied || size.has_value();
    for (const std::string& name : names) drawn.dims[name] = size.value_or(drawn.dims[name]);
  }
  if (!varied) return std::nullopt;
  return drawn.dims;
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
