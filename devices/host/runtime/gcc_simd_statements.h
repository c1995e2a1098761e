// Emits the vector form of a kernel's arithmetic and memory accesses (gcc_vectorizer.h).
#pragma once

#include "devices/host/runtime/gcc_simd_analysis.h"

namespace warpsmith::host {

// Each operand is a constant or an SSA name of the scalar code. Each result is in the new code.
class StatementEmitter {
 public:
  StatementEmitter(const ThreadAnalysis& analysis, SimdBuilder& builder)
      : analysis_(analysis), b_(builder) {}

  // Emits a statement that needs no speculation. If the statement can fault or has side effects,
  // the mask must not be empty.
  void Emit(gimple* statement, tree mask);

  // Sets the base of an affine value, or the lanes or mask of a varying one.
  void Define(tree name, tree value) { values_[name] = value; }
  tree Base(tree operand) const;
  tree Lanes(tree operand);
  tree Mask(tree boolean);

 private:
  tree AffineLanes(tree operand, unsigned first_lane);
  tree Narrow(tree type, tree lanes);
  tree Copy(gimple* statement, const std::function<tree(tree)>& replace);
  tree Vector(gimple* statement);
  tree Comparison(tree_code code, tree first, tree second);
  tree Arithmetic(gimple* statement);
  void PerLane(gimple* statement, tree mask);

  void Contiguous(gimple* statement, tree mask);
  void Strided(gimple* load, tree mask);
  void Group(const AccessGroup& group, tree mask);
  // Loads a vector if `value` is null, and otherwise stores it. Inactive lanes touch no memory.
  tree Move(tree access, int64_t offset, tree mask, tree value);
  tree MoveByLane(tree vector_type, tree address, tree mask, tree value);

  const ThreadAnalysis& analysis_;
  SimdBuilder& b_;
  std::map<tree, tree> values_;
};

}  // namespace warpsmith::host
