// Which tasks a kind of policy can write candidates for, known before anything is run: a language
// model for all, the others for those of the grammar's families. Stateless.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/model/tasks/task.h"

namespace warpsmith {

struct Unwritable {
  TaskId task;
  std::string why;  // one line, with every family's reason
};

// Of a kind that there is (common/model/runs/policy_kind.h).
std::vector<Unwritable> FindUnwritable(std::string_view policy, std::span<const Task* const> tasks);

}  // namespace warpsmith
