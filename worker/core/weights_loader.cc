#include "worker/core/weights_loader.h"

#include <optional>
#include <string>
#include <utility>

namespace warpsmith {

void WeightsLoader::On(const WeightsAnnouncement& announcement) {
  bool in_use_already = state_.weights.Announce(announcement);
  if (state_.weights.Refuses(announcement.run, announcement.version)) {
    return SendRefused(announcement.run);  // what was said before may be lost
  }
  if (!in_use_already) return;
  for (const WeightsInUse& in_use : state_.weights.InUse()) {
    if (in_use.run == announcement.run) outbox_.Send(in_use);
  }
}

void WeightsLoader::On(const WeightsComing&) {
  for (const JobId id : state_.under_way) {
    const EpisodeWork* work = state_.jobs.at(id).episode();
    if (work && state_.weights.WaitsForPull(work->job.id.run, work->job.min_version))
      state_.Find(id)->moved = true;
  }
}

void WeightsLoader::On(const WeightsPulled& event) {
  if (state_.weights.Pulled(event.run, event.version, event.path)) {
    outbox_.Send(WeightsInUse{event.run, event.version});
  }
}

void WeightsLoader::On(const WeightsPullFailed& event) {
  outbox_.LogWeights("weights_pull_failed", event.run, event.version, event.why);
  state_.weights.PullFailed(state_.now, event.run);
}

void WeightsLoader::On(const WeightsLoaded& reply) {
  const auto asked = state_.desk.TakeLoad(reply.id);
  if (!asked) return;
  const LoadWeights& load = *asked;
  if (!reply.problem.empty()) {
    outbox_.LogWeights("weights_not_loaded", load.run, load.version, reply.problem);
    if (state_.weights.LoadFailed(state_.now, load, reply.problem)) Refuse(load);
    return;
  }
  state_.weights.Loaded(load.run, load.version);
  outbox_.LogWeights("weights_in_use", load.run, load.version);
  outbox_.Send(WeightsInUse{load.run, state_.weights.loaded(load.run)});
}

void WeightsLoader::Refuse(const LoadWeights& load) {
  outbox_.LogWeights("weights_refused", load.run, load.version);
  SendRefused(load.run);
  state_.TouchAll();  // some may be hopeless now
}

void WeightsLoader::PollLoad() {
  if (state_.desk.loading()) return;
  std::optional<LoadWeights> load = state_.weights.NextLoad();
  if (!load) return;
  load->id = ++state_.last_id;
  state_.desk.LoadAsked(state_.now, *load);
  outbox_.Ask(*std::move(load));
}

void WeightsLoader::PollPulls() {
  while (std::optional<WeightsAnnouncement> next = state_.weights.NextPull(state_.now)) {
    std::string spare = state_.weights.TakeSpare(next->run, state_.desk.loading());
    outbox_.Add(PullWeights{*std::move(next), std::move(spare)});
  }
}

void WeightsLoader::SendRefused(RunId run) {
  for (WeightsRefused& refused : state_.weights.Refused()) {
    if (refused.run == run) outbox_.Send(std::move(refused));
  }
}

}  // namespace warpsmith
