// The learner's gate and the coordinator's rounds exchange messages that are lost, repeated and
// reordered, while both restart. The cluster's simulation has no language model, so only this test
// opens several rounds at once.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/validation_rounds.h"
#include "coordinator/core/validation_samples.h"
#include "learner/core/validation_gate.h"

namespace warpsmith {
namespace {

constexpr uint64_t kExchangeSteps = 9;
constexpr uint32_t kHeldOutTasks = 2;

class ValidationExchange {
 public:
  explicit ValidationExchange(uint64_t seed) : random_(seed) {
    spec_.policy = kTrainedLlm;
    spec_.validation = ValidationSettings{.every_steps = 2, .samples = 1};
    line_.Fork({}, 1);
    line_.Advance(current_);
    for (uint64_t step = 0; step <= kExchangeSteps; ++step)
      rewards.push_back(static_cast<double>(Draw(5)));
    gate_ = ValidationGate(spec_);
    RestartCoordinator();
  }

  [[nodiscard]] bool Ended() const { return IsLast() && !gate_.Holds(current_, true); }

  void Act() {
    switch (Draw(8)) {
      case 0: Train(); break;
      case 1: Request(); break;
      case 2: DeliverRequest(); break;
      case 3: DeliverVerdict(); break;
      case 4: Admit(); break;
      case 5: EndEpisode(); break;
      case 6: Complete(); break;
      default: Draw(2) == 0 ? RestartCoordinator() : RestartLearner();
    }
    for (const ValidationChanged& change : rounds_->TakeChanges()) {
      stored.resize(std::max<size_t>(stored.size(), change.round.number));
      stored[change.round.number - 1] = change.round;
    }
    most_open = std::max<size_t>(
        most_open, std::ranges::count(stored, ValidationState::kRunning, &ValidationRound::state));
  }

  std::vector<double> rewards;  // Every episode of a step's weights earns this reward.
  std::vector<ValidationRound> stored;
  uint64_t best_step = 0;
  size_t most_open = 0;

 private:
  size_t Draw(size_t count) { return random_() % count; }
  [[nodiscard]] bool IsLast() const { return current_.step == kExchangeSteps; }

  // Returns any of the messages. A quarter of them stays, and is delivered again later.
  template <typename Message>
  Message Take(std::vector<Message>& messages) {
    const auto chosen = messages.begin() + static_cast<ptrdiff_t>(Draw(messages.size()));
    Message message = *chosen;
    if (Draw(4) > 0) messages.erase(chosen);
    return message;
  }

  void Train() {
    if (gate_.NeedsSettingAside(current_, IsLast())) {
      gate_.SetAside(current_);
    } else if (!IsLast() && !gate_.Holds(current_, false)) {
      ++current_.step;
      line_.Advance(current_);
    }
  }
  void Request() {
    auto request = gate_.Request(current_, IsLast());
    if (!request) return;
    request->best_round = best_round_;
    requests_.push_back(*request);
  }
  void DeliverRequest() {
    if (requests_.empty()) return;
    const ValidateWeights request = Take(requests_);
    if (const auto verdict = rounds_->Answer(request, line_))
      verdicts_.push_back(*verdict);
    else
      static_cast<void>(rounds_->Start(request, line_, true));
  }
  void DeliverVerdict() {
    if (verdicts_.empty()) return;
    const WeightsValidated verdict = Take(verdicts_);
    const auto request = gate_.Request(current_, IsLast());
    if (Draw(3) == 0 || !request || request->version != verdict.version) return;
    if (verdict.best) best_round_ = verdict.round;
    if (verdict.best) best_step = verdict.version.step;
    gate_.Pass(verdict.version);
  }
  void Admit() {
    const auto group = rounds_->NextGroup(kHeldOutTasks);
    if (!group) return;
    rounds_->AdmitGroup(kHeldOutTasks);
    live_.push_back(*group);
  }
  void EndEpisode() {
    if (live_.empty()) return;
    const GroupId group = live_[Draw(live_.size())];
    std::erase(live_, group);
    const double reward = rewards[rounds_->RunningRoundOf(group)->version.step];
    const StepsAccepted accepted{
        .id = {.group = group},
        .task = TaskId("unseen/" + std::to_string(PositionOfGroup(group))),
        .steps = {Judged{.evaluation = {.outcome = Correct{}}, .reward = reward}}};
    rounds_->Score(accepted);
    for (const StoredSample& one : ValidationSamplesOf(accepted)) samples_.push_back(one.sample);
    rounds_->EndEpisode(group, 0);
  }
  // Without new timings, the rounds' own rewards choose the best one.
  void Complete() {
    if (const auto verdict = rounds_->CompleteWithoutComparison())
      verdicts_.push_back(*verdict);
    else if (rounds_->AwaitedComparison())
      verdicts_.push_back(rounds_->EndComparison(PairedTotals(), PairedTotals(), true));
  }
  void RestartCoordinator() {
    std::erase_if(samples_, [&](const ValidationSample& sample) {
      return stored[RoundOfGroup(sample.group) - 1].state != ValidationState::kRunning;
    });
    rounds_.emplace(RunId(1), spec_.validation, stored, samples_);
  }
  void RestartLearner() {
    const std::vector<PolicyVersion> on_disk = gate_.aside();
    gate_ = ValidationGate(spec_);
    for (const PolicyVersion& version : on_disk) gate_.SetAside(version);
    line_.Fork(current_, current_.incarnation + 1);
    ++current_.incarnation;
    line_.Advance(current_);
  }

  std::mt19937_64 random_;
  RunSpec spec_;
  ValidationGate gate_;
  PolicyVersion current_{1, 0};
  uint32_t best_round_ = 0;
  VersionLine line_;
  std::optional<ValidationRounds> rounds_;
  std::vector<ValidationSample> samples_;
  std::vector<GroupId> live_;
  std::vector<ValidateWeights> requests_;
  std::vector<WeightsValidated> verdicts_;
};

TEST(ValidationExchange, ValidatesEachDueStepOnceAndKeepsTheBestCheckpoint) {
  int overlapping = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    ValidationExchange exchange(seed);
    for (int actions = 0; !exchange.Ended(); ++actions) {
      ASSERT_LT(actions, 100'000);
      exchange.Act();
    }
    std::vector<uint64_t> steps;
    uint64_t best = 0;
    for (const ValidationRound& round : exchange.stored) {
      const uint64_t step = steps.emplace_back(round.version.step);
      if (exchange.rewards[step] > exchange.rewards[best]) best = step;
      ASSERT_EQ(round.state, ValidationState::kComplete);
      EXPECT_EQ(round.evaluations, kHeldOutTasks);
      EXPECT_DOUBLE_EQ(round.estimates.value().mean_reward->value, exchange.rewards[step]);
    }
    EXPECT_EQ(steps, (std::vector<uint64_t>{0, 2, 4, 6, 8, 9}));
    EXPECT_EQ(exchange.best_step, best);
    EXPECT_LE(exchange.most_open, kMaxOpenRounds);
    overlapping += exchange.most_open > 1 ? 1 : 0;
  }
  EXPECT_GT(overlapping, 100);
}

}  // namespace
}  // namespace warpsmith
