#include "coordinator/core/finalists.h"

#include <algorithm>
#include <utility>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

constexpr size_t kMostTries = 3;  // candidates of a task that may fail their confirmation

// By what it wrote: trouble of a machine says nothing about it.
bool HasFailed(const Finalist& finalist) {
  return finalist.confirmation && IsRewarded(finalist.confirmation->outcome) &&
         !IsCorrect(finalist.confirmation->outcome);
}

}  // namespace

BestOfTask::BestOfTask(std::vector<Finalist> finalists, BestRow& row)
    : finalists_(std::move(finalists)),
      failed_(static_cast<size_t>(std::count_if(finalists_.begin(), finalists_.end(), HasFailed))),
      row_(row) {}

bool BestOfTask::Offer(std::string candidate, Evaluation evaluation, uint64_t number) {
  // A policy may have written the same text many times.
  const auto known = std::find_if(finalists_.begin(), finalists_.end(),
                                  [&](const Finalist& one) { return one.candidate == candidate; });
  if (known == finalists_.end() && failed_ >= kMostTries) return true;
  const bool failed = known != finalists_.end() && HasFailed(*known);
  if (failed && row_.candidate == candidate) return false;
  row_.candidate = std::move(candidate);
  row_.evaluation = std::move(evaluation);
  row_.number = number;
  row_.confirmation = known == finalists_.end() ? std::nullopt : known->confirmation;
  return !failed;
}

}  // namespace warpsmith
