// Decides which replies of a model's server cannot be used, and when the server itself is broken.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "common/serving/core/dialect.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Returns the reply as one item to set aside, or nothing if it can be used.
[[nodiscard]] std::optional<SetAsideItems> FaultOfReply(const ModelReply& reply, bool trains);

// Counts a server's consecutive unusable replies. One incident hits every request in flight, and
// one task may provoke any number of failures, so each of them counts once. The coordinator judges
// the share of unusable replies (coordinator/core/unusable_items.h).
class FailureStreak {
 public:
  static constexpr int kLimitBeforeFirstReply = 3;
  static constexpr int kLimit = 10;

  // A request passes the value from the time that it was sent to Fail.
  [[nodiscard]] uint64_t failures() const { return failures_; }
  void Succeed();
  // Returns whether the server is to be given up.
  [[nodiscard]] bool Fail(uint64_t failures_before, const TaskId& task);

 private:
  uint64_t failures_ = 0;
  std::set<TaskId> tasks_;  // of the failures since the last usable reply
  bool has_replied_ = false;
};

}  // namespace warpsmith
