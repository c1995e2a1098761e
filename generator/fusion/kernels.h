// The kernel writers. Each picks a schedule within the device's limits, and adds the kernel and its
// launch to the program. Pure.
#pragma once

#include "generator/fusion/choices.h"
#include "generator/fusion/groups.h"
#include "generator/fusion/program.h"

namespace warpsmith::fusion {

// One thread computes each row or element, and adjacent threads take adjacent rows. This suits
// element-wise work, windows and reductions over outer axes.
void WriteElementKernel(Program& program, const Group& group, Choices& choices);

// The threads of a warp or block share a row. This suits reductions over adjacent elements.
void WriteRowKernel(Program& program, const Group& group, Choices& choices);

// A GPU's block keeps a tile of adjacent, strided rows in registers, so that several passes load
// them only once. The group must suit it.
[[nodiscard]] bool SuitsRowTileKernel(Program& program, const Group& group);
void WriteRowTileKernel(Program& program, const Group& group, Choices& choices);

// A CPU runs adjacent threads in SIMD lanes. In this kernel they take adjacent results of a row of
// any length, and each keeps a block of sums in registers. Returns false, and adds nothing, if the
// device is a GPU, the group's loads do not suit it, or the choices decline.
bool WriteCoalescedKernel(Program& program, const Group& group, Choices& choices);

// Stages transposed loads in shared-memory tiles. Returns false, and adds nothing, if the group has
// no such load or the choices decline.
bool WriteTransposeKernel(Program& program, const Group& group, Choices& choices);

void WriteScanKernel(Program& program, const Group& group, Choices& choices);

// A thread keeps its best elements in registers, which bounds their number.
constexpr int64_t kMaxTopK = 32;
void WriteTopKKernel(Program& program, const Group& group, Choices& choices);

void WriteMatmulKernel(Program& program, const Group& group, Choices& choices);

}  // namespace warpsmith::fusion
