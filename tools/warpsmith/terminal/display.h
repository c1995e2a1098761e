// A progress line that redraws itself on a terminal, and is printed every ten seconds elsewhere.
#pragma once

#include <cstdio>
#include <string>

#include "common/base/clock.h"

namespace warpsmith {

// A failed write does not end the command. For standard output, main reports it at the end.
class Display {
 public:
  explicit Display(std::FILE* stream);

  void Show(const std::string& line, TimePoint now = std::chrono::steady_clock::now());
  // Erases the line on a terminal, so that other output can follow.
  void End();
  // A terminal cuts the bar, so a new problem that does not fit gets lines of its own.
  void ShowProblem(const std::string& problem, const std::string& line);
  [[nodiscard]] size_t width() const;

 private:
  void Write(const std::string& text) const;

  std::FILE* const stream_;
  const bool terminal_;
  bool shown_ = false;
  TimePoint last_{};
  std::string problem_;
};

}  // namespace warpsmith
