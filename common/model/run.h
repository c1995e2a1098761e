// What follows from a run's specification.
#pragma once

#include <vector>

#include "schema/run.h"

namespace warpsmith {

inline PolicySpec PolicyOf(const RunSpec& spec) { return {spec.policy, spec.policy_settings}; }
// Whether a learner trains this run's policy.
bool Learns(const RunSpec& spec);
// Whether that policy is a language model.
bool TrainsLanguageModel(const RunSpec& spec);
// Returns the settings that a run file for this policy gets where it names none.
Algorithm DefaultAlgorithm(const RunSpec& spec);
const Task* FindTask(const RunSpec& spec, const TaskId& id);  // null: none
std::vector<const Task*> AllTasks(const RunSpec& spec);

}  // namespace warpsmith
