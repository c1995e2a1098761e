// The per-task samples of validation rounds, as every store derives them from accepted steps and
// returns them to clients. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "coordinator/core/record.h"
#include "schema/client.h"

namespace warpsmith {

// A page ends after this many samples, or once its kernels have this many bytes.
constexpr uint32_t kMaxSamplesPerPage = 16384;
constexpr size_t kMaxSamplePageBytes = 8 << 20;

// A sample without its kernel, and the position of its `Judged` step in the store.
struct StoredSample {
  ValidationSample sample;
  JobId job;
  uint32_t step = 0;
};

// Returns one sample per evaluation, or none for a training episode.
[[nodiscard]] std::vector<StoredSample> ValidationSamplesOf(const StepsAccepted& accepted);

// Returns whether the round's samples are served. They are also while it awaits its comparison.
// The core's own comparison reads a task's samples earlier, once that task's episodes have ended.
[[nodiscard]] bool ServesSamples(const ValidationRound& round, const GetValidationSamples& request,
                                 bool from_core);

[[nodiscard]] uint32_t SamplesPerPage(const GetValidationSamples& request);

// These return the replies to a request for a round that is not complete, and for an unknown task.
[[nodiscard]] RequestFailed NoCompleteRound(const GetValidationSamples& request);
[[nodiscard]] RequestFailed NoSuchTask(const GetValidationSamples& request);

}  // namespace warpsmith
