// The scalar expressions that one kernel computes, as a graph with shared subexpressions. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

using ValueId = size_t;

struct Value {
  enum class Kind : uint8_t {
    kConstant,   // `number`
    kScalar,     // The task's scalar `name`.
    kIndex,      // indices[0]
    kLoad,       // The buffer of `node` at the offset indices[0].
    kOperation,  // The function `name` of operations.h.
    kBranch,     // operands[0] if all `indices` are non-negative, and otherwise operands[1].
    kWindow,     // The reduction `name` of operands[0] over `loops`, within one thread.
    kRow,        // The reduction `name` of operands[0] over loops[0], once per row.
    kAnchor,     // The result of the group's scan, top-k or matrix product.
  };

  Kind kind = Kind::kConstant;
  Dtype dtype = Dtype::kFloat32;  // A compute type.
  std::string name;
  double number = 0;
  NodeId node = 0;
  std::vector<Index> indices;
  std::vector<ValueId> operands;
  std::vector<Index> loops;  // Variables. A loop of one iteration is the constant 0.
  bool partial = false;      // A kRow that covers only this block's part of the row.
  // The loop variables that the value depends on, sorted. Values::Add fills them in.
  std::vector<std::string> variables;
};

// Returns the atom of an index that is one variable, or null for the constant 0.
const Atom* VariableOf(const Index& loop);
// Returns the number of iterations of a loop.
Index ExtentOf(const Index& loop);

class Values {
 public:
  const Value& operator[](ValueId id) const { return values_[id]; }
  [[nodiscard]] size_t size() const { return values_.size(); }

  // Returns the id of an equal value if there is one.
  ValueId Add(Value value);
  // Returns a variable that stands for an integer value below `bound`.
  static Index AsIndex(ValueId id, const Index& bound);
  // Returns the value that such a variable stands for.
  static std::optional<ValueId> IndexedValue(const std::string& variable);

  // Returns the operands and the values that occur in the indices.
  [[nodiscard]] std::vector<ValueId> Inputs(ValueId id) const;
  // Returns the roots and all that they depend on, in ascending order. The search stops at kRow
  // values unless `enter_rows` is set.
  [[nodiscard]] std::vector<ValueId> Reachable(std::span<const ValueId> roots,
                                               bool enter_rows) const;
  // Returns a copy with the same ids, in which the given variables are replaced.
  [[nodiscard]] Values Substitute(const std::map<std::string, Index>& replacements) const;

 private:
  void Append(Value value);

  std::vector<Value> values_;
  std::map<std::string, ValueId> ids_;
};

}  // namespace warpsmith::fusion
