#include "policy/search/core/task_search.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "common/model/outcome.h"

namespace warpsmith::search {
namespace {

// The limits bound the time of a proposal where most choices are refused or give known sources.
constexpr int kMaxNeighbors = 128;
constexpr int kMaxDraws = 256;
// The model fits the latest results only, because its cost is cubic in their number.
constexpr size_t kMaxSamples = 256;
// The climb keeps several bases, because noise makes their order uncertain.
constexpr size_t kBases = 3;
// After this many candidates, every few proposals leave the neighborhood of the best ones.
constexpr size_t kFirstJump = 16;
constexpr size_t kJumpPeriod = 6;
// A draw near the best candidate changes this many decisions on average.
constexpr double kChangesPerDraw = 2;

// Returns the changes that turn off every option, such as a rewrite or fast arithmetic.
Changes PlainChanges(const Decisions& decisions) {
  Changes changes;
  for (const fusion::Decision& decision : decisions)
    if (decision.values[decision.heuristic] == "yes") changes[decision.name] = "no";
  return changes;
}

}  // namespace

uint64_t SourceId(const std::string& source) { return std::hash<std::string>()(source); }

Result<TaskSearch> TaskSearch::Start(Space space, Strategy strategy, SharedEffects& shared) {
  fusion::Choices heuristic;
  RETURN_IF_ERROR(space(heuristic));
  return TaskSearch(std::move(space), strategy, shared, heuristic.decisions());
}

TaskSearch::TaskSearch(Space space, Strategy strategy, SharedEffects& shared, Decisions heuristic)
    : space_(std::move(space)),
      strategy_(strategy),
      shared_(&shared),
      number_(shared.AddTask(heuristic)),
      heuristic_(std::move(heuristic)) {}

std::optional<Proposal> TaskSearch::Try(fusion::Choices choices) {
  Result<std::string> source = space_(choices);
  return Record(choices, std::move(source));
}

std::optional<Proposal> TaskSearch::Record(const fusion::Choices& choices,
                                           Result<std::string> source) {
  explored_.Add(choices.decisions());
  tried_.insert(ChangesOf(choices.decisions()));
  if (!source || !attempts_.try_emplace(SourceId(*source), Attempt{choices.decisions()}).second)
    return std::nullopt;
  return Proposal{*std::move(source), PathOf(choices.decisions())};
}

std::vector<const Decisions*> TaskSearch::Bases(const EffectModel& model) const {
  std::multimap<double, const Decisions*, std::greater<>> ranked;
  for (const uint64_t source : observed_)
    if (const Attempt& attempt = attempts_.at(source); attempt.timing)
      ranked.emplace(model.Predict(FeaturesOf(attempt.decisions)).mean, &attempt.decisions);
  std::vector<const Decisions*> bases;
  for (const auto& [mean, decisions] : ranked)
    if (bases.size() < kBases) bases.push_back(decisions);
  if (bases.empty()) bases.push_back(&heuristic_);
  return bases;
}

std::optional<Proposal> TaskSearch::TryInOrder(Ranking ranked, const EffectModel& model) {
  for (int attempts = 0; attempts < kMaxNeighbors && !ranked.empty();) {
    const auto next = ranked.extract(ranked.begin());
    if (tried_.contains(next.mapped())) continue;
    ++attempts;
    fusion::Choices choices(next.mapped());
    Result<std::string> source = space_(choices);
    Changes taken = ChangesOf(choices.decisions());
    // A change can remove other decisions, and with them the gains that the bound counted.
    if (taken != next.mapped() && std::isfinite(next.key()) && !tried_.contains(taken)) {
      ranked.emplace(UpperBound(model.Predict(FeaturesOf(choices.decisions()))), std::move(taken));
      continue;
    }
    tried_.insert(next.mapped());
    if (auto proposal = Record(choices, std::move(source))) return proposal;
  }
  return std::nullopt;
}

std::optional<Proposal> TaskSearch::Draw(const Changes& near, double stay, Random& random) {
  Path path;
  return Try(fusion::Choices([&](const fusion::Decision& decision) {
    const std::vector<size_t> open = explored_.OpenValues(path, decision.values.size());
    const auto changed = near.find(decision.name);
    const auto kept = std::ranges::find_if(open, [&](size_t value) {
      return changed == near.end() ? value == decision.heuristic
                                   : decision.values[value] == changed->second;
    });
    const size_t value =
        kept != open.end() && random.Chance(stay) ? *kept : open[random.Below(open.size())];
    path.push_back(static_cast<int32_t>(value));
    return value;
  }));
}

std::optional<Proposal> TaskSearch::Propose(uint64_t seed) {
  if (explored_.exhausted()) return std::nullopt;
  Changes best;
  double stay = 0;
  if (strategy_ == Strategy::kClimb) {
    const EffectModel model(
        samples_, [&](const Feature& feature) { return shared_->PriorFor(number_, feature); });
    const std::vector<const Decisions*> bases = Bases(model);
    best = ChangesOf(*bases[0]);
    stay = 1 - kChangesPerDraw / (kChangesPerDraw + static_cast<double>(bases[0]->size()));
    Ranking ranked = RankNeighbors(bases, model);
    constexpr double kFirst = std::numeric_limits<double>::infinity();
    ranked.emplace(kFirst, Changes());
    const bool all_failed = !observed_.empty() && bases[0] == &heuristic_;
    if (all_failed) ranked.emplace(kFirst, PlainChanges(heuristic_));
    if (attempts_.size() > kFirstJump && attempts_.size() % kJumpPeriod == 0)
      stay = 0.5;
    else if (auto proposal = TryInOrder(std::move(ranked), model))
      return proposal;
  }
  Random random(seed);
  for (int draws = 0; draws < kMaxDraws && !explored_.exhausted(); ++draws)
    if (auto proposal = Draw(best, stay, random)) return proposal;
  return std::nullopt;
}

void TaskSearch::Restore(const Proposal& proposal) {
  const uint64_t source = SourceId(proposal.source);
  if (attempts_.contains(source)) return;
  const fusion::Choices along_path(
      [&path = proposal.path, next = size_t{0}](const fusion::Decision& decision) mutable {
        const size_t value = next < path.size() ? static_cast<size_t>(path[next++]) : SIZE_MAX;
        return value < decision.values.size() ? value : decision.heuristic;
      });
  if (fusion::Choices replay = along_path; space_(replay) == proposal.source)
    Try(along_path);
  else  // Another release or device gave the path another meaning, so its result is of no use.
    attempts_[source].observed = true;
}

void TaskSearch::Observe(uint64_t source, const Outcome& outcome) {
  const auto found = attempts_.find(source);
  if (found == attempts_.end() || found->second.observed || !IsRewarded(outcome)) return;
  Attempt& attempt = found->second;
  attempt.observed = true;
  attempt.timing = TimingOf(outcome);
  observed_.push_back(source);
  if (strategy_ != Strategy::kClimb) return;
  std::vector<Observation> latest;
  for (const uint64_t id : std::span(observed_).last(std::min(observed_.size(), kMaxSamples)))
    latest.push_back({FeaturesOf(attempts_.at(id).decisions), attempts_.at(id).timing});
  samples_ = Score(latest);
  shared_->Publish(number_, samples_);
}

}  // namespace warpsmith::search
