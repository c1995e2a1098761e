// Chooses the held-out tasks whose kernels a report shows before and after training. A fixed rule
// chooses them, so that the examples cannot flatter a run. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "schema/client.h"

namespace warpsmith {

// The kernel that represents a task in one round. It is the timed sample with the median speed-up
// over eager PyTorch, or the slower of the two middle ones. If no sample was timed, it is the first
// correct one, or else the first that was not masked.
struct TypicalSample {
  ValidationSample sample;
  uint64_t index = 0;  // This is its position among all of the task's samples in the round.
  int64_t correct = 0;
  int64_t evaluations = 0;  // Masked evaluations are not counted.
};

struct ValidationExample {
  std::string_view rule;  // It is `worst`, `median`, `best`, `lost` or `solved`.
  TypicalSample before;
  TypicalSample after;
};

struct ValidationExamples {
  int64_t ranked_tasks = 0;  // These have a timed kernel in both rounds.
  int64_t lost_tasks = 0;    // These have a correct kernel only in the earlier round.
  int64_t solved_tasks = 0;  // These have a correct kernel only in the later round.
  std::vector<ValidationExample> examples;
};

// Ranks the tasks by the ratio of their typical speed-ups, and returns those with the median, the
// worst and the best gain. The first lost task and the first solved task by id follow. No task
// appears twice. A task is ignored if all of its evaluations in either round were masked.
[[nodiscard]] ValidationExamples ChooseValidationExamples(std::span<const ValidationSample> before,
                                                          std::span<const ValidationSample> after);

}  // namespace warpsmith
