// Appends structured control flow and vector operations to a GIMPLE function (gcc_vectorizer.h).
#pragma once

// g++'s headers need this order.
// clang-format off
#define INCLUDE_ALGORITHM
#define INCLUDE_FUNCTIONAL
#define INCLUDE_MAP
#define INCLUDE_SET
#define INCLUDE_STRING
#define INCLUDE_VECTOR
#include <gcc-plugin.h>
#include <backend.h>
#include <target.h>
#include <rtl.h>
#include <tree.h>
#include <gimple.h>
#include <tree-pass.h>
#include <ssa.h>
#include <cfgloop.h>
#include <fold-const.h>
#include <gimple-iterator.h>
#include <gimple-fold.h>
#include <internal-fn.h>
// clang-format on

namespace warpsmith::host {

// Returns the size of the target's widest vector.
[[nodiscard]] unsigned VectorBytes();

// Returns the type of the lanes that hold a scalar type, or null if there is none. An integer of
// fewer than 32 bits is extended to an int.
[[nodiscard]] tree LaneType(tree scalar);

enum class Odds { kRare, kEven, kLikely };

// A mask is a boolean vector for lanes of 32 bits. Its bits are an unsigned int, lane 0 lowest.
class SimdBuilder {
 public:
  // The new code replaces the function's body when Finish is called.
  SimdBuilder(function* of, unsigned lanes);
  void Finish(tree result);

  unsigned lanes() const { return lanes_; }
  // Runs `body` with vectors of another length.
  void WithLanes(unsigned lanes, const std::function<void()>& body);

  void Add(gimple* statement);
  tree Op(tree_code code, tree type, tree a, tree b = NULL_TREE, tree c = NULL_TREE);
  tree Test(tree_code code, tree a, tree b) { return Op(code, boolean_type_node, a, b); }
  tree Cast(tree type, tree scalar);
  // Returns base + lane * stride, as an unsigned integer of the base's size.
  tree AtLane(tree base, int64_t stride, tree lane);
  tree Call(internal_fn function, tree type, const std::vector<tree>& arguments);
  // Returns the unaligned object at `offset` bytes from `pointer`. It may alias anything.
  static tree Memory(tree type, tree pointer, int64_t offset);

  // A variable carries a value out of an If, or around a DoWhile.
  tree Variable(tree initial);
  void Write(tree place, tree value) { Add(gimple_build_assign(place, value)); }
  tree Read(tree place);

  void If(tree condition, Odds odds, const std::function<void()>& then,
          const std::function<void()>& otherwise = nullptr);
  // The body returns the condition for another iteration.
  void DoWhile(Odds odds, const std::function<tree()>& body);
  void Return(tree value);
  // Follows a call that does not return.
  void Unreachable();

  tree VectorOf(tree element) const { return build_vector_type(element, lanes_); }
  tree Splat(tree element, tree scalar);
  // Returns the constant whose lane i is value(i).
  tree Constant(tree element, const std::function<int64_t(unsigned)>& value) const;
  // Converts each lane as a C cast does.
  tree Convert(tree element, tree vector);
  // Lane i of the result is lane source(i) of `a` followed by `b`.
  tree Permute(tree a, tree b, const std::function<int64_t(unsigned)>& source);

  tree mask_type() const { return truth_type_for(VectorOf(integer_type_node)); }
  bool HasMaskRegisters() const { return !VECTOR_MODE_P(TYPE_MODE(mask_type())); }
  tree Compare(tree_code code, tree a, tree b);
  tree NonZero(tree vector) { return Compare(NE_EXPR, vector, build_zero_cst(TREE_TYPE(vector))); }
  tree Select(tree mask, tree a, tree b);
  // Returns the mask in the form that operations on `vector_type` take.
  tree MaskFor(tree vector_type, tree mask);
  // Returns ints that are -1 in the active lanes and 0 in the others.
  tree MaskToInts(tree mask);
  tree MaskToBits(tree mask);
  tree BitsToMask(tree bits);
  tree Any(tree mask) { return Test(NE_EXPR, MaskToBits(mask), Unsigned(0)); }
  tree LowestBit(tree bits);
  tree WithoutLowestBit(tree bits);

  static tree Unsigned(uint64_t value) { return build_int_cstu(unsigned_type_node, value); }

 private:
  basic_block NewBlock(profile_count count) const;
  void Branch(tree condition, profile_probability probability, basic_block yes, basic_block no);
  void Append(gimple_seq statements);
  tree ConvertMask(tree type, tree mask);

  function* function_;
  unsigned lanes_;
  basic_block first_;
  basic_block block_;
  tree sign_bits_ = NULL_TREE;
};

// Removes the function's body, and makes it return 0.
void ClearFunction(function* of);

}  // namespace warpsmith::host
