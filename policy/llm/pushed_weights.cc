#include "policy/llm/pushed_weights.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

// This outlasts the coordinator's pause between the retries of a held run.
constexpr int kRepetitionsAlive = 4;

bool HasFailed(const std::optional<Status>& pushed) { return pushed && !*pushed; }

bool IsUnreachable(const std::optional<Status>& pushed) {
  return HasFailed(pushed) && pushed->error().code != ErrorCode::kInvalidInput;
}

}  // namespace

PushedWeights::PushedWeights(Push push, std::function<void()> changed, Duration repeat)
    : push_(std::move(push)), changed_(std::move(changed)), repeat_(repeat) {}

void PushedWeights::SetReplicas(std::span<const size_t> replicas) {
  const std::lock_guard lock(mutex_);
  for (const size_t replica : replicas)
    if (replicas_.try_emplace(replica).second)
      threads_.emplace_back([this, replica](const std::stop_token& stop) { Run(replica, stop); });
  for (auto& [replica, state] : replicas_) {
    const bool is_used = std::ranges::count(replicas, replica) > 0;
    if (is_used == state.is_used) continue;
    state = {.is_used = is_used};
    UpdatePins(replica, nullptr);
    wake_.notify_all();
  }
}

void PushedWeights::Follow(const WeightsAnnouncement& weights) {
  const std::lock_guard lock(mutex_);
  weights_ = weights;
  const auto served = std::make_shared<ServedWeights>(weights.version);
  pin_ = served;
  std::erase_if(pins_, [](const auto& pin) { return pin.second.expired(); });
  pins_.emplace(weights.version.step, served);
  for (auto& [index, replica] : replicas_)
    if (replica.loaded && !IsWithinStaleness(replica.loaded->weights.version))
      replica.loaded.reset();
  PushAgain(true);
}

void PushedWeights::KeepAlive() {
  const std::lock_guard lock(mutex_);
  const TimePoint now = SystemClock().Now();
  // The lease may have expired meanwhile, so earlier results no longer count.
  if (std::exchange(alive_until_, now + kRepetitionsAlive * repeat_) > now) return;
  PushAgain(false);
  ForgetLoaded();
}

void PushedWeights::Recheck() {
  const std::lock_guard lock(mutex_);
  PushAgain(true);
  ForgetLoaded();
}

void PushedWeights::ForgetLoaded() {
  forgotten_round_ = round_;
  for (auto& [replica, state] : replicas_) {
    state.loaded.reset();
    UpdatePins(replica, nullptr);
  }
}

// A replica keeps a pinned adapter, but may have skipped it. A reply from full weights names them,
// so newer ones serve too.
void PushedWeights::UpdatePins(size_t replica, const WeightsAnnouncement* loaded) {
  for (const auto& [step, weak] : pins_) {
    const std::shared_ptr<ServedWeights> served = weak.lock();
    if (!served) continue;
    if (loaded == nullptr)
      served->Remove(replica);
    else if (served->version() == loaded->version ||
             (loaded->kind != WeightsKind::kAdapter && served->version() < loaded->version))
      served->Add(SystemClock().Now(), replica);
  }
}

bool PushedWeights::IsWithinStaleness(const PolicyVersion& version) const {
  return version.incarnation == weights_->version.incarnation &&
         version.step + weights_->staleness >= weights_->version.step;
}

void PushedWeights::PushAgain(bool keep_unreachable) {
  ++round_;
  for (auto& [index, replica] : replicas_) {
    // Otherwise each version would make requests wait for a dead host's connection timeout.
    if (!keep_unreachable || !IsUnreachable(replica.pushed)) replica.pushed.reset();
    replica.due = {};
  }
  wake_.notify_all();
}

std::vector<uint64_t> PushedWeights::PinnedSteps() const {
  std::vector<uint64_t> steps;
  for (const auto& [step, pin] : pins_)
    if (!pin.expired()) steps.push_back(step);
  return steps;
}

std::optional<PushedWeights::Route> PushedWeights::RouteFor(
    std::span<const size_t> preferred, std::optional<PolicyVersion> oldest) const {
  const std::lock_guard lock(mutex_);
  if (!weights_) return std::nullopt;
  Route route{.weights = *weights_, .pin = pin_};
  bool is_found = false, is_awaited = false;
  std::string refusal, unreachable;
  for (const size_t index : preferred) {
    const auto known = replicas_.find(index);
    if (known == replicas_.end() || !known->second.is_used) continue;
    const auto& [pushed, due, loaded, is_used] = known->second;
    if (HasFailed(pushed))
      (IsUnreachable(pushed) ? unreachable : refusal) = pushed->error().message;
    is_awaited = is_awaited || !pushed;
    if (is_found) continue;
    if (!pushed && oldest && loaded && loaded->weights.version >= *oldest) {
      route.weights = loaded->weights;
      route.pin = loaded->pin;
      is_found = true;
    }
    is_found = is_found || (pushed && *pushed);
  }
  if (is_found) route.replicas = route.pin->Among(preferred);
  if (!is_found && !is_awaited) route.problem = refusal.empty() ? unreachable : refusal;
  return route;
}

void PushedWeights::Run(size_t replica, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  ReplicaState& state = replicas_.at(replica);
  while (!stop.stop_requested()) {
    const uint64_t round = round_;
    const auto new_round = [&] { return round_ != round; };
    const TimePoint now = SystemClock().Now();
    if (!state.is_used) {
      wake_.wait(lock, stop, [&] { return state.is_used; });
      continue;
    }
    if (!weights_ || now >= alive_until_) {
      wake_.wait(lock, stop, new_round);
      continue;
    }
    if (now < state.due) {
      wake_.wait_for(lock, stop, state.due - now, [&] { return state.due == TimePoint(); });
      continue;
    }
    Loaded pushing{*weights_, pin_};
    const std::vector<uint64_t> steps_in_use = PinnedSteps();
    lock.unlock();
    Status pushed = push_(replica, pushing.weights, steps_in_use, stop);
    lock.lock();
    state.loaded.reset();
    if (!pushed || round >= forgotten_round_)
      UpdatePins(replica, pushed ? &pushing.weights : nullptr);
    if (pushed && round >= forgotten_round_ && IsWithinStaleness(pushing.weights.version))
      state.loaded = std::move(pushing);
    if (!new_round()) {
      state.pushed = std::move(pushed);
      state.due = SystemClock().Now() + repeat_;
    } else if (!state.loaded) {
      continue;
    }
    lock.unlock();
    changed_();
    lock.lock();
  }
}

}  // namespace warpsmith
