// The constructor's sizes are halved until a case fits 16 MiB. Sizes that had to change shrink
// further to keep the reference fast, and stay multiples of 256 where they can. The other sizes
// keep the remainders of the problem's own. The verdict at these sizes replaces the first failure.
#include "evaluator/core/own_widths.h"

#include <algorithm>
#include <string>

#include "common/model/tasks/plan.h"
#include "common/suite/task_shapes.h"
#include "evaluator/judgement/accepted_sizes.h"
#include "evaluator/judgement/thin_cases.h"

namespace warpsmith {
namespace {

constexpr double kMaxWidthProduct = 512.0 * 512 * 512;
constexpr int64_t kMaxTensorElements = 2 << 20;
constexpr int64_t kLargestTile = 256;
constexpr int64_t kUsualRowTile = 128;
// The new case gets all input patterns and is timed. It grows beyond the first budget only to keep
// whole tiles.
constexpr CaseLoad kSecondTry{0x1p18, 0x1p24}, kLargestSecondTry{0x1p21, 0x1p26};

std::vector<Case> WithWidths(const std::vector<Case>& cases, const Dims& widths) {
  std::vector<Case> changed;
  for (Case listed : cases) {
    for (const auto& [name, size] : widths) listed.dims[name] = size;
    if (std::ranges::count(changed, listed) == 0) changed.push_back(listed);
  }
  return changed;
}

double ProductOf(const Dims& widths) {
  double product = 1;
  for (const auto& [name, size] : widths) product *= static_cast<double>(size);
  return product;
}

// The reference runs in fp64, so a tensor of a narrow type costs far more than its bytes suggest.
bool HasLargeTensor(const Task& task, const std::vector<Case>& cases) {
  for (const Case& listed : cases)
    for (const BufferSpec& buffer :
         TaskBuffers(task, listed.dims).value_or(std::vector<BufferSpec>()))
      if (ElementsOf(buffer) > kMaxTensorElements) return true;
  return false;
}

// Returns false, and changes nothing, if the largest width is odd or at most `floor`.
bool HalveWidest(Dims& widths, int64_t floor) {
  const int64_t widest = std::ranges::max_element(widths, {}, &Dims::value_type::second)->second;
  if (widest % 2 != 0 || widest <= floor) return false;
  const int64_t half = widest > kLargestTile && widest % kLargestTile == 0
                           ? widest / 2 / kLargestTile * kLargestTile
                           : HalfInWholeTiles(widest);
  for (auto& [name, size] : widths)
    if (size == widest) size = half;
  return true;
}

// Halves a width above `floor` for which `counts` holds, unless a host case has a larger size than
// the half. It returns false if there is none.
bool HalveCount(const Task& task, Dims& widths, bool (*counts)(const Task&, const std::string&),
                int64_t floor) {
  for (auto& width : widths) {
    const int64_t half = HalfInWholeTiles(width.second);
    const auto allows_half = [&](const Case& listed) {
      const auto chosen = listed.dims.find(width.first);
      return chosen != listed.dims.end() && chosen->second <= half;
    };
    if (width.second <= floor || width.second % 2 != 0 || !counts(task, width.first) ||
        !std::ranges::all_of(task.host_cases, allows_half))
      continue;
    width.second = half;
    return true;
  }
  return false;
}

// Returns the constructor's sizes, halved as far as the host device needs, or nothing.
std::optional<Dims> WidthsThatFit(const Task& task) {
  Dims widths = OwnSizesOf(task, ConstructorDims(task));
  if (widths.empty()) return widths;
  const uint64_t limit = std::max(kMaxResizedCaseBytes, LargestCaseBytes(task, task.host_cases));
  const Dims own = widths;
  while (LargestCaseBytes(task, WithWidths(task.host_cases, widths)) > limit)
    if (!HalveWidest(widths, kLargestTile) && !HalveCount(task, widths, CountsMatrices, 0) &&
        !HalveWidest(widths, 0))
      return std::nullopt;
  // Widths that have had to change may shrink further. Their product estimates the arithmetic.
  while (widths != own && (ProductOf(widths) > kMaxWidthProduct ||
                           HasLargeTensor(task, WithWidths(task.host_cases, widths))))
    if (!HalveWidest(widths, kLargestTile)) break;
  // The oracle runs the reference over 100 times per case, and one in Python often loops over rows.
  while (widths != own && task.python_reference)
    if (!HalveCount(task, widths, CountsRows, kUsualRowTile)) break;
  return widths;
}

bool HasWholeTiles(const Task& task, const Dims& dims) {
  return std::ranges::all_of(dims, [&](const auto& dim) {
    return (OwnSizes(task).at(dim.first) - dim.second) % kUsualRowTile == 0 ||
           CountsMatrices(task, dim.first);
  });
}

// Returns whether the oracle has chosen these dims to check an axis at its own size. It blames a
// solution there only after it has tried sizes like the problem's.
bool IsThinCase(const Task& task, const Dims& dims) {
  return std::ranges::any_of(dims, [&](const auto& dim) {
    return std::ranges::all_of(task.host_cases, [&](const Case& listed) {
      return listed.dims.at(dim.first) < dim.second;
    });
  });
}

}  // namespace

uint64_t LargestCaseBytes(const Task& task, const std::vector<Case>& cases) {
  uint64_t largest = 0;
  for (const Case& listed : cases) {
    uint64_t bytes = 0;
    for (const BufferSpec& buffer :
         TaskBuffers(task, listed.dims).value_or(std::vector<BufferSpec>()))
      bytes += BytesOf(buffer);
    largest = std::max(largest, bytes);
  }
  return largest;
}

std::optional<Case> CaseLikeOwnSizes(const Task& task, const Dims& failed) {
  if (!task.problem || task.cuda_cases.empty() || IsOwnCase(task, failed) ||
      IsThinCase(task, failed))
    return std::nullopt;
  Reduction reduction{WidthsThatFit(task).value_or(Dims()), kSecondTry, false};
  Dims dims = ReducedSizes(task, reduction);
  if (!HasWholeTiles(task, dims) && !task.python_reference) {
    reduction.budget = kLargestSecondTry;
    dims = ReducedSizes(task, reduction);
  }
  if (dims == failed) return std::nullopt;
  return Case{CaseRole::kTrain, std::move(dims)};
}

std::optional<Case> SmallerCaseLikeOwnSizes(const Task& task) {
  constexpr double kShare = 1.0 / 64;
  const Dims& larger = task.host_cases.front().dims;
  const CaseLoad load = LoadOf(task, larger);
  Dims widths = larger;
  std::erase_if(widths, [names = ConstructorDims(task)](const auto& dim) {
    return !names.contains(dim.first);
  });
  Dims dims = ReducedSizes(task, {widths, {load.elements * kShare, load.operations * kShare}});
  if (LoadOf(task, dims).elements >= load.elements) return std::nullopt;
  return Case{CaseRole::kTrain, std::move(dims)};
}

}  // namespace warpsmith
