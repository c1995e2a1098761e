#include "evaluator/oracle/lint_progress.h"

#include <chrono>
#include <string>

namespace warpsmith {
namespace {

constexpr Duration kProgressDelay = std::chrono::seconds(2);
constexpr Duration kProgressRedrawPeriod = std::chrono::milliseconds(200);
constexpr Duration kProgressLinePeriod = std::chrono::seconds(10);
constexpr const char* kEraseLine = "\r\x1b[K";

}  // namespace

LintProgress::LintProgress(std::ostream& out, bool terminal, size_t tasks, TimePoint now)
    : out_(out), redraws_(terminal), tasks_(tasks), began_(now), next_(now + kProgressDelay) {}

void LintProgress::Update(size_t finished, TimePoint now) {
  if (now < next_ || finished == 0 || finished >= tasks_) return;
  next_ = now + (redraws_ ? kProgressRedrawPeriod : kProgressLinePeriod);
  const auto left = std::chrono::ceil<std::chrono::seconds>(
      (now - began_) / static_cast<int64_t>(finished) * static_cast<int64_t>(tasks_ - finished));
  const std::string line = "linted " + std::to_string(finished) + " of " + std::to_string(tasks_) +
                           " tasks, about " + std::to_string(left.count()) + " s left";
  out_ << (redraws_ ? kEraseLine + line : line + "\n") << std::flush;
  drawn_ = redraws_;
}

void LintProgress::StopRedrawing() {
  if (drawn_) out_ << kEraseLine << std::flush;
  redraws_ = drawn_ = false;
}

}  // namespace warpsmith
