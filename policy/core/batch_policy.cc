#include "policy/core/batch_policy.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/model/runs/policy_kind.h"

namespace warpsmith {
namespace {

constexpr uint64_t kVocabulary = 150'000;  // of a language model, about

}  // namespace

BatchPolicy::BatchPolicy(const PolicySpec& spec, Answer answer)
    : answer_(std::move(answer)), ballast_(NumberOf(spec, "ballast")) {}

void BatchPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  episodes_[episode] = {&task, device, {}};
}

void BatchPolicy::Tell(uint64_t episode, std::span<const Step> steps) {
  const auto found = episodes_.find(episode);
  if (found == episodes_.end()) return;
  for (const Step& step : steps) found->second.history.Add(step);
}

void BatchPolicy::Ask(const AskMove& question) { asked_.push_back(question); }

void BatchPolicy::Close(uint64_t episode) {
  episodes_.erase(episode);
  std::erase_if(asked_, [&](const AskMove& question) { return question.episode == episode; });
}

void BatchPolicy::Work() {
  std::vector<AskMove> able;
  std::vector<Observation> observations;
  for (const AskMove& question : std::exchange(asked_, {})) {
    const auto found = episodes_.find(question.episode);
    if (found == episodes_.end()) continue;
    const auto& [task, device, history] = found->second;
    if (const Status can = CanWrite(*task); !can) {
      answer_(question.id, tl::unexpected(can.error()));
      continue;
    }
    able.push_back(question);
    observations.push_back({*task, device, history, question.seed});
  }
  if (able.empty()) return;
  std::vector<Generation> moves = Act(observations);
  CHECK(moves.size() == able.size(), "one move a question");
  for (size_t i = 0; i < able.size(); ++i) {
    episodes_.at(able[i].episode).history.Add(moves[i]);
    Random random(able[i].seed);
    for (int64_t token = 0; token < ballast_; ++token)
      moves[i].prompt.push_back(static_cast<int32_t>(random.Below(kVocabulary)));
    answer_(able[i].id, std::move(moves[i]));
  }
}

}  // namespace warpsmith
