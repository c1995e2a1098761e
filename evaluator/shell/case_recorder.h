// Records the cases of one evaluation through a cache that all evaluations share.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/model/tasks/task.h"
#include "evaluator/core/evaluation_steps.h"
#include "evaluator/shell/lru_cache.h"
#include "evaluator/shell/recorder.h"
#include "evaluator/shell/triton_builder.h"
#include "schema/child.h"

namespace warpsmith {

using RecordingCache = LruCache<std::shared_ptr<const Recording>>;

// It is thread-compatible, and successive calls may come from different threads.
class CaseRecorder {
 public:
  struct Options {
    std::string key;     // This identifies the candidate, and the problem of a ModelNew.
    bool fresh = false;  // A confirmation never reads the cache.
    std::shared_ptr<TritonBuilder> triton;             // Without it, a Triton launch is invalid.
    std::function<void(Recording&)> adjust = nullptr;  // It changes each copy of a recording.
  };

  // `cache` must outlive this object.
  CaseRecorder(std::unique_ptr<Recorder> recorder, RecordingCache& cache, Options options);

  [[nodiscard]] RecordedCase Record(const RecordRequest& request);

  // Records and validates the listed cases at `indices`, up to the first one that fails. With a
  // seed, it also records the unlisted case that the oracle will most likely choose. If the
  // recordings are too large for one message, the oracle asks for the remaining ones later.
  [[nodiscard]] PrerecordedCases RecordAhead(const Task& task, const CompiledCandidate& compiled,
                                             const DeviceFacts& device,
                                             const std::vector<size_t>& indices,
                                             std::optional<uint64_t> seed,
                                             const std::atomic<bool>& stopping);

 private:
  RecordedCase RecordOrFind(const RecordRequest& request);

  const std::unique_ptr<Recorder> recorder_;
  RecordingCache& cache_;
  const Options options_;
};

}  // namespace warpsmith
