#include "devices/cuda/ptx_atomics.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace warpsmith {
namespace {

// Removes and returns the next directive, opcode, name or operand, or "" at the end.
std::string_view TakePtxWord(std::string_view& ptx) {
  constexpr std::string_view kSeparators = " \t\r\n{}();,";
  for (;;) {
    ptx.remove_prefix(std::min(ptx.find_first_not_of(kSeparators), ptx.size()));
    if (!ptx.starts_with("//")) break;
    ptx.remove_prefix(std::min(ptx.find('\n'), ptx.size()));
  }
  const std::string_view word = ptx.substr(0, ptx.find_first_of(kSeparators));
  ptx.remove_prefix(word.size());
  return word;
}

// A name cannot contain a dot.
bool IsAtomicOpcode(std::string_view word) {
  constexpr auto kOpcodes =
      std::to_array<std::string_view>({"atom.", "red.", "cp.reduce.", "multimem.red."});
  return std::ranges::any_of(kOpcodes, [&](std::string_view op) { return word.starts_with(op); });
}

}  // namespace

bool PtxKernelHasAtomics(std::string_view ptx, std::string_view symbol) {
  bool in_kernel = false, in_function = false, calls = false, function_has_atomics = false;
  for (std::string_view word = TakePtxWord(ptx); !word.empty(); word = TakePtxWord(ptx)) {
    if (word == ".entry" || word == ".func") {
      in_function = word == ".func";
      in_kernel = !in_function && TakePtxWord(ptx) == symbol;
    } else if (IsAtomicOpcode(word)) {
      if (in_kernel) return true;
      function_has_atomics = function_has_atomics || in_function;
    } else if (in_kernel && (word == "call" || word.starts_with("call."))) {
      calls = true;
    }
  }
  return calls && function_has_atomics;
}

}  // namespace warpsmith
