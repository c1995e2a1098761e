#include "coordinator/core/outbox.h"

#include <algorithm>
#include <iterator>

#include "common/base/check.h"

namespace warpsmith {

void Outbox::On(StoreHealth& event) {
  if (event.ok != store_.ok)
    event.ok ? Say("store_recovered", {}) : Warn("store_failed", {{"why", event.problem}});
  store_ = std::move(event);
}

bool Outbox::Defers() {
  results_deferred_ += TooMuchUnstored();
  return TooMuchUnstored();
}

// Results of a list that follow each other and go into one batch are acknowledged by one message.
bool Outbox::JoinsTheLast(const Worker& worker, const AckEvaluation& ack) {
  const auto place = last_ack_.find(ack.job);
  if (place == last_ack_.end()) return false;
  auto* send = std::get_if<SendWorker>(std::get_if<Effect>(&after_.at(place->second)));
  auto* last =
      send && send->worker == worker.id ? std::get_if<AckEvaluation>(&send->message) : nullptr;
  if (last == nullptr || last->following == UINT16_MAX ||
      uint64_t{last->index} + last->following + 1 != ack.index)
    return false;
  ++last->following;
  return true;
}

// Whatever became of a result, its sender may forget it once what we know is durable. While the
// store cannot write, what is said again and again and holds nothing new must not pile up here: it
// will be said once more.
void Outbox::Acknowledge(const WorkerId& worker, CoordinatorToWorker ack) {
  if (!StoreStands() || !records_.empty()) Durably(SendWorker{worker, std::move(ack)});
}

bool Outbox::StoreLags() const {
  return !store_.ok || (!waiting_.empty() &&
                        state_.now - waiting_.front().since >= state_.settings.max_unstored_age);
}

bool Outbox::StoreStands() const {
  return !store_.ok || (StoreLags() && state_.now - std::max(waiting_.front().since, stored_at_) >=
                                           state_.settings.max_store_silence);
}

std::string Outbox::WhyNoAdmission() const {
  if (!store_.ok) return "the store cannot write: " + store_.problem;
  if (StoreLags() || TooMuchUnstored())
    return "the store's disk cannot keep up with incoming results";
  return "";
}

void Outbox::AcknowledgeEvaluation(const Worker& worker, const AckEvaluation& ack) {
  if (JoinsTheLast(worker, ack)) return;
  const size_t place = after_.size();
  Acknowledge(worker.id, ack);
  if (place < after_.size()) last_ack_[ack.job] = place;
}

std::vector<AfterStored> Outbox::On(const Stored& event) {
  CHECK(event.batch <= last_batch_, "only a batch that was given can be stored");
  stored_at_ = state_.now;
  std::vector<AfterStored> due;
  while (!waiting_.empty() && waiting_.front().batch <= event.batch) {
    std::ranges::move(waiting_.front().actions, std::back_inserter(due));
    unstored_bytes_ -= waiting_.front().bytes;
    waiting_.pop_front();
  }
  return due;
}

std::vector<AfterStored> Outbox::Flush() {
  last_ack_.clear();
  if (!records_.empty()) {
    waiting_.push_back(
        {++last_batch_, state_.now, std::exchange(record_bytes_, 0), std::exchange(after_, {})});
    Emit(StoreRecords{last_batch_, std::exchange(records_, {})});
  } else if (!waiting_.empty()) {
    auto& actions = waiting_.back().actions;
    std::move(after_.begin(), after_.end(), std::back_inserter(actions));
    after_.clear();
  }
  return std::exchange(after_, {});
}

Effects Outbox::TakeEffects() {
  // Who asks the store sees all that was accepted before.
  std::ranges::stable_partition(effects_, [](const Effect& effect) {
    return !std::holds_alternative<QueryStore>(effect) &&
           !std::holds_alternative<ReadSteps>(effect);
  });
  return std::exchange(effects_, {});
}

}  // namespace warpsmith
