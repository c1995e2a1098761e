// Splits a large run's tasks into compressed packs, and joins them again.
//
// A pack's digest covers its encoding, not its meaning, because that is much cheaper to compute and
// to verify. A release that encodes tasks differently therefore uploads them once more.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "schema/run.h"

namespace warpsmith {

struct PackedRun {
  RunSpec spec;  // Its suites have only names.
  std::vector<TaskPack> packs;
};

// Pack boundaries depend on the tasks' ids, so adding, editing or removing a task changes only the
// packs around it. kInvalidInput: a task is too large for a pack.
[[nodiscard]] Result<PackedRun> PackRun(RunSpec spec);

// Returns the tasks of a pack. kInvalidInput: the pack does not match its digest or its limits, or
// a task uses a feature of a later release.
[[nodiscard]] Result<Suite> OpenTaskPack(const TaskPack& pack);

// A pack that matches its digest, and whose tasks are decoded one at a time.
class VerifiedPack {
 public:
  // kInvalidInput: the pack does not match its size or its digest.
  [[nodiscard]] static Result<VerifiedPack> Of(const TaskPack& pack);

  // Returns nothing if the pack has no such task, and an error for a task of a later release.
  [[nodiscard]] Result<std::optional<Task>> Find(const TaskId& id) const;
  [[nodiscard]] const std::string& bytes() const { return bytes_; }

 private:
  explicit VerifiedPack(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string bytes_;
};

// Returns the spec that PackRun was given. kInvalidInput: the packs are not those that it names.
[[nodiscard]] Result<RunSpec> UnpackRun(RunSpec spec, std::span<const TaskPack> packs);

}  // namespace warpsmith
