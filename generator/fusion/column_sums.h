// Adds up a matrix's columns in the kernel that works on its rows, as in a norm's backward pass, so
// that the matrix is read once. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "generator/fusion/choices.h"
#include "generator/fusion/kernel_text.h"

namespace warpsmith::fusion {

// Returns a kColumnSums in `into` for a reduction of `graph`, whose operand there is `operand`. It
// returns nothing unless the reduction sums leading axes, and other work reads the same matrix.
[[nodiscard]] std::optional<NodeId> ChooseColumnSums(const Graph& graph, NodeId reduction,
                                                     Graph& into, NodeId operand,
                                                     const Target& target, Choices& choices);

// Returns the group's stores of column sums.
[[nodiscard]] std::vector<Store> ColumnSums(const Group& group);

// Writes the sums of the rows that the variable `part` selects. A thread owns the same columns in
// every row, so it needs no barrier.
class ColumnSumWriter {
 public:
  // The sums stay `in_registers`, or else in their buffer. The arguments outlive this.
  ColumnSumWriter(KernelText& text, const Group& group, bool vectorized, bool in_registers);

  // Emits the zeros, and opens the loop over the rows.
  void Begin();
  // Emits the additions for the element at `col`, or at `col + e` of the vector `item`.
  void Update();
  // Closes the loop over the rows, and stores the sums.
  void Finish();

 private:
  [[nodiscard]] std::string Address(const Store& sum) const;

  KernelText* text_;
  const Group* group_;
  bool vectorized_;
  bool in_registers_;
  std::vector<Store> sums_;
  std::vector<std::string> names_;
};

}  // namespace warpsmith::fusion
