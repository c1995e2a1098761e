// What the lowering produces and a Machine runs. An instruction works on whole tensors, which lie
// at fixed offsets of one arena. The lowering has checked every size, so a machine checks only the
// addresses that a kernel computes.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "devices/ttir/loops.h"
#include "devices/ttir/type.h"

namespace warpsmith::ttir {

enum class Opcode : uint8_t {
  kConstant,     // out = `immediate`, as one element.
  kInput,        // out = the launch's input number `immediate`, as an i64.
  kRange,        // out[i] = `immediate` + i.
  kElementwise,  // out = loop(a, b, c).
  kCopy,         // out = the view of a that `layout` describes.
  kDot,          // out = a * b + c. `layout` has the sizes batch, m, n and k.
  kGather,       // out = a[b]. `layout` has the sizes outer, a's axis, b's axis and inner.
  kHistogram,    // out = the `immediate` bins of a, with the mask b.
  kLoad,         // out = *a, with the mask b.
  kStore,        // *a = c, with the mask b.
  kAtomic,       // out = *a and *a = loop(*a, c, d), with the mask b.
  kAssert,       // It faults with text number `immediate` unless all of a is true.
  kPrint,        // It prints a, of the shape `layout`, with entry `immediate` of the prints.
  kLabel,        // It does nothing.
  kJump,         // It continues at instruction `immediate`.
  kJumpUnless,   // It does so if a is false.
  kYield,        // The program may be waiting for another one.
  kNextProgram,  // The machine needs a program to run.
};

// A launch's inputs are the grid, the program's index, and then the arguments.
constexpr int kGridInput = 0;
constexpr int kProgramInput = 3;
constexpr int kArgumentInput = 6;

struct Operand {
  int32_t reg = -1;
  // This is a byte offset: in the register at first, and in the arena once registers are allocated.
  uint32_t offset = 0;
};

struct Instruction {
  Opcode opcode = Opcode::kLabel;
  Element element = Element::kI32;  // This is the type of the elements that it moves.
  uint32_t count = 0;
  int line = 0;
  Operand out;
  std::array<Operand, 4> in;
  int64_t immediate = 0;
  Loop loop = nullptr;
  std::vector<Dimension> layout;
};

struct PrintFormat {
  enum class Style { kTextOnly, kSigned, kUnsigned, kHexadecimal, kReal };
  std::string prefix;
  Style style = Style::kTextOnly;
};

// The instructions before kNextProgram depend only on the arguments, and run once per machine.
struct Bytecode {
  std::vector<Instruction> instructions;
  std::vector<Element> parameters;
  std::vector<std::string> assertions;
  std::vector<PrintFormat> prints;
  size_t arena_bytes = 0;
  bool may_wait = false;        // A loop polls memory, perhaps for another program's store.
  bool makes_pointers = false;  // The kernel converts integers to pointers.
};

// Resolves labels and gives each register a place in the arena. Registers whose lifetimes do not
// overlap share memory, which keeps an unrolled kernel in the CPU's cache.
void AllocateRegisters(Bytecode& code, const std::vector<uint32_t>& register_bytes);

}  // namespace warpsmith::ttir
