#include "common/model/run.h"

#include "common/model/policy_kind.h"

namespace warpsmith {

bool Learns(const RunSpec& spec) {
  const PolicyKind* kind = FindPolicyKind(spec.policy);
  return kind != nullptr && kind->learns;
}

bool TrainsLanguageModel(const RunSpec& spec) {
  const PolicyKind* kind = FindPolicyKind(spec.policy);
  return kind != nullptr && kind->trains_language_model;
}

Algorithm DefaultAlgorithm(const RunSpec& spec) {
  if (!TrainsLanguageModel(spec)) return {};
  return {.advantage = "trloo_discounted",
          .group = 8,
          .staleness = 1,
          .learning_rate = 1e-5,
          .epochs = 1,
          .entropy = 0};
}

const Task* FindTask(const RunSpec& spec, const TaskId& id) {
  for (const auto& suite : spec.suites)
    for (const auto& task : suite.tasks)
      if (task.id == id) return &task;
  return nullptr;
}

std::vector<const Task*> AllTasks(const RunSpec& spec) {
  std::vector<const Task*> tasks;
  for (const auto& suite : spec.suites)
    for (const auto& task : suite.tasks) tasks.push_back(&task);
  return tasks;
}

}  // namespace warpsmith
