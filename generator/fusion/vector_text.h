// Writes the statements that process several adjacent positions of a loop in one thread. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "generator/fusion/kernel_text.h"

namespace warpsmith::fusion {

// Returns the innermost size by which the group's indices divide a variable, if they do.
std::optional<Index> InnermostDivisor(const Group& group, const std::string& variable);

// Rewrites `variable` as VARIABLE_outer * divisor + VARIABLE_inner. Offsets then become linear in
// the inner variable, which makes vector accesses and hoisting possible.
Group SplitVariable(const Group& group, const std::string& variable, const Index& divisor);

// Returns the variable that advances by one between adjacent positions: the inner one after a
// split.
std::string InnerVariable(const Group& group, const std::string& variable);

// Returns whether an offset grows by one with the variable.
bool IsContiguous(const Values& values, const Index& offset, const std::string& variable);

// Returns the vector widths that divide the extent in every timed case, or all if `tails` is set.
std::vector<int64_t> VectorWidths(const Target& target, const Index& extent, bool tails);
// Returns the width that moves at least 16 bytes of each of the group's largest tensors at once.
int64_t NaturalWidth(const Program& program, const Group& group);

// The ways in which vectors cover a row.
enum class RowCover : uint8_t {
  kExact,  // The row starts at an aligned address, and its length is a multiple of the width.
  // The vectors need no alignment, which suits a CPU. The last one overlaps the one before it.
  kOverlapping,
  // The vectors are aligned, and the first and the last one reach into the neighboring rows. Only
  // accesses at row * length + col move as vectors.
  kMasked,
  kStrided,  // A vector has one element, so an access with any stride moves as a vector.
};

class VectorText {
 public:
  // Without a width, the statements handle one position and have no loop over elements. The
  // arguments outlive this.
  VectorText(KernelText& text, const Group& group, std::optional<int64_t> width,
             RowCover cover = RowCover::kExact)
      : text_(&text), group_(&group), width_(width), cover_(cover) {}

  [[nodiscard]] bool vectorized() const { return width_.has_value(); }
  [[nodiscard]] RowCover cover() const { return cover_; }

  // Starts a vector at `first`, which is a variable that holds a multiple of the width. Unless
  // `tails` is set, the loop's extent must be a multiple too, which Condition() then checks.
  void Begin(const std::string& variable, const std::string& first, bool tails = false);
  // Starts a vector at the local variable `first`, along a variable that needs no splitting.
  void BeginAt(const std::string& variable, const std::string& first);

  // Returns the loads among the roots' inputs that can move as vectors.
  std::vector<ValueId> VectorLoads(std::span<const ValueId> roots);
  // Emits a load as a vector into a new variable, or into `target`, and defines its value.
  void EmitLoad(ValueId load, const std::string& target = "");
  // Defines a load as the elements of a vector that is already in `source`.
  void Reuse(ValueId load, const std::string& source);
  // Returns element `e` of a load's vector in the buffer's dtype, or nothing if it has no vector.
  [[nodiscard]] std::optional<std::string> UnconvertedElement(ValueId load) const;
  // Emits the roots' invariant values and their remaining vector loads.
  void Prepare(std::span<const ValueId> roots);
  // Emits a loop over the elements around `body`, and the stores after it.
  void ForEach(std::span<const ValueId> roots, std::span<const Store> stores,
               const std::function<void()>& body);
  // Does the same for the vector of a tile that starts at the local variable `variable`. A vector
  // that is misaligned or crosses the end goes element by element. `inside` is the condition that
  // the tile's other coordinate is within the tensor.
  void ForEachInTile(const std::string& variable, const std::string& inside,
                     std::span<const ValueId> roots, std::span<const Store> stores,
                     const std::function<void()>& body);

  // Returns the kernel's run-time check that the vector accesses are aligned, or "" if they always
  // are. Call it when the statements are complete.
  std::string Condition();

  // Loads that read each element once bypass the L1 cache, and stores are marked as streaming.
  void set_streaming(bool streaming) { streaming_ = streaming; }

 private:
  // Returns the sizes that must be multiples of the width, or nothing if no vector can move.
  [[nodiscard]] std::optional<std::vector<Index>> Alignment(const Index& offset) const;
  // Returns whether an offset falls by one with the variable, over whole aligned vectors.
  [[nodiscard]] bool IsReversed(const Index& offset) const;
  [[nodiscard]] bool MovesAsVector(const Index& offset) const;
  // Returns the subscript of element `e` in the vector of an offset.
  [[nodiscard]] const char* Subscript(const Index& offset) const;
  // Returns the index for the current vector's first element.
  Index AtFirstElement(const Index& index);
  // Returns the offset of the vector's lowest element, and adds its alignment to the condition.
  std::string VectorOffset(const Index& offset);
  std::string Address(NodeId node, const Index& offset);
  // Returns the condition that element `e` of a masked vector belongs to the row.
  std::string IsInsideText();
  void EmitStore(const Store& store, const std::string& source);
  // Loads the aligned vectors that cover a sliding window, whose taps then read registers.
  void StageWindowLoad(const Value& window, ValueId load);
  // Emits a branch once for the whole vector if all its elements take the same side, so that each
  // side can load vectors.
  void EmitUniformBranch(ValueId id);

  KernelText* text_;
  const Group* group_;
  std::optional<int64_t> width_;
  RowCover cover_;
  bool streaming_ = false;
  std::string variable_;  // The inner variable of the current vector.
  std::string first_;
  std::map<std::string, Index> multiples_;
  std::map<ValueId, std::string> elements_;
};

}  // namespace warpsmith::fusion
