// Small records for tests of the coordinator.
#pragma once

#include <string>

#include "common/model/episodes/trajectory.h"
#include "common/model/rewards/reward.h"
#include "common/model/testing.h"
#include "coordinator/core/record.h"

namespace warpsmith {

// Three tasks with one train case for every kind of device.
inline Suite SmallSuite() {
  Suite suite;
  suite.name = "small";
  for (const char* name : {"copy", "add", "scale"}) {
    Task task;
    task.id = TaskId(std::string("small/") + name);
    task.cuda_cases = task.host_cases = {Case{CaseRole::kTrain, {{"n", 64}}}};
    suite.tasks.push_back(task);
  }
  return suite;
}

// Groups of 4 episodes x 2 turns.
inline RunSpec RandomSpec() {
  RunSpec spec;
  spec.name = "first";
  spec.suites = {SmallSuite()};
  spec.policy = "random";
  spec.algorithm.turns = 2;
  spec.algorithm.group = 4;
  spec.budget_evaluations = 16;
  return spec;
}

// The same with so many episodes, two turns each.
inline RunSpec Episodes(int64_t count) {
  RunSpec spec = RandomSpec();
  spec.budget_evaluations = 2 * count;
  return spec;
}

// The same, learning: batches of 8 episodes, one step of staleness.
inline RunSpec GrammarSpec() {
  RunSpec spec = RandomSpec();
  spec.policy = "grammar";
  spec.algorithm.batch_episodes = 8;
  spec.algorithm.staleness = 1;
  spec.budget_evaluations = 1000;
  return spec;
}

// Adds two validation tasks.
inline RunSpec WithValidation(RunSpec spec, int32_t every_steps, int32_t samples = 1) {
  Suite suite{.name = "unseen"};
  for (const char* name : {"relu", "tanh"}) {
    Task task{.id = TaskId(std::string("unseen/") + name), .reference = name};
    task.cuda_cases = task.host_cases = {Case{CaseRole::kTrain, {{"n", 64}}}};
    suite.tasks.push_back(task);
  }
  spec.suites.push_back(suite);
  spec.validation_suites = {suite.name};
  spec.validation = ValidationSettings{.every_steps = every_steps, .samples = samples};
  return spec;
}

// Turns of an episode from number `first` on: a generation and its evaluation each.
inline Steps MakeTurns(const Task& task, int first, int turns, PolicyVersion version = {},
                       const DeviceFacts& device = {}) {
  Steps steps;
  for (int i = first; i < first + turns; ++i) {
    steps.push_back(Generation{.ids = {i},
                               .log_probs = {-1},
                               .mask = {1},
                               .versions = {{0, version}},
                               .next = Candidate{"candidate " + std::to_string(i)}});
    Judged judged{.evaluation = {.task = task.id,
                                 .outcome = MeasuredOn(task, 1.0 + 0.25 * i, device.kind),
                                 .device = device},
                  .reward_version = kRewardVersion};
    judged.reward = Reward(RewardKind::kHybrid, judged.evaluation.outcome);
    steps.push_back(std::move(judged));
  }
  return steps;
}
// Returns one turn that took 10 us, and was timed against eager PyTorch and `compile`.
inline Steps MakeTimedTurn(const std::string& kernel, double speedup, double speedup_compile) {
  const Correct correct{
      .measurements = {{.candidate_us = 10, .baseline_us = 10 * speedup, .speedup = speedup},
                       {.baseline = "compile",
                        .candidate_us = 10,
                        .baseline_us = 10 * speedup_compile,
                        .speedup = speedup_compile}},
      .speedup = speedup};
  return {Generation{.versions = {{0, {}}}, .next = Candidate{kernel}},
          Judged{.evaluation = {.outcome = correct}, .reward = speedup}};
}
// Of a task without cases, so that nothing was measured.
inline Steps MakeTurns(const TaskId& task, int first, int turns, PolicyVersion version = {}) {
  return MakeTurns(Task{.id = task}, first, turns, version);
}

}  // namespace warpsmith
