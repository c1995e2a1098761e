#include "policy/search/core/task_search.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/model/outcomes/outcome.h"

namespace warpsmith::search {
namespace {

// The limits bound the time of a proposal where most choices are refused or give known sources.
constexpr int kMaxNeighbors = 128;
constexpr int kMaxDraws = 256;
// The model fits the latest results only, because its cost is cubic in their number.
constexpr size_t kMaxSamples = 256;
// The climb keeps several bases, because noise makes their order uncertain.
constexpr size_t kBases = 3;
// Up to this total, it adds candidates that offer a decision which all better ones lack.
constexpr size_t kMaxBases = 10;
// After this many candidates, every second proposal explores. Half of these jump out of the
// neighborhood of the best ones, and the others take a neighbor by a higher confidence bound.
constexpr size_t kFirstExploration = 16;
constexpr double kOptimism = 1;
constexpr double kExploringOptimism = 2.5;
// A jump takes the most promising of these draws, because most draws repeat a known mistake.
constexpr int kDrawsPerJump = 24;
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

TaskSearch::Written TaskSearch::Write(fusion::Choices choices) const {
  Result<std::string> source = space_(choices);
  return {choices.decisions(), std::move(source)};
}

std::optional<Proposal> TaskSearch::Record(Written written) {
  auto& [decisions, source] = written;
  explored_.Add(decisions);
  tried_.insert(ChangesOf(decisions));
  if (!source || !attempts_.try_emplace(SourceId(*source), Attempt{decisions}).second)
    return std::nullopt;
  Proposal proposal{*std::move(source), PathOf(decisions)};
  for (const fusion::Decision& decision : decisions)
    proposal.schedule.push_back(decision.name + "=" + decision.values[decision.taken]);
  return proposal;
}

std::vector<const Decisions*> TaskSearch::Bases(const EffectModel& model) const {
  std::multimap<double, const Decisions*, std::greater<>> ranked;
  for (const uint64_t source : observed_)
    if (const Attempt& attempt = attempts_.at(source); attempt.timing)
      ranked.emplace(model.Predict(FeaturesOf(attempt.decisions)).mean, &attempt.decisions);
  std::vector<const Decisions*> bases;
  std::set<std::string_view> offered;
  for (const auto& [mean, decisions] : ranked) {
    const size_t known = offered.size();
    for (const fusion::Decision& decision : *decisions) offered.insert(decision.name);
    // A method that lost with its default schedule may win with another one.
    if (bases.size() < (offered.size() > known ? kMaxBases : kBases)) bases.push_back(decisions);
  }
  if (bases.empty()) bases.push_back(&heuristic_);
  return bases;
}

std::optional<Proposal> TaskSearch::TryInOrder(Ranking ranked, const EffectModel& model,
                                               double optimism) {
  for (int attempts = 0; attempts < kMaxNeighbors && !ranked.empty();) {
    const auto next = ranked.extract(ranked.begin());
    if (tried_.contains(next.mapped())) continue;
    ++attempts;
    Written written = Write(fusion::Choices(next.mapped()));
    Changes taken = ChangesOf(written.decisions);
    // A change can remove other decisions, and with them the gains that the bound counted.
    if (taken != next.mapped() && !tried_.contains(taken)) {
      ranked.emplace(UpperBound(model.Predict(FeaturesOf(written.decisions)), optimism),
                     std::move(taken));
      continue;
    }
    tried_.insert(next.mapped());
    if (auto proposal = Record(std::move(written))) return proposal;
  }
  return std::nullopt;
}

TaskSearch::Written TaskSearch::Draw(const Changes& near, double stay, Random& random) const {
  Path path;
  return Write(fusion::Choices([&](const fusion::Decision& decision) {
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

std::optional<Proposal> TaskSearch::DrawNew(const Changes& near, double stay, Random& random) {
  for (int draws = 0; draws < kMaxDraws && !explored_.exhausted(); ++draws)
    if (auto proposal = Record(Draw(near, stay, random))) return proposal;
  return std::nullopt;
}

Ranking TaskSearch::RankJumps(const Changes& near, const EffectModel& model, Random& random) const {
  Ranking ranked;
  for (int draws = 0; draws < kDrawsPerJump && !explored_.exhausted(); ++draws) {
    const Decisions decisions = Draw(near, 0.5, random).decisions;
    ranked.emplace(UpperBound(model.Predict(FeaturesOf(decisions)), kOptimism),
                   ChangesOf(decisions));
  }
  return ranked;
}

std::optional<Proposal> TaskSearch::Climb(Random& random) {
  const EffectModel model(
      samples_, [&](const Feature& feature) { return shared_->PriorFor(number_, feature); });
  const std::vector<const Decisions*> bases = Bases(model);
  std::vector<Changes> first = {{}};
  if (!observed_.empty() && bases[0] == &heuristic_) first.push_back(PlainChanges(heuristic_));
  for (const Changes& changes : first)
    if (tried_.insert(changes).second)
      if (auto proposal = Record(Write(fusion::Choices(changes)))) return proposal;
  const Changes best = ChangesOf(*bases[0]);
  const bool explore = attempts_.size() >= kFirstExploration && attempts_.size() % 2 == 0;
  const bool jump = explore && attempts_.size() % 4 != 0;
  const double optimism = explore && !jump ? kExploringOptimism : kOptimism;
  Ranking ranked = jump ? RankJumps(best, model, random) : RankNeighbors(bases, model, optimism);
  if (auto proposal = TryInOrder(std::move(ranked), model, optimism)) return proposal;
  const auto count = static_cast<double>(bases[0]->size());
  return DrawNew(best, count / (kChangesPerDraw + count), random);
}

std::optional<Proposal> TaskSearch::Propose(uint64_t seed) {
  if (explored_.exhausted()) return std::nullopt;
  Random random(seed);
  return strategy_ == Strategy::kClimb ? Climb(random) : DrawNew({}, 0, random);
}

void TaskSearch::Restore(const Proposal& proposal) {
  const uint64_t source = SourceId(proposal.source);
  if (attempts_.contains(source)) return;
  const fusion::Choices along_path(
      [&path = proposal.path, next = size_t{0}](const fusion::Decision& decision) mutable {
        const size_t value = next < path.size() ? static_cast<size_t>(path[next++]) : SIZE_MAX;
        return value < decision.values.size() ? value : decision.heuristic;
      });
  if (Written replayed = Write(along_path); replayed.source == proposal.source)
    Record(std::move(replayed));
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
