// Finds a correct kernel, with its task and its evaluation, where a command has shown it. A missing
// kernel is kNotFound, and the message lists what there is.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "common/base/result.h"
#include "common/client/client.h"
#include "schema/client.h"

namespace warpsmith {

// A task's name may omit its suite, and may be empty if there is only one task.
[[nodiscard]] Result<JudgedCandidate> BestKernelOfRun(Client& client, RunId run,
                                                      const std::string& task);

// `sample` counts the task's samples in the round from 1. With 0, the fastest is returned.
[[nodiscard]] Result<JudgedCandidate> KernelOfValidation(Client& client, RunId run, uint32_t round,
                                                         const std::string& task, uint32_t sample);

// Returns the fastest kernel among the answers whose source contains `answer`.
[[nodiscard]] Result<JudgedCandidate> KernelOfScore(const std::filesystem::path& folder,
                                                    const std::string& task,
                                                    const std::string& answer);

// A workspace keeps no evaluation records, so this verifies the kernel again. `attempt` counts from
// 1. With 0, the best kernel is returned.
[[nodiscard]] Result<JudgedCandidate> KernelOfWorkspace(const std::filesystem::path& folder,
                                                        uint32_t attempt);

}  // namespace warpsmith
