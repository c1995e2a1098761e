// Test support: the signals of simulated training steps.
#pragma once

#include <cmath>

#include "common/base/random.h"
#include "schema/learner.h"

namespace warpsmith {

// A policy on a set of tasks. Each share is a mean over the tasks.
struct ScriptedPolicy {
  int groups = 8;  // per step
  int turns = 32;  // per group
  // This share of the groups is all or nothing, as for a task that is always or never solved.
  double task_effect = 0.4;
  double correct = 0.5;
  double cheats = 0.01;
  double cut_off = 0.03;
  double entropy = 0.6;
};

inline void AddScriptedGroup(double value, GroupMoments& moments) {
  ++moments.groups;
  moments.sum += value;
  moments.sum_of_squares += value * value;
}

inline GroupMoments DrawShare(const ScriptedPolicy& policy, double share, Random& random) {
  GroupMoments moments;
  for (int group = 0; group < policy.groups; ++group) {
    const int draws = random.Chance(policy.task_effect) ? 1 : policy.turns;
    double hits = 0;
    for (int i = 0; i < draws; ++i) hits += random.Chance(share) ? 1 : 0;
    AddScriptedGroup(hits / draws, moments);
  }
  return moments;
}

// A task's entropy is between a third of the policy's and three times as much.
inline StepRollouts DrawRollouts(const ScriptedPolicy& policy, Random& random) {
  StepRollouts rollouts{.all = {.turns = policy.groups * policy.turns},
                        .signals = {.correct = DrawShare(policy, policy.correct, random),
                                    .cheats = DrawShare(policy, policy.cheats, random),
                                    .cut_off = DrawShare(policy, policy.cut_off, random)}};
  for (int group = 0; group < policy.groups; ++group)
    AddScriptedGroup(policy.entropy * std::pow(3, (2 * random.Uniform()) - 1),
                     rollouts.signals.entropy);
  return rollouts;
}

}  // namespace warpsmith
