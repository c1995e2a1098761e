#include "common/model/outcomes/resized_cases.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/profile_text.h"

namespace warpsmith {

void MarkResized(const std::vector<Case>& listed, const std::vector<Case>& used, bool times_holdout,
                 Outcome& outcome) {
  auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || used == listed) return;
  ResizedCases resized = correct->resized.value_or(ResizedCases{.cases = used});
  // A policy may see this record, and must not learn the held-out sizes from it.
  std::erase_if(resized.cases, [](const Case& one) { return one.role == CaseRole::kHoldout; });
  std::set<std::pair<CaseRole, Dims>> due, timed;
  for (const Case& one : listed)
    if (one.role == CaseRole::kTrain || (one.role == CaseRole::kHoldout && times_holdout))
      due.emplace(one.role, one.dims);
  for (const Measurement& one : correct->measurements)
    timed.emplace(one.timed_case.role, one.timed_case.dims);
  if (!timed.empty() && timed != due) {
    resized.measurements = std::exchange(correct->measurements, {});
    resized.speedup = std::exchange(correct->speedup, 0);
  }
  correct->resized = std::move(resized);
}

const ResizedCases* ResizedTimings(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || !correct->resized || correct->resized->measurements.empty())
    return nullptr;
  return &*correct->resized;
}

std::string ResizedSizesText(const ResizedCases& resized) {
  std::vector<std::string> sizes;
  for (const Measurement& one : resized.measurements)
    if (one.baseline == "eager") sizes.push_back(SizesText(one.timed_case.dims));
  return fmt::format("{}", fmt::join(sizes, " and "));
}

std::string UnrankedClause(const ResizedCases& resized) {
  return ", which does not count because it was timed at other sizes than the task's: " +
         ResizedSizesText(resized);
}

std::string ResizedNote(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || !correct->resized) return "";
  std::vector<std::string> cases;
  for (const Case& one : correct->resized->cases)
    cases.push_back(fmt::format("{} {}", ToString(one.role), SizesText(one.dims)));
  return fmt::format("the solution refuses or fails some of the task's cases, so it ran on: {}",
                     fmt::join(cases, "; "));
}

Outcome WithTimingsAtAnySizes(Outcome outcome) {
  if (const ResizedCases* resized = ResizedTimings(outcome)) {
    auto& correct = std::get<Correct>(outcome);
    correct.measurements = resized->measurements;
    correct.speedup = resized->speedup;
  }
  return outcome;
}

}  // namespace warpsmith
