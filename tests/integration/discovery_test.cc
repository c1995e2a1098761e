// Compares ways to spend evaluations on a planted problem whose fastest kernel is rare and risky.
//
// The edits, the detection of copies, the reward, the estimators and the archive's choice are the
// product's. The device is simulated, and the model is a table with one logit per optimization.
// A kernel has a few optimizations, each of which makes it 1.5 times as fast. The model tries one
// with an edit, which is wrong at random, and one wrong edit spoils the kernel.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cmath>

#include "common/base/random.h"
#include "common/model/rewards/reward.h"
#include "common/serving/core/attempts.h"
#include "coordinator/core/puct.h"
#include "learner/core/advantages.h"

namespace warpsmith {
namespace {

constexpr int kPlantedSeeds = 10, kPlantedGroups = 16, kPlantedGroupSize = 16;
constexpr double kFirstOddsOfTrying = 0.1, kOddsOfARightEdit = 0.3, kStepSpeedup = 1.5;

struct Method {
  std::string advantage;  // It is empty for the frozen model.
  bool continues = false;
};

class PlantedSearch {
 public:
  PlantedSearch(size_t optimizations, Method method, uint64_t seed)
      : method_(std::move(method)),
        random_(seed),
        logits_(optimizations, std::log(kFirstOddsOfTrying / (1 - kFirstOddsOfTrying))),
        squares_(optimizations) {
    for (size_t step = 0; step < optimizations; ++step)
      starter_ += fmt::format("slow{}();\n", step);
  }

  // Returns the number of the evaluation that found the fastest kernel, or 0.
  size_t Run() {
    for (uint64_t group = 0; group < kPlantedGroups; ++group) {
      std::vector<ArchivedKernel> archive;
      if (const auto pool = PuctPool(evaluations_, GroupId(group));
          method_.continues && !pool.empty())
        archive.push_back({.candidate = sources_[pool.front().job.value()]});
      std::vector<Trajectory> batch;
      for (int episode = 0; episode < kPlantedGroupSize; ++episode) {
        const Generation reply = Sample({archive, starter_});
        const Outcome outcome = Judge(reply);
        evaluations_.push_back({GroupId(group), {JobId(sources_.size()), 1}, SpeedupOf(outcome)});
        sources_.push_back(CandidateOf(reply));
        if (IsCorrect(outcome) && sources_.back().find("slow") == std::string::npos)
          return sources_.size();
        batch.push_back(
            {.id = {.group = GroupId(group)},
             .steps = {reply, Judged{{.outcome = outcome}, Reward(RewardKind::kHybrid, outcome)}}});
      }
      if (!method_.advantage.empty()) Learn(batch);
    }
    return 0;
  }

 private:
  [[nodiscard]] double OddsOfTrying(size_t step) const {
    return 1 / (1 + std::exp(-logits_[step]));
  }

  // Each id is twice an optimization's number, plus 1 if the model tried it.
  Generation Sample(const ShownKernels& shown) {
    const std::string kernel(shown.archive.empty() ? shown.starter : shown.archive[0].candidate);
    Generation reply{.next = Candidate{kernel}};
    for (size_t step = 0; step < logits_.size(); ++step) {
      if (kernel.find(fmt::format("slow{}", step)) == std::string::npos) continue;
      const bool tries = random_.Chance(OddsOfTrying(step));
      reply.ids.push_back(static_cast<int32_t>(2 * step + (tries ? 1 : 0)));
      reply.log_probs.push_back(
          static_cast<float>(std::log(tries ? OddsOfTrying(step) : 1 - OddsOfTrying(step))));
      reply.mask.push_back(1);
      if (tries)
        reply.text += fmt::format("<<<<<<< SEARCH\nslow{0}\n=======\n{1}{0}\n>>>>>>> REPLACE\n",
                                  step, random_.Chance(kOddsOfARightEdit) ? "fast" : "wrong");
    }
    const Attempts attempts;
    attempts.SubmitEditedKernel(reply.text, shown, reply);
    attempts.MarkCopy(shown, method_.continues, reply);
    return reply;
  }

  Outcome Judge(const Generation& reply) {
    if (!reply.refusal.empty()) return Rejected{reply.refusal};
    const std::string& source = CandidateOf(reply);
    if (source.find("wrong") != std::string::npos) return WrongOutput{};
    const double noise = 0.99 + 0.02 * random_.Uniform();
    return Correct{.speedup = noise * std::pow(kStepSpeedup, std::ranges::count(source, 'f'))};
  }

  // Makes one policy-gradient step with RMSProp, so that the scale of the advantages is irrelevant.
  void Learn(const std::vector<Trajectory>& batch) {
    constexpr double kLearningRate = 0.3;
    const auto credit = *EstimateAdvantages({.advantage = method_.advantage}, batch);
    std::vector<double> gradients(logits_.size());
    for (size_t i = 0; i < batch.size(); ++i)
      for (const int32_t id : std::get<Generation>(batch[i].steps[0]).ids) {
        const auto step = static_cast<size_t>(id / 2);
        gradients[step] += credit[i][0].advantage * (id % 2 - OddsOfTrying(step));
      }
    ++updates_;
    for (size_t step = 0; step < logits_.size(); ++step) {
      squares_[step] += gradients[step] * gradients[step];
      logits_[step] +=
          kLearningRate * gradients[step] / (std::sqrt(squares_[step] / updates_) + 1e-8);
    }
  }

  Method method_;
  Random random_;
  std::vector<double> logits_, squares_;
  int updates_ = 0;
  std::string starter_;
  std::vector<GroupEvaluation> evaluations_;
  std::vector<std::string> sources_;  // by evaluation
};

int SeedsThatFindTheFastest(size_t optimizations, const Method& method) {
  int found = 0;
  size_t evaluations = 0;
  for (uint64_t seed = 1; seed <= kPlantedSeeds; ++seed) {
    const size_t number = PlantedSearch(optimizations, method, seed).Run();
    found += number > 0 ? 1 : 0;
    evaluations += number;
  }
  fmt::print(
      "{} optimizations, {:16} {:12} found by {:2} of {} seeds, after {} evaluations on average\n",
      optimizations, method.advantage.empty() ? "frozen" : method.advantage,
      method.continues ? "with PUCT" : "from scratch", found, kPlantedSeeds,
      found == 0 ? "-" : std::to_string(evaluations / static_cast<size_t>(found)));
  return found;
}

TEST(Discovery, FindsARareAndRiskyKernelMoreOftenThanTheDefaultEstimatorAndTheFrozenModel) {
  for (const size_t optimizations : {2U, 4U}) {
    const int discovered = SeedsThatFindTheFastest(optimizations, {"entropic", true});
    EXPECT_GT(discovered, SeedsThatFindTheFastest(optimizations, {"trloo_discounted", false}));
    EXPECT_GT(discovered, SeedsThatFindTheFastest(optimizations, {"", false}));
    // These show what the estimator and the archive each contribute.
    for (const Method& half : {Method{"entropic", false}, {"trloo_discounted", true}, {"", true}})
      SeedsThatFindTheFastest(optimizations, half);
  }
}

}  // namespace
}  // namespace warpsmith
