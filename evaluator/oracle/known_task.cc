#include "evaluator/oracle/known_task.h"

#include <algorithm>
#include <numeric>

#include "common/base/random.h"
#include "common/runtime/sha256.h"
#include "common/wire/meaning.h"
#include "evaluator/judgement/nearby_case.h"
#include "evaluator/oracle/lint.h"

namespace warpsmith {
namespace {

constexpr auto kRetrySkippedAfter = std::chrono::minutes(10);

std::string PatternCheckName(int pattern) {
  return std::string("inputs ") + ToString(static_cast<Arrangement>(pattern));
}

PreparedPart PartOfBounds(std::optional<CaseBounds> bounds) {
  if (!bounds) return std::nullopt;
  return PatternCheck{.bounds = std::move(*bounds)};
}

}  // namespace

KnownTask::KnownTask(const Task& task, Reference reference, OracleDevice& device,
                     PreparationCache& cache)
    : task_(task),
      digest_(Sha256Hex(MeaningText(task))),
      reference_(std::move(reference)),
      device_(&device),
      cache_(&cache) {}

Result<std::unique_ptr<KnownTask>> KnownTask::Make(const Task& task, OracleDevice& device,
                                                   PreparationCache& cache) {
  ASSIGN_OR_RETURN(Reference reference,
                   Reference::Compile(task, device.facts().kind, device.facts().index));
  std::unique_ptr<KnownTask> known(new KnownTask(task, std::move(reference), device, cache));
  const auto keep = [&](size_t index, const CaseBounds& bounds) {
    known->linted_bounds_.emplace(index, bounds);
  };
  RETURN_IF_ERROR(known->PrepareCheck("a trivial task", {}, [&] {
    return LintTask(task, known->reference_, device, keep).map([] { return PreparedPart(); });
  }));
  return known;
}

bool KnownTask::ShouldPrepareAgain() const {
  return !skipped_.empty() && std::chrono::steady_clock::now() - made_ > kRetrySkippedAfter;
}

std::string KnownTask::PartName(const std::string& part, const Dims& dims) const {
  return digest_ + "\n" + CaseLabel({.dims = dims}) + "\n" + part;
}

Result<PreparedPart> KnownTask::PrepareCheck(const std::string& check, const Dims& dims,
                                             const PreparationCache::Measure& measure) {
  Result<PreparedPart> part = cache_->Get(PartName(check, dims), measure);
  if (part || part.error().code != ErrorCode::kExhausted) return part;
  skipped_.insert(check);
  return PreparedPart();
}

Result<const CaseBounds*> KnownTask::Bounds(size_t case_index) {
  if (const auto known = bounds_.find(case_index); known != bounds_.end()) return &known->second;
  const Dims& dims = CasesOf(task_, device_->facts().kind)[case_index].dims;
  ASSIGN_OR_RETURN(
      PreparedPart part, cache_->Get(PartName("bounds", dims), [&]() -> Result<PreparedPart> {
        if (auto linted = linted_bounds_.extract(case_index))
          return PartOfBounds(std::move(linted.mapped()));
        return MeasureBounds(task_, case_index, reference_, *device_).map(PartOfBounds);
      }));
  if (!part) return Fail(ErrorCode::kInternal, "the stored bounds of a case are empty");
  return &bounds_.emplace(case_index, std::move(part->bounds)).first->second;
}

Result<const CaseBounds*> KnownTask::BoundsAt(const Dims& dims) {
  auto known = bounds_at_.find(dims);
  if (known == bounds_at_.end()) {
    ASSIGN_OR_RETURN(PreparedPart part, cache_->Get(PartName("thin bounds", dims), [&] {
      return MeasureThinBounds(task_, dims, reference_, *device_).map(PartOfBounds);
    }));
    known = bounds_at_.emplace(dims, std::move(part)).first;
  }
  return known->second ? &known->second->bounds : nullptr;
}

Result<std::span<const PatternCheck>> KnownTask::Patterns(size_t case_index) {
  ASSIGN_OR_RETURN(const CaseBounds* drawn, Bounds(case_index));
  std::vector<int> all(kArrangements);
  std::iota(all.begin(), all.end(), 0);
  return PatternsAt(CasesOf(task_, device_->facts().kind)[case_index].dims, *drawn, std::move(all));
}

Result<std::span<const PatternCheck>> KnownTask::PatternsAt(const Dims& dims,
                                                            const CaseBounds& drawn,
                                                            std::vector<int> wanted) {
  if (const auto known = patterns_.find(dims); known != patterns_.end()) return known->second;
  std::vector<int> pending = std::move(wanted);
  std::erase_if(pending, [&](int one) {
    return !HasPattern(task_, reference_, dims, static_cast<Arrangement>(one), device_->facts());
  });
  std::vector<PatternCheck> checks;
  while (!pending.empty()) {
    // Oracles that prepare a task at the same time thus divide its patterns among themselves.
    auto next = std::ranges::find_if(
        pending, [&](int one) { return !cache_->IsBusy(PartName(PatternCheckName(one), dims)); });
    if (next == pending.end()) next = pending.begin();
    ASSIGN_OR_RETURN(PreparedPart part, PrepareCheck(PatternCheckName(*next), dims, [&] {
                       return MeasurePattern(task_, dims, static_cast<Arrangement>(*next), drawn,
                                             reference_, *device_);
                     }));
    if (part) checks.push_back(std::move(*part));
    pending.erase(next);
  }
  std::ranges::sort(checks, {}, [](const PatternCheck& check) { return check.pattern.how; });
  return patterns_.emplace(dims, std::move(checks)).first->second;
}

Result<const UnlistedCase*> KnownTask::Unlisted(uint16_t which, bool other_scalars) {
  constexpr size_t kKept = 16;  // Replays name other cases than the few that are drawn.
  constexpr int kTries = 3;     // A reference need not take any dims but the listed ones.
  const auto known = unlisted_.find({which, other_scalars});
  if (known != unlisted_.end()) return known->second.get();
  if (unlisted_.size() >= kKept) unlisted_.clear();
  const DeviceFacts& facts = device_->facts();
  std::unique_ptr<UnlistedCase> unlisted;
  Random random(which);
  for (int i = 0; i < kTries && !unlisted; ++i) {
    const auto dims = NearbyDims(CasesOf(task_, facts.kind), random, PresenceDimsOf(task_));
    if (!dims) break;
    Task other = other_scalars ? WithOtherScalars(task_) : task_;
    auto reference = Reference::Compile(other, facts.kind, facts.index);
    if (!reference) continue;
    const char* check = other_scalars ? "hidden shapes and scalars" : "hidden shapes";
    ASSIGN_OR_RETURN(
        PreparedPart part, PrepareCheck(check, *dims, [&] {
          return MeasureUnlistedBounds(other, *dims, *reference, *device_).map(PartOfBounds);
        }));
    if (!part) continue;
    unlisted = std::make_unique<UnlistedCase>(UnlistedCase{std::move(other),
                                                           std::move(*reference),
                                                           {CaseRole::kEdge, *dims},
                                                           std::move(part->bounds)});
  }
  return (unlisted_[{which, other_scalars}] = std::move(unlisted)).get();
}

}  // namespace warpsmith
