#include "policy/llm/pushed_weights.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

// This outlasts the coordinator's pause between the retries of a held run.
constexpr int kRepetitionsAlive = 4;

bool IsUnreachable(const std::optional<Status>& pushed) {
  return pushed && !*pushed && pushed->error().code != ErrorCode::kInvalidInput;
}

}  // namespace

PushedWeights::PushedWeights(size_t replicas, Push push, std::function<void()> changed,
                             Duration repeat)
    : push_(std::move(push)), changed_(std::move(changed)), repeat_(repeat), replicas_(replicas) {
  for (size_t replica = 0; replica < replicas; ++replica)
    threads_.emplace_back([this, replica](const std::stop_token& stop) { Run(replica, stop); });
}

void PushedWeights::Follow(const WeightsAnnouncement& weights) {
  const std::lock_guard lock(mutex_);
  weights_ = weights;
  pin_ = std::make_shared<const PolicyVersion>(weights.version);
  std::erase_if(pins_, [](const auto& pin) { return pin.second.expired(); });
  pins_.emplace(weights.version.step, pin_);
  for (ReplicaState& replica : replicas_)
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
  for (ReplicaState& replica : replicas_) replica.loaded.reset();
}

bool PushedWeights::IsWithinStaleness(const PolicyVersion& version) const {
  return version.incarnation == weights_->version.incarnation &&
         version.step + weights_->staleness >= weights_->version.step;
}

void PushedWeights::PushAgain(bool keep_unreachable) {
  ++round_;
  for (ReplicaState& replica : replicas_) {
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
  std::optional<size_t> awaited;
  std::string unreachable;
  for (const size_t index : preferred) {
    const std::optional<Status>& pushed = replicas_.at(index).pushed;
    if (!pushed) {
      if (!awaited && route.replicas.empty()) awaited = index;
    } else if (*pushed) {
      route.replicas.push_back(index);
    } else {
      (IsUnreachable(pushed) ? unreachable : route.problem) = pushed->error().message;
    }
  }
  if (route.problem.empty() && !awaited && route.replicas.empty()) route.problem = unreachable;
  if (awaited || !route.problem.empty()) route.replicas.clear();
  if (!awaited || !route.problem.empty() || !oldest) return route;
  const std::optional<Loaded>& loaded = replicas_[*awaited].loaded;
  if (!loaded || loaded->weights.version < *oldest) return route;
  route = {.weights = loaded->weights, .pin = loaded->pin};
  // A replica with a newer adapter may have skipped this one. A reply from full weights names them.
  for (const size_t index : preferred)
    if (const std::optional<Loaded>& other = replicas_[index].loaded;
        other && (other->weights.version == loaded->weights.version ||
                  (loaded->weights.kind != WeightsKind::kAdapter &&
                   other->weights.version > loaded->weights.version)))
      route.replicas.push_back(index);
  return route;
}

void PushedWeights::Run(size_t replica, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const uint64_t round = round_;
    const auto new_round = [&] { return round_ != round; };
    const TimePoint now = SystemClock().Now();
    if (!weights_ || now >= alive_until_) {
      wake_.wait(lock, stop, new_round);
      continue;
    }
    if (now < replicas_[replica].due) {
      wake_.wait_for(lock, stop, replicas_[replica].due - now, new_round);
      continue;
    }
    Loaded pushing{*weights_, pin_};
    const std::vector<uint64_t> steps_in_use = PinnedSteps();
    lock.unlock();
    Status pushed = push_(replica, pushing.weights, steps_in_use, stop);
    lock.lock();
    ReplicaState& state = replicas_[replica];
    state.loaded.reset();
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
