// The episodes that retention will delete once object storage has them.
//
// They form one part at a time, which is named after its lowest job. The part is durable before its
// upload starts, so a repeated upload replaces the same object and no episode is archived twice.
#pragma once

#include <cstdint>
#include <optional>

#include "coordinator/shell/database.h"

namespace warpsmith {

constexpr int64_t kMaxPartBytes = 64 << 20;  // A part ends once its steps have this size.

// Collects a new part inside the caller's transaction. No other part may be waiting.
class OutgoingEpisodes {
 public:
  // Returns false, and adds nothing, if the job has no steps.
  [[nodiscard]] Result<bool> Add(Database& db, uint64_t job);
  [[nodiscard]] int64_t bytes() const { return bytes_; }

 private:
  int64_t bytes_ = 0;
};

// Returns the part that waits for its upload, if there is one.
[[nodiscard]] Result<std::optional<int64_t>> OutgoingPart(Database& db);

// Deletes the steps of the part's episodes, unless another part is waiting by now.
[[nodiscard]] Status DeleteArchivedPart(Database& db, int64_t part);

}  // namespace warpsmith
