// Shows on standard error how many tasks the lint has finished.
#pragma once

#include <cstddef>
#include <ostream>

#include "common/base/clock.h"

namespace warpsmith {

// Prints nothing during the first two seconds, so a short lint is silent. After that, a terminal
// gets a line that redraws itself, and any other stream gets a new line every ten seconds.
class LintProgress {
 public:
  LintProgress(std::ostream& out, bool terminal, size_t tasks, TimePoint now);

  void Update(size_t finished, TimePoint now);

  // Erases the terminal's line and prints whole lines from now on, so that messages can follow.
  void StopRedrawing();

 private:
  std::ostream& out_;
  bool redraws_;
  bool drawn_ = false;
  size_t tasks_;
  TimePoint began_;
  TimePoint next_;
};

}  // namespace warpsmith
