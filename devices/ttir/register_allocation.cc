#include <algorithm>
#include <bit>
#include <map>

#include "devices/ttir/bytecode.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

constexpr size_t kMaxArenaBytes = size_t{256} << 20;
constexpr uint32_t kCacheLineBytes = 64;

template <typename Visit>
void ForEachOperand(Instruction& instruction, Visit visit) {
  if (instruction.out.reg >= 0) visit(instruction.out);
  for (Operand& operand : instruction.in)
    if (operand.reg >= 0) visit(operand);
}

// Returns the last backward jump to each instruction, or 0.
std::vector<size_t> ResolveLabels(std::vector<Instruction>& instructions) {
  std::map<int64_t, size_t> labels;
  for (size_t i = 0; i < instructions.size(); ++i)
    if (instructions[i].opcode == Opcode::kLabel) labels[instructions[i].immediate] = i;
  std::vector<size_t> loop_ends(instructions.size());
  for (size_t i = 0; i < instructions.size(); ++i) {
    Instruction& jump = instructions[i];
    if (jump.opcode != Opcode::kJump && jump.opcode != Opcode::kJumpUnless) continue;
    const size_t target = labels.at(jump.immediate);
    jump.immediate = static_cast<int64_t>(target);
    if (target < i) loop_ends[target] = i;
  }
  return loop_ends;
}

// Returns the last instruction that needs each register. A register that a loop uses, and that was
// written before the loop, is needed until the loop's end.
std::vector<size_t> LastUses(std::vector<Instruction>& instructions, size_t registers) {
  const std::vector<size_t> loop_ends = ResolveLabels(instructions);
  std::vector<size_t> first(registers, instructions.size()), last(registers), loops;
  for (size_t i = 0; i < instructions.size(); ++i) {
    while (!loops.empty() && loop_ends[loops.back()] < i) loops.pop_back();
    if (loop_ends[i] != 0) loops.push_back(i);
    ForEachOperand(instructions[i], [&](const Operand& operand) {
      first[operand.reg] = std::min(first[operand.reg], i);
      const auto loop = std::ranges::upper_bound(loops, first[operand.reg]);
      last[operand.reg] = std::max(last[operand.reg], loop == loops.end() ? i : loop_ends[*loop]);
    });
  }
  return last;
}

}  // namespace

void AllocateRegisters(Bytecode& code, const std::vector<uint32_t>& register_bytes) {
  const std::vector<size_t> last = LastUses(code.instructions, register_bytes.size());
  std::vector<int64_t> places(register_bytes.size(), -1);
  std::map<uint32_t, std::vector<int64_t>> free_places;  // The keys are sizes.
  std::vector<std::vector<int32_t>> expiring(code.instructions.size());
  const auto size_of = [&](int32_t reg) {
    return std::bit_ceil(std::max(register_bytes[reg], 8U));
  };
  const auto allocate = [&](uint32_t size) {
    if (std::vector<int64_t>& reusable = free_places[size]; !reusable.empty()) {
      const int64_t place = reusable.back();
      reusable.pop_back();
      return place;
    }
    const size_t alignment = std::min(size, kCacheLineBytes);
    const size_t place = (code.arena_bytes + alignment - 1) / alignment * alignment;
    code.arena_bytes = place + size;
    if (code.arena_bytes > kMaxArenaBytes) Unsupported("over 256 MiB of tensors in one program");
    return static_cast<int64_t>(place);
  };
  for (size_t i = 0; i < code.instructions.size(); ++i) {
    ForEachOperand(code.instructions[i], [&](Operand& operand) {
      if (places[operand.reg] < 0) {
        places[operand.reg] = allocate(size_of(operand.reg));
        expiring[last[operand.reg]].push_back(operand.reg);
      }
      operand.offset += static_cast<uint32_t>(places[operand.reg]);
    });
    for (const int32_t reg : expiring[i]) free_places[size_of(reg)].push_back(places[reg]);
  }
}

}  // namespace warpsmith::ttir
