// Finds the steps of a recording that a GPU may run in a harmful order, and uses of freed memory.
// Pure.
//
// A recording shows the bytes that a transfer or an operator uses, so their conflicts are certain.
// It does not show which part of a buffer a kernel uses, and correct code gives one buffer to
// concurrent kernels. Such a pair is therefore verified in the opposite order, and that run also
// shows whether both change the same bytes, which is a race unless they use atomic operations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "evaluator/recorder/core/address_map.h"
#include "evaluator/recorder/core/memory_uses.h"
#include "evaluator/recorder/core/stream_order.h"
#include "schema/outcome.h"
#include "schema/plan.h"
#include "schema/recording.h"

namespace warpsmith {

// A step of a plan, with the recorded step from which it comes.
struct IssuedStep {
  const RecordedStep* recorded = nullptr;
  size_t call = 0;
  size_t index = 0;  // This is its index among the call's steps.
  std::vector<MemoryUse> uses;
};

// Another order in which CUDA may run the steps of one call.
struct Reordering {
  size_t call = 0;
  std::vector<size_t> steps;  // These are indices among the call's steps.
  std::string missing_wait;   // This explains a wrong result.
  // Two concurrent steps begin at this index of `steps`, and must not both change one byte of
  // these buffers.
  size_t pair_at = 0;
  std::vector<int32_t> shared;
};

class StreamHazards {
 public:
  // All arguments must outlive this object. `steps` lists all calls in the order of the recording.
  StreamHazards(const Recording& recording, const AddressMap& addresses,
                const CompiledCandidate& compiled, std::span<const BufferSpec> buffers,
                std::span<const IssuedStep> steps)
      : recording_(recording),
        addresses_(addresses),
        compiled_(compiled),
        buffers_(buffers),
        steps_(steps) {}

  // Returns the first certain conflict or use of freed memory. Call it once.
  [[nodiscard]] std::optional<Rejected> Check();

  // Returns a few orders that reverse the possible conflicts. `Check` must have found nothing.
  [[nodiscard]] std::vector<Reordering> Reorderings() const;

 private:
  // A step, or an operation that acts on memory like one.
  struct Access {
    const IssuedStep* step = nullptr;
    StreamOperationKind kind = StreamOperationKind::kLeave;  // It is unused for a step.
    uint32_t stream = 0;
    uint32_t line = 0;
    std::vector<MemoryUse> uses;
  };
  struct AccessPair {
    size_t first = 0;
    size_t second = 0;
    int32_t buffer = -1;
  };

  std::optional<Rejected> AddOperation(const StreamOperation& operation);
  std::optional<Rejected> AddAccess(Access access);
  std::optional<Rejected> Compare(size_t first, size_t second);
  Rejected AtFirstMissingWait(const AccessPair& pair, std::string otherwise) const;
  void NotePossibleConflict(AccessPair pair);
  std::vector<int32_t> BuffersAt(const std::vector<uint64_t>& addresses) const;
  std::vector<int32_t> TempsAt(const std::vector<uint64_t>& addresses) const;

  std::vector<size_t> AccessesOfCall(size_t call) const;
  Reordering Reversing(const AccessPair& pair) const;
  std::vector<int32_t> SharedBuffers(const IssuedStep& first, const IssuedStep& second) const;
  std::optional<Reordering> ReversingAll(size_t call) const;

  std::string NameOf(const Access& access) const;
  std::string NameOf(int32_t buffer) const;
  std::string MissingWait(const AccessPair& pair, const std::string& relation) const;

  const Recording& recording_;
  const AddressMap& addresses_;
  const CompiledCandidate& compiled_;
  std::span<const BufferSpec> buffers_;
  std::span<const IssuedStep> steps_;

  StreamOrder order_;
  std::vector<Access> accesses_;  // They have the numbers of their steps in `order_`.
  std::map<int32_t, const StreamOperation*> freed_by_;
  std::map<int32_t, int32_t> reused_from_;
  std::set<int32_t> arguments_;
  std::vector<AccessPair> possible_;
  size_t comparisons_ = 0;
};

}  // namespace warpsmith
