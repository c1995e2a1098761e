#include "tools/warpsmith/training/validation_examples.h"

#include <algorithm>
#include <map>
#include <utility>

namespace warpsmith {
namespace {

using SamplesOfTask = std::vector<const ValidationSample*>;

TypicalSample TypicalSampleOf(const SamplesOfTask& samples) {
  std::vector<uint64_t> judged;
  std::vector<uint64_t> correct;
  std::vector<uint64_t> timed;
  for (uint64_t index = 0; index < samples.size(); ++index) {
    const ValidationSample& sample = *samples[index];
    if (sample.outcome != "infrastructure") judged.push_back(index);
    if (sample.outcome != "correct") continue;
    correct.push_back(index);
    if (sample.speedup > 0) timed.push_back(index);
  }
  if (judged.empty()) return {};
  uint64_t chosen = correct.empty() ? judged.front() : correct.front();
  std::ranges::stable_sort(timed, {}, [&](uint64_t index) { return samples[index]->speedup; });
  if (!timed.empty()) chosen = timed[(timed.size() - 1) / 2];
  return {.sample = *samples[chosen],
          .index = chosen,
          .correct = static_cast<int64_t>(correct.size()),
          .evaluations = static_cast<int64_t>(judged.size())};
}

std::map<TaskId, SamplesOfTask> GroupSamplesByTask(std::span<const ValidationSample> samples) {
  std::map<TaskId, SamplesOfTask> by_task;
  for (const ValidationSample& sample : samples) by_task[sample.task].push_back(&sample);
  return by_task;
}

}  // namespace

ValidationExamples ChooseValidationExamples(std::span<const ValidationSample> before,
                                            std::span<const ValidationSample> after) {
  std::vector<ValidationExample> ranked;
  std::vector<ValidationExample> lost;
  std::vector<ValidationExample> solved;
  const auto later = GroupSamplesByTask(after);
  for (const auto& [task, samples] : GroupSamplesByTask(before)) {
    const auto found = later.find(task);
    if (found == later.end()) continue;
    ValidationExample pair{.before = TypicalSampleOf(samples),
                           .after = TypicalSampleOf(found->second)};
    if (pair.before.evaluations == 0 || pair.after.evaluations == 0) continue;
    if (pair.before.sample.speedup > 0 && pair.after.sample.speedup > 0)
      ranked.push_back(std::move(pair));
    else if (pair.before.correct > 0 && pair.after.correct == 0)
      lost.push_back(std::move(pair));
    else if (pair.before.correct == 0 && pair.after.correct > 0)
      solved.push_back(std::move(pair));
  }
  std::ranges::stable_sort(ranked, {}, [](const ValidationExample& pair) {
    return pair.after.sample.speedup / pair.before.sample.speedup;
  });

  ValidationExamples chosen{.ranked_tasks = static_cast<int64_t>(ranked.size()),
                            .lost_tasks = static_cast<int64_t>(lost.size()),
                            .solved_tasks = static_cast<int64_t>(solved.size())};
  const auto add = [&](std::string_view rule, const ValidationExample& pair) {
    chosen.examples.push_back({rule, pair.before, pair.after});
  };
  // Two tasks have a worst and a best, but no median between them.
  if (!ranked.empty() && ranked.size() != 2) add("median", ranked[(ranked.size() - 1) / 2]);
  if (ranked.size() >= 2) {
    add("worst", ranked.front());
    add("best", ranked.back());
  }
  if (!lost.empty()) add("lost", lost.front());
  if (!solved.empty()) add("solved", solved.front());
  return chosen;
}

}  // namespace warpsmith
