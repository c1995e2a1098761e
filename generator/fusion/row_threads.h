// How a kernel divides its blocks among rows. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "generator/fusion/choices.h"
#include "generator/fusion/kernel_text.h"

namespace warpsmith::fusion {

constexpr int64_t kWarpSize = 32;

// A row has a part of a warp, a whole block, a cluster of blocks, or a part of a tile's block.
struct RowThreads {
  int64_t per_row = 1;
  int64_t rows = 1;    // Per block.
  int64_t blocks = 1;  // Per row. Several blocks form a thread block cluster.
  bool tiled = false;  // Adjacent threads take adjacent rows, so strided rows load coalesced.

  [[nodiscard]] int64_t per_block() const { return per_row * rows / blocks; }
  // Returns whether several rows share a warp's shuffles or a block's barriers. The kernel then has
  // the flag `active`, which is false in the threads beyond the last row.
  [[nodiscard]] bool masked() const { return per_row > 1 && (tiled || per_row < kWarpSize); }
  // Emits the constants kThreads and kThreadsPerRow, and the variables `lane` and `name`, which is
  // the thread's row. A cluster or a tile also gets the function `row_reduce`.
  void Declare(KernelText& text, const Index& count, const std::string& name = "row") const;
  [[nodiscard]] LaunchSpec Launch(Program& program, const Index& count) const;
  // Returns a call that reduces `value` over the threads of a row, which all get the result.
  [[nodiscard]] std::string AllReduce(const std::string& reduction, Dtype dtype,
                                      const std::string& value) const;
};

// Picks one of the thread counts that the device allows. `heuristic` is the default on a GPU.
RowThreads PickRowThreads(const Target& target, const std::string& scope,
                          std::vector<int64_t> per_row, int64_t heuristic, Choices& choices);

// Picks whether the kernel's first function gets the sizes that the task fixes as constants. That
// turns divisions into multiplications and removes the bounds checks between a row's loads.
[[nodiscard]] bool PickConstantSizes(const KernelText& text, const std::string& scope,
                                     Choices& choices);

// Emits the first statement under the condition and the second otherwise. An empty condition holds.
// `specialize` is that of KernelText::Call.
void CallEither(KernelText& text, const std::string& condition, const std::string& first,
                const std::string& second, bool specialize = false);

}  // namespace warpsmith::fusion
