// What `warpsmith run` shows while it follows a run. Pure.
#pragma once

#include <optional>
#include <string>

#include "common/base/clock.h"
#include "schema/client.h"
#include "tools/warpsmith/terminal/headline.h"

namespace warpsmith {

// How far a run has come, in the unit of its budget.
struct BudgetUse {
  int64_t done = 0;
  int64_t limit = 0;
  const char* unit = "";
};
[[nodiscard]] BudgetUse BudgetUseOf(const RunStatus& status);

// Guesses the time that is left from how fast evaluations finished since the following began.
class ProgressLine {
 public:
  // One line of at most `width` columns, without a line end:
  //   [######------]  42%  134/320 evaluations  pass 61%  best 1.83x screened softmax_rows  ...
  std::string Text(const RunStatus& status, TimePoint now, size_t width);

 private:
  bool begun_ = false;
  TimePoint since_{};
  int64_t finished_at_begin_ = 0;
  int64_t tokens_at_begin_ = 0;
};

// What a run came to, in a few lines. Without a `headline`, it shows the best screened speed-up.
std::string Summary(const RunStatus& status, const std::optional<Headline>& headline = {});

// "42 s", "3 min 20 s", "2 h 05 min".
std::string ForPeople(Duration duration);

bool HasEnded(RunState state);

// Returns a text such as "skipped rows: 3 malformed, 1 too long", or "".
[[nodiscard]] std::string SkippedRowsText(const RunStatus& status);

}  // namespace warpsmith
