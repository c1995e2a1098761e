#include "gateway/core/evaluation_lists.h"

#include <algorithm>

#include "common/base/parse.h"
#include "common/base/text.h"

namespace warpsmith {
namespace {

constexpr size_t kFew = 64;
constexpr size_t kLongestList = 32;

uint64_t ListsOf(uint64_t candidates, uint64_t size) { return (candidates + size - 1) / size; }

}  // namespace

size_t ListSize(size_t candidates) {
  return std::clamp<size_t>(ListsOf(candidates, kFew), 1, kLongestList);
}

std::string EvaluationLists::Name() const {
  std::string name = std::to_string(candidates) + "-" + std::to_string(size);
  for (size_t i = 0; i < jobs.size();) {
    size_t run = 1;
    while (i + run < jobs.size() && jobs[i + run].value() == jobs[i].value() + run) ++run;
    name += "-" + std::to_string(jobs[i].value());
    if (run > 1) name += "x" + std::to_string(run);
    i += run;
  }
  return name;
}

std::optional<EvaluationLists> EvaluationLists::FromName(std::string_view name) {
  EvaluationLists lists;
  std::string_view rest = name;
  const auto candidates = ParseWhole<uint64_t>(TakeLine(rest, '-'));
  const auto size = ParseWhole<uint64_t>(TakeLine(rest, '-'));
  if (!candidates || !size || *candidates == 0 || *candidates > kMostCandidates || *size == 0 ||
      *size > kLongestList)
    return std::nullopt;
  lists.candidates = *candidates;
  lists.size = *size;
  const uint64_t wanted = ListsOf(*candidates, *size);
  while (!rest.empty()) {
    std::string_view run = TakeLine(rest, '-');
    const auto first = ParseWhole<uint64_t>(TakeLine(run, 'x'));
    const auto count = run.empty() ? uint64_t{1} : ParseWhole<uint64_t>(run);
    if (!first || !count || *count > wanted - lists.jobs.size() || *first + *count < *first)
      return std::nullopt;
    for (uint64_t i = 0; i < *count; ++i) lists.jobs.emplace_back(*first + i);
  }
  if (lists.jobs.size() != wanted || lists.Name() != name) return std::nullopt;
  return lists;
}

}  // namespace warpsmith
