// Finds the tasks that a policy cannot write candidates for, before anything runs.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "policy/grammar/writable.h"
#include "policy/search/shell/fusion_spaces.h"

namespace warpsmith {

// `policy` is a known kind.
inline std::vector<Unwritable> FindUnwritableTasks(std::string_view policy,
                                                   std::span<const Task* const> tasks) {
  if (!FindPolicyKind(policy)->by_fusion) return FindUnwritable(policy, tasks);
  std::vector<Unwritable> found;
  for (const auto& [task, why] : FindUnsupportedTasks(tasks)) found.push_back({task, why});
  return found;
}

}  // namespace warpsmith
