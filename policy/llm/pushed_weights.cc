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
  PushAgain(true);
}

void PushedWeights::KeepAlive() {
  const std::lock_guard lock(mutex_);
  const TimePoint now = SystemClock().Now();
  // The lease may have expired meanwhile, so earlier results no longer count.
  if (std::exchange(alive_until_, now + kRepetitionsAlive * repeat_) <= now) PushAgain(false);
}

void PushedWeights::Recheck() {
  const std::lock_guard lock(mutex_);
  PushAgain(true);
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

WeightsAnnouncement PushedWeights::CoveringPins(WeightsAnnouncement weights) const {
  for (const auto& [step, pin] : pins_)
    if (!pin.expired() && step < weights.version.step)
      weights.staleness =
          std::max(weights.staleness, static_cast<uint32_t>(weights.version.step - step));
  return weights;
}

std::optional<PushedWeights::Route> PushedWeights::RouteFor(
    std::span<const size_t> preferred) const {
  const std::lock_guard lock(mutex_);
  if (!weights_) return std::nullopt;
  Route route{.weights = *weights_, .pin = pin_};
  bool waits = false;
  std::string unreachable;
  for (const size_t index : preferred) {
    const std::optional<Status>& pushed = replicas_.at(index).pushed;
    if (!pushed)
      waits = waits || route.replicas.empty();
    else if (*pushed)
      route.replicas.push_back(index);
    else if (IsUnreachable(pushed))
      unreachable = pushed->error().message;
    else
      route.problem = pushed->error().message;
  }
  if (route.problem.empty() && !waits && route.replicas.empty()) route.problem = unreachable;
  if (waits || !route.problem.empty()) route.replicas.clear();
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
    const WeightsAnnouncement weights = CoveringPins(*weights_);
    lock.unlock();
    Status pushed = push_(replica, weights, stop);
    lock.lock();
    if (new_round()) continue;
    replicas_[replica] = {std::move(pushed), SystemClock().Now() + repeat_};
    lock.unlock();
    changed_();
    lock.lock();
  }
}

}  // namespace warpsmith
