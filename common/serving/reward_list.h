// The Python reward functions of the operator's model list. A run file can only name one of them,
// so a tenant cannot make the learner run code.
//
//   [short]
//   function = "rewards.py:length_penalty"  # FILE.py:NAME beside the list, or MODULE:NAME
//   options = {weight = 0.2}                # keyword arguments
//   timeout_s = 60                          # for loading it, and for each group
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

struct RewardFunction {
  std::string name;
  std::string function;        // A file's path is absolute here.
  std::string options = "{}";  // a JSON object
  double timeout_s = 60;
};

// kInvalidInput: the entry is malformed, or it is missing, and the message names those that exist.
[[nodiscard]] Result<RewardFunction> FindRewardFunction(const std::filesystem::path& list,
                                                        const std::string& name);

}  // namespace warpsmith
