// Decides whether a prompt fits a model's context, for a worker and before a run is submitted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <span>
#include <string>

#include "schema/device.h"
#include "schema/run.h"
#include "schema/task.h"

namespace warpsmith {

// The tokens of a context that a reply and the tools' descriptions leave for the prompt.
struct PromptRoom {
  int64_t context_tokens = 0;
  int64_t reply_tokens = 0;
  size_t tools = 0;

  [[nodiscard]] int64_t tokens() const;
  // Returns the message for a prompt of `needed` tokens, which is more than tokens().
  [[nodiscard]] std::string Overflow(int64_t needed) const;
};

// Returns the tasks whose shortest first prompt fits on none of these kinds of device, with the
// reason. `prompts` is as for PromptRenderer. A prompt that cannot be rendered is left to the
// worker. The tasks are checked from the largest down, until many in a row have fit.
[[nodiscard]] std::map<TaskId, std::string> FindOverlongPrompts(
    const PolicySpec& policy, std::span<const Task* const> tasks, std::span<const DeviceKind> kinds,
    int64_t context_tokens, const std::filesystem::path& prompts);

}  // namespace warpsmith
