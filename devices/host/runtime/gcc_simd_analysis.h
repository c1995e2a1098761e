// Finds how each value and branch of a kernel differs between adjacent threads, and chooses how
// each statement is vectorized (gcc_vectorizer.h).
#pragma once

#include "devices/host/runtime/gcc_simd_builder.h"

namespace warpsmith::host {

// A value that is not varying is affine: lane i holds base + i * stride, wrapped to its type.
struct Shape {
  bool varying = false;
  int64_t stride = 0;
  // The innermost block with a speculation (gcc_simd_control.h) on which the base depends, or null.
  basic_block speculation = nullptr;

  bool uniform() const { return !varying && stride == 0; }
};

enum class Method {
  kLaunchValue,  // It is loaded once, before the loop over threads.
  kThreadX,
  kScalar,     // The statement runs once, on the bases of its operands.
  kExtension,  // An affine integer is widened, on the speculation that no lane wraps.
  kDivision,   // An integer of stride 1 is divided, on the speculation that all quotients agree.
  kVector,
  kContiguous,  // The lanes access adjacent elements, in ascending or descending order.
  kGrouped,     // The lanes access adjacent structs, of which this statement moves one field.
  kStrided,     // The lanes load every second, third or fourth element.
  kPerLane,     // A scalar loop runs the statement for each active lane.
};

// Lists the accesses to the fields of a struct, by address. They are all done at the first load or
// at the last store.
struct AccessGroup {
  std::vector<gimple*> fields;
  gimple* leader = nullptr;
};

// Returns the MEM_REF of a lowered load or store, or null.
[[nodiscard]] tree AccessOf(const gimple* statement);

// Returns the operands of an assignment or call. Those of an access are its pointer and any value.
[[nodiscard]] std::vector<tree> OperandsOf(const gimple* statement);

// Returns the divisor of a division, remainder, right shift or mask of low bits, or null.
[[nodiscard]] tree DivisorOf(const gimple* statement);
[[nodiscard]] bool IsRemainder(const gimple* statement);

// Returns the vector form of a call of a math function, or IFN_LAST.
[[nodiscard]] internal_fn VectorFunctionOf(const gimple* call);

// Returns whether the block has one predecessor and ends the process.
[[nodiscard]] bool IsFaultBlock(basic_block block);

// Returns the boolean on which the block branches, or null.
[[nodiscard]] tree ConditionOf(basic_block block);

// Returns the block's phi nodes, without the one for memory.
[[nodiscard]] std::vector<gphi*> PhisOf(basic_block block);

// The function must be lowered (gcc_simd_lowering.h).
class ThreadAnalysis {
 public:
  explicit ThreadAnalysis(function* of);

  // The blocks are in reverse postorder.
  const std::vector<basic_block>& blocks() const { return blocks_; }
  Shape ShapeOf(tree operand) const;
  Method MethodOf(const gimple* statement) const { return methods_.at(statement); }
  const AccessGroup& GroupOf(const gimple* access) const { return groups_.at(access); }
  // Returns whether the lanes may leave the loop at different times.
  bool IsDivergent(const class loop* cycle) const { return divergent_loops_.count(cycle) != 0; }

 private:
  bool Visit(basic_block block);
  Shape PhiShape(gphi* phi) const;
  Method Classify(const gimple* statement, Shape* result) const;
  Method ClassifyAccess(const gimple* statement, Shape* result) const;
  bool IsAffine(const gimple* statement, Method* method, Shape* result) const;
  bool SetShape(tree name, Shape shape);
  bool Diverges(basic_block block) const;
  bool MarkDivergentLoops();
  void MarkJoins(const std::vector<basic_block>& starts);
  void FindGroup(gimple* first);

  std::vector<basic_block> blocks_;
  std::map<tree, Shape> shapes_;
  std::map<const gimple*, Method> methods_;
  std::map<const gimple*, AccessGroup> groups_;
  std::set<basic_block> divergent_branches_;
  // Lanes may enter these blocks by different edges, or in different iterations.
  std::set<basic_block> divergent_joins_;
  std::set<const class loop*> divergent_loops_;
};

}  // namespace warpsmith::host
