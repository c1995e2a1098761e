// The verdict on a solution that ran on other cases than its task's. Pure.
//
// The host device replaces the cases that a solution refuses, or fails only because of their
// widths. A speed-up depends on the sizes, so the solution could choose sizes that flatter it. Its
// timings therefore move to Correct::resized, and every ranking and reward sees a kernel that was
// not timed.
#pragma once

#include <string>
#include <vector>

#include "schema/outcome.h"

namespace warpsmith {

// Records in a correct outcome that the solution ran on `used` instead of `listed`. The timings
// stay in place if they cover exactly the cases of `listed` that are timed. A second call for the
// same outcome keeps the cases of the first.
void MarkResized(const std::vector<Case>& listed, const std::vector<Case>& used, bool times_holdout,
                 Outcome& outcome);

// Returns the timings at other sizes than the task's, or null if the outcome has none.
[[nodiscard]] const ResizedCases* ResizedTimings(const Outcome& outcome);

// Returns the sizes of those timings. Two speed-ups are comparable if this text is the same.
[[nodiscard]] std::string ResizedSizesText(const ResizedCases& resized);
// Returns the end of a sentence that states their speed-up.
[[nodiscard]] std::string UnrankedClause(const ResizedCases& resized);

// Returns a sentence that lists the cases on which a resized solution ran, or "".
[[nodiscard]] std::string ResizedNote(const Outcome& outcome);

// Returns the outcome with its timings in their usual place, whatever their sizes. It serves to
// show them, and to compare them with timings of the same cases.
[[nodiscard]] Outcome WithTimingsAtAnySizes(Outcome outcome);

}  // namespace warpsmith
