#include "tools/warpsmith/terminal/display.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <utility>

#include "common/runtime/files.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {

Display::Display(std::FILE* stream) : stream_(stream), terminal_(::isatty(fileno(stream)) == 1) {}

void Display::Show(const std::string& line, TimePoint now) {
  constexpr Duration kQuietLine = std::chrono::seconds(10);
  if (terminal_) {
    Write("\r\x1b[K" + line);
  } else if (!shown_ || now - last_ >= kQuietLine) {
    Write(line + "\n");
    last_ = now;
  }
  shown_ = true;
}

void Display::End() {
  if (terminal_ && shown_) Write("\r\x1b[K");
}

void Display::ShowProblem(const std::string& problem, const std::string& line) {
  if (!terminal_ || line.size() < width() || std::exchange(problem_, problem) == problem) return;
  if (!problem.empty()) Write("\r\x1b[K" + Printable(problem) + "\n");
}

size_t Display::width() const {
  if (!terminal_) return std::string::npos;
  winsize size{};
  if (::ioctl(fileno(stream_), TIOCGWINSZ, &size) == 0 && size.ws_col > 20) return size.ws_col - 1U;
  return 160;
}

void Display::Write(const std::string& text) const {
  if (stream_ == stdout)
    (void)WriteStdout(text);
  else
    std::fputs(text.c_str(), stream_);
}

}  // namespace warpsmith
