// Finds the author's source line by unwinding the stack, also from a signal handler.
#include <unwind.h>

#include <algorithm>
#include <iterator>
#include <vector>

#include "evaluator/recorder/runtime/line_table.h"
#include "evaluator/recorder/standin/warpsmith_recorder.h"

namespace warpsmith::recorder {
namespace {

// The ranges are sorted by address. They are never destroyed, because exit handlers use them.
std::vector<LineRange>& KnownLines() {
  static auto& ranges = *new std::vector<LineRange>;
  return ranges;
}

struct LineSearch {
  int frames_left = 64;
  uint32_t line = 0;
};

_Unwind_Reason_Code VisitFrame(_Unwind_Context* frame, void* state) {
  auto& search = *static_cast<LineSearch*>(state);
  // A return address points after its call, but a fault's address points at its instruction.
  int at_instruction = 0;
  uint64_t address = _Unwind_GetIPInfo(frame, &at_instruction);
  if (at_instruction == 0) --address;
  const auto after = std::ranges::upper_bound(KnownLines(), address, {}, &LineRange::begin);
  if (after != KnownLines().begin() && address < std::prev(after)->end)
    search.line = std::prev(after)->line;
  return search.line != 0 || --search.frames_left == 0 ? _URC_END_OF_STACK : _URC_NO_REASON;
}

}  // namespace

extern "C" void warpsmith_add_line_table(const char* begin, const char* end) {
  std::ranges::copy(AuthorLines({begin, end}), std::back_inserter(KnownLines()));
  std::ranges::sort(KnownLines(), {}, &LineRange::begin);
}

extern "C" uint32_t warpsmith_source_line() {
  LineSearch search;
  if (!KnownLines().empty()) _Unwind_Backtrace(VisitFrame, &search);
  return search.line;
}

}  // namespace warpsmith::recorder
