#include "coordinator/core/eligibility.h"

#include <algorithm>

namespace warpsmith {
namespace {

constexpr int kReportsAfterEnd = 6;  // repetitions

}  // namespace

bool Eligibility::TrainedToTheEnd(TimePoint now, const TrainingRun& run) const {
  if (!run.learns()) return true;
  if (run.validation.running() != nullptr) return false;
  const auto* talk = state_.learner.FindTalk(run.id());
  if (!run.ledger.drained() || talk == nullptr || !talk->trained) return false;
  // What is known to be consumed from a watermark only is reported soon; once the run has ended,
  // the learner forgets it. Reports that were lost with their process are not waited for for ever.
  return run.ledger.fateless() == 0 ||
         now - *talk->trained >= kReportsAfterEnd * state_.settings.repeat;
}

std::pair<size_t, size_t> Eligibility::Refusals(const TrainingRun& run) const {
  const PolicyVersion& required = run.line.required();
  const auto kind = KindFor(run);
  std::pair<size_t, size_t> able_and_refusing{0, 0};
  if (!kind) return able_and_refusing;
  for (const auto& [id, worker] : state_.workers.all()) {
    if (worker.leaving || !worker.Can(run.spec().policy) || !worker.Owns(run.Wish(*kind))) continue;
    ++able_and_refusing.first;
    if (worker.Refuses(run.id(), required)) ++able_and_refusing.second;
  }
  return able_and_refusing;
}

bool Eligibility::AllRefuse(const TrainingRun& run) const {
  const auto [able, refusing] = Refusals(run);
  return able > 0 && refusing == able;
}

std::optional<DeviceWish> Eligibility::WishOf(TimePoint now, const Worker& worker, const Job& job,
                                              DeviceKind kind) const {
  DeviceWish wish = job.queue->needs().Wish(kind);
  wish.other_than = job.evaluation()->body.avoid_device;
  if (worker.Has(wish)) return wish;
  // It has only the one that judged the candidate before: good enough where nobody has another.
  for (const auto& [id, other] : state_.workers.all())
    if (!other.leaving && !state_.workers.torpid(other, now) && !job.avoid.contains(id) &&
        other.Has(wish))
      return std::nullopt;
  wish.other_than.clear();
  return wish;
}

bool Eligibility::HasRoom(const Worker& worker, Credit credit) const {
  return state_.leases.Count(worker.id, credit) < worker.credits(credit);
}

bool Eligibility::HasUrgentRoom(const Worker& worker, const Job& job) const {
  return job.evaluation() && state_.shares.PriorityOf(state_.ClaimOf(job)) == Priority::kHigh &&
         HasRoom(worker, Credit::kUrgent);
}

bool Eligibility::HasSamplingRoom(const Worker& worker, const TrainingRun& run) const {
  return run.room() && HasRoom(worker, Credit::kSampling);
}

Credit Eligibility::CreditToAdopt(const Worker& worker, const Job& job) const {
  if (HasUrgentRoom(worker, job)) return Credit::kUrgent;
  // A restarted coordinator does not know the servers' room yet.
  const bool samples = job.episode() != nullptr &&
                       state_.runs.at(job.episode()->id.run).trained_model().has_value() &&
                       HasRoom(worker, Credit::kSampling);
  return samples ? Credit::kSampling : Credit::kCommon;
}

// Its own, or else the best one of the fleet that its tasks have train cases for.
std::optional<DeviceKind> Eligibility::KindFor(const TrainingRun& run) const {
  return run.device()
             ? run.device()
             : state_.workers.FirstKind(run.spec().policy, run.kinds(), run.spec().claim.needs);
}

// The best kind of this worker that can take the queue's jobs.
std::optional<DeviceKind> Eligibility::KindFor(const Needs& needs, const Worker& worker) {
  for (const DeviceKind kind : needs.kinds)
    if (worker.Has(needs.Wish(kind))) return kind;
  return std::nullopt;
}

bool Eligibility::FreshEnough(TimePoint now, const Worker& worker, const TrainingRun& run) const {
  const PolicyVersion& required = run.line.required();
  if (worker.Refuses(run.id(), required)) return false;
  if (const auto hold = worker.held.find(run.id());
      hold != worker.held.end() && now < hold->second.until)
    return false;
  // Until a learner has announced weights since a restore, the lost ones look newer.
  if (run.learns() && run.line.newest().incarnation < state_.lost.learner) return false;
  if (run.awaits_first_weights()) return false;
  if (!run.learns() || required == PolicyVersion{}) return true;
  const auto in_use = worker.in_use.find(run.id());
  if (in_use != worker.in_use.end() && in_use->second >= required) return true;
  // It learns which policy to load from the run's first job, so a worker that has none yet is given
  // one, to wait with; likewise one whose report was lost. The job names its min_version. Never
  // while nobody is there to pull the weights from: the wait would look like a failed attempt.
  const auto* talk = state_.learner.FindTalk(run.id());
  if (!state_.learner.alive(now) || talk == nullptr || !talk->weights ||
      talk->weights->version < required)
    return false;
  const auto announced = worker.announced.find(run.id());
  const bool knows_policy = in_use != worker.in_use.end();
  if (knows_policy && (announced == worker.announced.end() ||
                       now - announced->second < state_.settings.weights_grace))
    return false;
  const auto held = state_.leases.Of(worker.id);
  return std::none_of(held.begin(), held.end(), [&](JobId id) {
    const EpisodePlan* episode = state_.jobs.Find(id)->episode();
    return episode != nullptr && episode->id.run == run.id();
  });
}

bool Eligibility::MayTry(TimePoint now, const Worker& worker, const Job& job,
                         DeviceKind kind) const {
  if (job.suspect() && HoldsSuspect(worker)) return false;
  if (!job.avoid.contains(worker.id)) return true;
  // Better elsewhere; here again only when there is no elsewhere.
  const TrainingRun* run = job.episode() ? &state_.runs.at(job.episode()->id.run) : nullptr;
  const DeviceWish wish = run ? run->Wish(kind, job.model) : job.queue->needs().Wish(kind);
  return std::none_of(
      state_.workers.all().begin(), state_.workers.all().end(), [&](const auto& entry) {
        const auto& [id, other] = entry;
        const bool able = run == nullptr || (other.Can(run->spec().policy) &&
                                             !other.Refuses(run->id(), run->line.required()));
        return able && !job.avoid.contains(id) && !other.leaving &&
               !state_.workers.torpid(other, now) && other.Has(wish);
      });
}

bool Eligibility::HoldsSuspect(const Worker& worker) const {
  // One that has brought something since ends nobody.
  return std::ranges::any_of(state_.leases.Of(worker.id), [&](JobId id) {
    const Job& job = *state_.jobs.Find(id);
    return job.suspect() && !job.progressed;
  });
}

}  // namespace warpsmith
